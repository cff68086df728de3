package twins

import (
	"fmt"
	"maps"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/test/lab"
)

// method is who replaces the nodes.
type method string

const byTasuki, byDrift method = "tasuki", "drift"

// pool is one of the twins of a cluster. It has a namespace of its name.
type pool struct {
	cluster
	method method
}

func (p pool) name() string { return p.Name + "-" + string(p.method) }

func (p pool) claimName(at int) string { return fmt.Sprintf("%s-old%d", p.name(), at) }

const familyLabel = "karpenter.kwok.sh/instance-family"

func in(key string, values ...string) karpv1.NodeSelectorRequirementWithMinValues {
	return karpv1.NodeSelectorRequirementWithMinValues{Key: key, Operator: corev1.NodeSelectorOpIn, Values: values}
}

// poolSpec returns a NodePool without consolidation.
func (p pool) poolSpec(catalog []instanceType, t template, image string) karpv1.NodePoolSpec {
	family, types := in(familyLabel, t.Families...), in(corev1.LabelInstanceTypeStable)
	if t.MinFamilies > 0 {
		family.MinValues = &t.MinFamilies
	}
	for _, it := range catalog {
		if it.cpu <= t.MostCPU {
			types.Values = append(types.Values, it.name)
		}
	}
	budgets := []karpv1.Budget{{Nodes: "1"}}
	if p.method == byTasuki {
		budgets = append(budgets, karpv1.Budget{Nodes: "0", Reasons: []karpv1.DisruptionReason{karpv1.DisruptionReasonDrifted}})
	}
	return karpv1.NodePoolSpec{
		Disruption: karpv1.Disruption{ConsolidationPolicy: karpv1.ConsolidationPolicyWhenEmpty, ConsolidateAfter: karpv1.MustParseNillableDuration(karpv1.Never), Budgets: budgets},
		Template: karpv1.NodeClaimTemplate{
			ObjectMeta: karpv1.ObjectMeta{Labels: map[string]string{"example.com/image": image}},
			Spec: karpv1.NodeClaimTemplateSpec{
				ExpireAfter: karpv1.MustParseNillableDuration("720h"), NodeClassRef: nodeClass,
				Requirements: []karpv1.NodeSelectorRequirementWithMinValues{
					family, types, in(corev1.LabelTopologyZone, t.Zones...), in(karpv1.CapacityTypeLabelKey, t.CapacityTypes...),
				},
			},
		},
	}
}

var nodeClass = &karpv1.NodeClassReference{Group: "karpenter.kwok.sh", Kind: "KWOKNodeClass", Name: "booting"}

// claim returns an old NodeClaim as Karpenter would have created it. Creating them ourselves gives both twins the same nodes.
func (p pool) claim(of *karpv1.NodePool, at int) *karpv1.NodeClaim {
	n := p.Nodes[at]
	return &karpv1.NodeClaim{
		ObjectMeta: metav1.ObjectMeta{
			Name: p.claimName(at), Labels: map[string]string{karpv1.NodePoolLabelKey: p.name(), "example.com/image": "v1"},
			Annotations:     map[string]string{karpv1.NodePoolHashAnnotationKey: of.Hash(), karpv1.NodePoolHashVersionAnnotationKey: karpv1.NodePoolHashVersion},
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "karpenter.sh/v1", Kind: "NodePool", Name: of.Name, UID: of.UID}},
		},
		Spec: karpv1.NodeClaimSpec{
			ExpireAfter: of.Spec.Template.Spec.ExpireAfter, NodeClassRef: nodeClass,
			Requirements: []karpv1.NodeSelectorRequirementWithMinValues{
				in(corev1.LabelInstanceTypeStable, n.Type), in(corev1.LabelTopologyZone, n.Zone), in(karpv1.CapacityTypeLabelKey, n.CapacityType),
			},
		},
	}
}

func (p pool) meta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: p.name(), Name: name}
}

func (p pool) podTemplate(app string, milli, mebibytes int) (*metav1.LabelSelector, corev1.PodTemplateSpec) {
	requests := corev1.ResourceList{
		corev1.ResourceCPU: *resource.NewMilliQuantity(int64(milli), resource.DecimalSI), corev1.ResourceMemory: *resource.NewQuantity(int64(mebibytes)<<20, resource.BinarySI),
	}
	return &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}, corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": app}},
		Spec: corev1.PodSpec{
			NodeSelector: map[string]string{karpv1.NodePoolLabelKey: p.name()},
			Containers:   []corev1.Container{{Name: "c", Image: "pause", Resources: corev1.ResourceRequirements{Requests: requests}}},
		},
	}
}

func (p pool) daemonSet(i, milli int) *appsv1.DaemonSet {
	set := &appsv1.DaemonSet{ObjectMeta: p.meta(fmt.Sprintf("agent%d", i))}
	set.Spec.Selector, set.Spec.Template = p.podTemplate(set.Name, milli, 16)
	return set
}

func (p pool) templateOf(w workload) (*metav1.LabelSelector, corev1.PodTemplateSpec) {
	own, t := p.podTemplate(w.Name, w.Milli, w.Mebibytes)
	t.Labels[lab.SlowLabel] = "true"
	if w.OnDemand {
		t.Spec.NodeSelector[karpv1.CapacityTypeLabelKey] = onDemand
	}
	if w.Zone != "" {
		t.Spec.NodeSelector[corev1.LabelTopologyZone] = w.Zone
	}
	spread := func(key string, action corev1.UnsatisfiableConstraintAction) {
		t.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{MaxSkew: 1, TopologyKey: key, WhenUnsatisfiable: action, LabelSelector: own}}
	}
	sameHost := corev1.PodAffinityTerm{TopologyKey: corev1.LabelHostname, LabelSelector: own}
	switch w.Rule {
	case antiAffinity:
		t.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{sameHost}}}
	case softAntiAffinity:
		preferred := []corev1.WeightedPodAffinityTerm{{Weight: 100, PodAffinityTerm: sameHost}}
		t.Spec.Affinity = &corev1.Affinity{PodAntiAffinity: &corev1.PodAntiAffinity{PreferredDuringSchedulingIgnoredDuringExecution: preferred}}
	case hostSpread:
		spread(corev1.LabelHostname, corev1.DoNotSchedule)
	case capacityTypeSpread:
		spread(karpv1.CapacityTypeLabelKey, corev1.DoNotSchedule)
	case zoneSpread, softZoneSpread:
		spread(corev1.LabelTopologyZone, map[rule]corev1.UnsatisfiableConstraintAction{zoneSpread: corev1.DoNotSchedule, softZoneSpread: corev1.ScheduleAnyway}[w.Rule])
		// Without this, Karpenter would count the zones of the other clusters in the lab.
		t.Spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: inZones(p.allZones()...)}}
	}
	return own, t
}

func inZones(zones ...string) *corev1.NodeSelector {
	return &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{
		{Key: corev1.LabelTopologyZone, Operator: corev1.NodeSelectorOpIn, Values: zones},
	}}}}
}

// objectsOf returns a workload in the order of creation. Its pods come first and have their nodes, and their owner adopts them.
func (p pool) objectsOf(w workload, nodeNames []string) (objects []client.Object) {
	own, t := p.templateOf(w)
	claimSpec := corev1.PersistentVolumeClaimSpec{
		AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}, StorageClassName: new(""),
		Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}},
	}
	for i, at := range w.On {
		pod := &corev1.Pod{ObjectMeta: p.meta(fmt.Sprintf("%s-%d", w.Name, i)), Spec: *t.Spec.DeepCopy()}
		pod.Labels, pod.Spec.NodeName = maps.Clone(t.Labels), nodeNames[at]
		if w.Volume {
			claim := &corev1.PersistentVolumeClaim{ObjectMeta: p.meta("data-" + pod.Name), Spec: claimSpec}
			claim.Spec.VolumeName = p.name() + "-" + pod.Name
			objects = append(objects, &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: claim.Spec.VolumeName}, Spec: corev1.PersistentVolumeSpec{
				AccessModes: claimSpec.AccessModes, Capacity: claimSpec.Resources.Requests, ClaimRef: &corev1.ObjectReference{Namespace: p.name(), Name: claim.Name},
				PersistentVolumeSource: corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: "disk.example.com", VolumeHandle: claim.Spec.VolumeName}},
				NodeAffinity:           &corev1.VolumeNodeAffinity{Required: inZones(p.Nodes[at].Zone)},
			}}, claim)
			pod.Labels[appsv1.StatefulSetPodNameLabel] = pod.Name
			pod.Spec.Volumes = []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim.Name}}}}
		}
		objects = append(objects, pod)
	}
	if w.Budget > 0 {
		objects = append(objects, &policyv1.PodDisruptionBudget{ObjectMeta: p.meta(w.Name), Spec: policyv1.PodDisruptionBudgetSpec{Selector: own, MaxUnavailable: new(intstr.FromInt(w.Budget))}})
	}
	replicas := new(int32(len(w.On)))
	if !w.Volume {
		return append(objects, &appsv1.ReplicaSet{ObjectMeta: p.meta(w.Name), Spec: appsv1.ReplicaSetSpec{Replicas: replicas, Selector: own, Template: t}})
	}
	return append(objects, &appsv1.StatefulSet{ObjectMeta: p.meta(w.Name), Spec: appsv1.StatefulSetSpec{
		Replicas: replicas, Selector: own, Template: t, PodManagementPolicy: appsv1.ParallelPodManagement,
		UpdateStrategy:       appsv1.StatefulSetUpdateStrategy{Type: appsv1.OnDeleteStatefulSetStrategyType},
		VolumeClaimTemplates: []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Name: "data"}, Spec: claimSpec}},
	}})
}
