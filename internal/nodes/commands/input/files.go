package input

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"sort"
	"strings"
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpapis "sigs.k8s.io/karpenter/pkg/apis"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/deploy"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/manifest"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// ManifestKinds returns the kinds that ReadManifests accepts. policyDefinition is the CustomResourceDefinition of
// RotationPolicies.
func ManifestKinds(policyDefinition []byte) []manifest.Kind {
	const karpenter = karpapis.Group + "/v1"
	kinds := []manifest.Kind{
		{APIVersion: v1alpha1.GroupVersion.String(), Kind: "RotationPolicy", Definition: policyDefinition, New: func() any { return &v1alpha1.RotationPolicy{} }},
		{APIVersion: karpenter, Kind: "NodePool", Definition: karpapis.NodePoolCRD, Default: defaultAutoMode, Foreign: true, Amend: amendNodePool, New: func() any { return &karpv1.NodePool{} }},
		{APIVersion: karpenter, Kind: "NodeClaim", Definition: karpapis.NodeClaimCRD, Generated: true, New: func() any { return &karpv1.NodeClaim{} }},
		{APIVersion: "v1", Kind: "Node", New: func() any { return &corev1.Node{} }},
		{APIVersion: "v1", Kind: "Pod", New: func() any { return &corev1.Pod{} }},
		{APIVersion: "policy/v1", Kind: "PodDisruptionBudget", New: func() any { return &policyv1.PodDisruptionBudget{} }},
		{APIVersion: "v1", Kind: "PersistentVolume", New: func() any { return &corev1.PersistentVolume{} }},
		{APIVersion: "v1", Kind: "ResourceQuota", New: func() any { return &corev1.ResourceQuota{} }},
		{APIVersion: "v1", Kind: "LimitRange", New: func() any { return &corev1.LimitRange{} }},
		{APIVersion: "batch/v1", Kind: "Job", New: func() any { return &batchv1.Job{} }},
		{APIVersion: "apps/v1", Kind: "Deployment", New: func() any { return &appsv1.Deployment{} }},
		{APIVersion: "apps/v1", Kind: "StatefulSet", New: func() any { return &appsv1.StatefulSet{} }},
		{APIVersion: "apps/v1", Kind: "ReplicaSet", New: func() any { return &appsv1.ReplicaSet{} }},
	}
	for _, k := range relatedKinds {
		kinds = append(kinds, manifest.Kind{
			APIVersion: k.apiVersion, Kind: k.kind, Lenient: true,
			New: func() any { return &relatedObject{} }, WithQuantities: func() any { return &struct{ Spec podTemplates }{} },
		})
	}
	return kinds
}

// ManifestReader returns the reader of ManifestKinds. It is made only once, because it takes long to compile their rules.
var ManifestReader = sync.OnceValue(func() *manifest.Reader {
	reader, err := manifest.NewReader(ManifestKinds(deploy.CRD())...)
	if err != nil {
		panic(err) // the definitions are part of the program
	}
	return reader
})

// ReadManifests reads the objects of files, and notes in progress how far it has come.
func ReadManifests(sources []manifest.Source, progress *manifest.Progress) (Objects, error) {
	read, err := ManifestReader().ReadSources(sources, progress)
	if err != nil {
		return Objects{}, err
	}
	o, notes, err := ObjectsFromManifests(read.Objects)
	if err != nil {
		return Objects{}, err
	}
	for _, object := range read.Unread {
		o.Related.unread[relatedKindOf(object.APIVersion, object.Kind).topic] = "of a mistake at " + object.Mistake.Error()
	}
	o.addCustomObjects(&read)
	o.numberOwners()
	o.Notes = append(read.Notes(), notes...)
	o.Empty = read.Empty
	o.hasObjects = o.hasObjects || len(read.Others) > 0
	return o, nil
}

// HasOnlyWorkloads reports whether the objects are the files of an application. A policy or a NodeClaim without workloads lacks its NodePool.
func (o Objects) HasOnlyWorkloads() bool {
	isOfPlatform := len(o.Policies)+len(o.NodeClaims)+len(o.Nodes) > 0
	hasTemplates := slices.ContainsFunc(o.owners, func(owner *Owner) bool { return owner.Template != nil })
	return o.hasObjects && len(o.NodePools) == 0 && (hasTemplates || !isOfPlatform)
}

// HasReplicas reports whether the files have a Deployment, a StatefulSet or a ReplicaSet.
func (o Objects) HasReplicas() bool {
	return slices.ContainsFunc(o.owners, func(owner *Owner) bool { return owner.HasScale })
}

// amendNodePool keeps a budget without reasons as its file has it. Karpenter fills in a list only since 1.16, and the plan would quote it.
func amendNodePool(schema *apiextensionsv1.JSONSchemaProps) {
	budget := schema.Properties["spec"].Properties["disruption"].Properties["budgets"].Items.Schema
	reasons := budget.Properties["reasons"]
	reasons.Default = nil
	budget.Properties["reasons"] = reasons
}

// defaultAutoMode sets the expireAfter that a NodePool gets in EKS Auto Mode, which is shorter than Karpenter's.
func defaultAutoMode(pool map[string]any) {
	value, _, _ := unstructured.NestedFieldNoCopy(pool, "spec", "template", "spec")
	spec, _ := value.(map[string]any)
	if group, _, _ := unstructured.NestedString(spec, "nodeClassRef", "group"); group == "eks.amazonaws.com" && spec["expireAfter"] == nil {
		spec["expireAfter"] = "336h"
	}
}

var listIndex = regexp.MustCompile(`\[\d+\]`)

// ObjectsFromManifests returns the objects of files. What the files leave out is assumed to be well: a NodeClaim or a pod without a status
// is Ready, and if there are no Nodes at all, each NodeClaim has one. The notes say which objects are ignored.
func ObjectsFromManifests(read []manifest.Object) (o Objects, notes []string, err error) {
	unknown, jobs := map[string]bool{}, jobEnds{}
	o.kept, o.Pods = &sync.Map{}, make([]corev1.Pod, 0, len(read)) // most objects of a large input are pods
	o.Related = newRelated()
	for _, r := range read {
		for _, field := range r.Unknown {
			unknown[r.Kind+" "+listIndex.ReplaceAllString(field, "[]")] = true
		}
		for _, value := range r.Newer {
			notes = append(notes, fmt.Sprintf("%s: %s %s is read although this version would refuse it, because a cluster has printed it: %s", r.Place(), r.Kind, r.Name, value))
		}
		switch v := r.Value.(type) {
		case *v1alpha1.RotationPolicy:
			o.Policies = append(o.Policies, *v)
		case *karpv1.NodePool:
			o.NodePools = append(o.NodePools, *v)
		case *karpv1.NodeClaim:
			if v.CreationTimestamp.IsZero() {
				return Objects{}, nil, fmt.Errorf("%s: NodeClaim %s: metadata.creationTimestamp is missing, and with it the age of the node", r.Place(), v.Name)
			}
			o.NodeClaims = append(o.NodeClaims, *v)
		case *corev1.Node:
			o.Nodes = append(o.Nodes, *v)
		case *corev1.Pod:
			o.Pods = append(o.Pods, *v)
		case *policyv1.PodDisruptionBudget:
			if v.UID == "" && isOnlyForAHook(v) {
				notes = append(notes, fmt.Sprintf("%s: PodDisruptionBudget %s is left aside, as it exists only during a hook", r.Place(), v.Name))
				continue
			}
			o.Budgets = append(o.Budgets, *v)
		case *batchv1.Job:
			jobs.add(v)
		case *relatedObject:
			o.Related.add(v)
		case client.Object:
			o.kept.Store(workloadKey{r.Kind, client.ObjectKeyFromObject(v)}, v)
		}
		o.addOwner(r)
	}
	followWorkloadRefs(o.owners)
	applyLimitRanges(allOfType[corev1.LimitRange](o.kept), o.owners)
	o.sortByName()
	jobs.applyTo(o.Pods)
	o.fillGaps()
	o.Index = NewPodIndex(o.Pods, o.Budgets)
	o.fillBudgetStatus()
	o.Unforecast = o.unforecastIn(read)
	notes = slices.Concat(notes, o.labelNotes(read), acceptanceNotes(read))
	o.Live, o.FromFiles = objectReader(o), true
	o.hasObjects = len(read) > 0
	ignored := map[string]int{}
	for i := range o.NodeClaims {
		if pool := o.NodeClaims[i].Labels[karpv1.NodePoolLabelKey]; o.NodePool(pool) == nil {
			ignored[pool]++
		}
	}
	for pool, n := range ignored {
		note := fmt.Sprintf("%d NodeClaims of NodePool %s are left aside, as that is not in the input", n, pool)
		if pool == "" {
			note = fmt.Sprintf("%d NodeClaims are left aside, as they have no label %s", n, karpv1.NodePoolLabelKey)
		}
		notes = append(notes, note)
	}
	for i := range o.Policies {
		p := o.Policies[i : i+1]
		if len(o.NodePools) > 0 && !slices.ContainsFunc(o.NodePools, func(pool karpv1.NodePool) bool { return len(cluster.MatchingPolicies(&pool, p)) > 0 }) {
			what := "metadata.labels"
			if len(p[0].Spec.NodePoolSelector.Names) > 0 {
				what = "name and labels"
			}
			notes = append(notes, fmt.Sprintf("RotationPolicy %s selects no NodePool of the input: spec.nodePoolSelector fits the %s of none", p[0].Name, what))
		}
	}
	if len(unknown) > 0 {
		fields := slices.Sorted(maps.Keys(unknown))
		notes = append(notes, "fields that this version does not know are left aside: "+strings.Join(fields, ", "))
	}
	slices.Sort(notes)
	return o, notes, nil
}

// sortByName gives the objects the order in which a cluster lists them, so that no answer depends on the order of the files.
func (o *Objects) sortByName() {
	sortObjects(o.Policies)
	sortObjects(o.NodePools)
	sortObjects(o.NodeClaims)
	sortObjects(o.Pods)
	sortObjects(o.Budgets)
}

func sortObjects[T any, P interface {
	*T
	client.Object
}](all []T) {
	sort.Slice(all, func(i, j int) bool { // slices.SortFunc would copy two large objects for each comparison
		a, b := P(&all[i]), P(&all[j])
		return cmp.Or(cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetName(), b.GetName())) < 0
	})
}

// fillGaps adds what files usually leave out.
func (o *Objects) fillGaps() {
	withoutNodes, ofDrivers := len(o.Nodes) == 0, o.zoneLabelsOfDrivers()
	for i := range o.NodeClaims {
		c := &o.NodeClaims[i]
		if c.Status.NodeName == "" && len(c.Status.Conditions) == 0 {
			c.Status.NodeName = c.Name
			c.StatusConditions().SetTrue("Ready")
		}
		if withoutNodes && c.Status.NodeName != "" {
			pool := c.Labels[karpv1.NodePoolLabelKey]
			template := cmp.Or(o.NodePool(pool), &karpv1.NodePool{}).Spec.Template
			o.Nodes = append(o.Nodes, corev1.Node{
				ObjectMeta: metav1.ObjectMeta{Name: c.Status.NodeName, Labels: labels.Merge(ofDrivers, labels.Set{karpv1.NodePoolLabelKey: pool}), Annotations: template.Annotations},
				Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
			})
		}
	}
	for i := range o.Pods {
		if p := &o.Pods[i]; p.UID == "" && len(p.Status.Conditions) == 0 && p.Spec.NodeName != "" && (p.Status.Phase == "" || p.Status.Phase == corev1.PodRunning) {
			p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		}
	}
	for i := range o.NodePools {
		if p := &o.NodePools[i]; p.Status.Resources == nil {
			p.Status.Resources = o.resourcesInUse(p.Name)
		}
	}
}

// zoneLabelsOfDrivers returns the labels by which the volumes name their zones. Only Nodes have these. An empty value stands for the zone of the node.
func (o *Objects) zoneLabelsOfDrivers() labels.Set {
	found := labels.Set{}
	for _, volume := range allOfType[corev1.PersistentVolume](o.kept) {
		for _, term := range cmp.Or(pods.VolumeFrom(&volume).Affinity, &corev1.NodeSelector{}).NodeSelectorTerms {
			for _, e := range term.MatchExpressions {
				if strings.HasSuffix(e.Key, "/zone") && e.Key != corev1.LabelTopologyZone {
					found[e.Key] = ""
				}
			}
		}
	}
	return found
}

// resourcesInUse returns what Karpenter would show in status.resources of the NodePool.
func (o *Objects) resourcesInUse(pool string) corev1.ResourceList {
	sum := corev1.ResourceList{}
	n := int64(0)
	for i := range o.NodeClaims {
		if c := &o.NodeClaims[i]; c.Labels[karpv1.NodePoolLabelKey] == pool {
			n++
			pods.AddResources(sum, c.Status.Capacity)
		}
	}
	sum["nodes"] = *resource.NewQuantity(n, resource.DecimalSI)
	return sum
}

// objectReader answers the reads of an Observer from objects, as an API server would.
type objectReader Objects

// Get reads a Node or a workload.
func (o objectReader) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	if custom, isCustom := into.(*unstructured.Unstructured); isCustom && custom.GetKind() == rolloutKind.kind {
		return o.Related.getRollout(key, custom)
	}
	if custom, isCustom := into.(*unstructured.Unstructured); isCustom && custom.GetKind() == clusterKind.kind {
		return o.Related.getCluster(key, custom)
	}
	target := reflect.ValueOf(into).Elem()
	kind := target.Type().Name()
	found, _ := o.kept.Load(workloadKey{kind, key})
	for i := 0; kind == "Node" && i < len(o.Nodes); i++ {
		if o.Nodes[i].Name == key.Name {
			found = &o.Nodes[i]
		}
	}
	if found == nil {
		return apierrors.NewNotFound(schema.GroupResource{Resource: kind}, key.Name)
	}
	target.Set(reflect.ValueOf(found).Elem())
	return nil
}

// List reads Nodes, PersistentVolumes, their claims, ResourceQuotas or workloads. Other lists are empty: the PodIndex has the pods.
func (o objectReader) List(_ context.Context, into client.ObjectList, options ...client.ListOption) error {
	switch list := into.(type) {
	case *corev1.PersistentVolumeClaimList:
		namespace := (&client.ListOptions{}).ApplyOptions(options).Namespace
		list.Items = o.Related.claimsIn[cmp.Or(namespace, metav1.NamespaceDefault)]
	case *corev1.NodeList:
		list.Items = o.Nodes
	case *corev1.PersistentVolumeList:
		list.Items = allOfType[corev1.PersistentVolume](o.kept)
	case *appsv1.StatefulSetList:
		list.Items = allOfType[appsv1.StatefulSet](o.kept)
	case *appsv1.DeploymentList:
		list.Items = allOfType[appsv1.Deployment](o.kept)
	case *corev1.ResourceQuotaList:
		list.Items = allOfType[corev1.ResourceQuota](o.kept)
	}
	return nil
}

func allOfType[T any, P interface {
	*T
	client.Object
}](objects *sync.Map) (all []T) {
	for _, object := range objects.Range {
		if v, ok := object.(*T); ok {
			all = append(all, *v)
		}
	}
	sortObjects[T, P](all)
	return all
}
