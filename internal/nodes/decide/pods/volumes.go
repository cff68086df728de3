package pods

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Volume is a bound PersistentVolume.
type Volume struct {
	Name     string
	Driver   string               // its CSI driver, or ""
	Affinity *corev1.NodeSelector // the nodes that can reach it; nil means all
	OneNode  bool                 // only one node can attach it at a time

	IsDeleted bool // it waits for its finalizers
	// IsAttached is set if the attacher of a CSI driver has left its finalizer. A share that nodes only mount has none.
	IsAttached bool
}

// Volumes holds the volumes by their PersistentVolumeClaim. A claim that is not in it constrains nothing.
type Volumes map[types.NamespacedName]Volume

// ClaimsOf returns the PersistentVolumeClaims of the pod, with those of its generic ephemeral volumes.
func ClaimsOf(pod *corev1.Pod) []types.NamespacedName {
	var claims []types.NamespacedName
	for _, v := range pod.Spec.Volumes {
		switch {
		case v.PersistentVolumeClaim != nil:
			claims = append(claims, types.NamespacedName{Namespace: pod.Namespace, Name: v.PersistentVolumeClaim.ClaimName})
		case v.Ephemeral != nil:
			claims = append(claims, types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name + "-" + v.Name})
		}
	}
	return claims
}

// TopologyOf returns the volumes that limit where the pod's successor can run. Ephemeral volumes do not: it gets new ones.
func (v Volumes) TopologyOf(pod *corev1.Pod) []Volume {
	var limiting []Volume
	for _, source := range pod.Spec.Volumes {
		if claim := source.PersistentVolumeClaim; claim != nil {
			if volume := v[types.NamespacedName{Namespace: pod.Namespace, Name: claim.ClaimName}]; volume.Affinity != nil {
				limiting = append(limiting, volume)
			}
		}
	}
	return limiting
}

// attachmentsOf returns the volumes of the pod that count against the limit of a driver.
func (v Volumes) attachmentsOf(pod *corev1.Pod) []Volume {
	var attached []Volume
	for _, claim := range ClaimsOf(pod) {
		if volume := v[claim]; volume.Driver != "" {
			attached = append(attached, volume)
		}
	}
	return attached
}

// VolumeFrom returns what the scheduler reads of a PersistentVolume. Its zone and region labels become part of the affinity.
func VolumeFrom(pv *corev1.PersistentVolume) Volume {
	v := Volume{Name: pv.Name, Driver: driverOf(pv), IsDeleted: pv.DeletionTimestamp != nil}
	v.IsAttached = slices.ContainsFunc(pv.Finalizers, func(f string) bool { return strings.HasPrefix(f, "external-attacher/") })
	modes := pv.Spec.AccessModes
	v.OneNode = slices.Contains(modes, corev1.ReadWriteOnce) && !slices.Contains(modes, corev1.ReadWriteMany) && !slices.Contains(modes, corev1.ReadOnlyMany)
	if pv.Spec.NodeAffinity != nil {
		v.Affinity = pv.Spec.NodeAffinity.Required.DeepCopy()
	}
	labelled := labelledTopology(pv)
	if v.Affinity == nil {
		if len(labelled) > 0 {
			v.Affinity = &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: labelled}}}
		}
		return v
	}
	for i := range v.Affinity.NodeSelectorTerms {
		term := &v.Affinity.NodeSelectorTerms[i]
		if migrated := pv.Spec.CSI == nil && v.Driver != ""; migrated {
			for j, e := range term.MatchExpressions {
				term.MatchExpressions[j].Key = currentLabel(e.Key)
			}
		}
		term.MatchExpressions = append(term.MatchExpressions, labelled...)
	}
	return v
}

// labelledTopology reads the labels that volumes had before there was a node affinity. "a__b" means either zone.
func labelledTopology(pv *corev1.PersistentVolume) []corev1.NodeSelectorRequirement {
	var required []corev1.NodeSelectorRequirement
	for _, key := range []string{corev1.LabelTopologyZone, corev1.LabelTopologyRegion, corev1.LabelFailureDomainBetaZone, corev1.LabelFailureDomainBetaRegion} {
		if values := strings.Split(pv.Labels[key], "__"); !slices.Contains(values, "") {
			required = append(required, corev1.NodeSelectorRequirement{Key: currentLabel(key), Operator: corev1.NodeSelectorOpIn, Values: values})
		}
	}
	return required
}

// currentLabel returns the label that nodes have in place of a deprecated one.
func currentLabel(key string) string {
	switch key {
	case corev1.LabelFailureDomainBetaZone:
		return corev1.LabelTopologyZone
	case corev1.LabelFailureDomainBetaRegion:
		return corev1.LabelTopologyRegion
	}
	return key
}

// driverOf returns the CSI driver of a volume, also for the in-tree types that the scheduler treats as migrated.
func driverOf(pv *corev1.PersistentVolume) string {
	switch s := &pv.Spec; {
	case s.CSI != nil:
		return s.CSI.Driver
	case s.AWSElasticBlockStore != nil:
		return "ebs.csi.aws.com"
	case s.GCEPersistentDisk != nil:
		return "pd.csi.storage.gke.io"
	case s.AzureDisk != nil:
		return "disk.csi.azure.com"
	case s.Cinder != nil:
		return "cinder.csi.openstack.org"
	case s.PortworxVolume != nil:
		return "pxd.portworx.com"
	}
	return ""
}
