package input

import (
	"cmp"
	"context"
	"encoding/json"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// rolloutKind is that of Argo Rollouts. A Rollout declares its pods as a Deployment does.
var rolloutKind = relatedKind{pods.RolloutVersion, pods.KindRollout, (*Related).addRollout, OfOperators, true}

// workloadRef names the object from which a Rollout takes its template.
type workloadRef struct {
	Kind, Name string
	ScaleDown  string
}

// scalesDown reports whether Argo scales that object to 0 once the Rollout has its pods.
func (r workloadRef) scalesDown() bool {
	return strings.EqualFold(r.ScaleDown, "onsuccess") || strings.EqualFold(r.ScaleDown, "progressively")
}

func ownerFromRollout(o *relatedObject) *Owner {
	var spec struct {
		Replicas        *int
		MinReadySeconds int
		Template        corev1.PodTemplateSpec
		WorkloadRef     workloadRef
		Strategy        struct {
			Canary    struct{ StableMetadata *metav1.ObjectMeta }
			BlueGreen struct{ ActiveMetadata *metav1.ObjectMeta }
		}
	}
	if err := json.Unmarshal(o.Spec, &spec); err != nil {
		return ownerFromOperator(o)
	}
	owner := newOwner(o.Kind, o)
	owner.HasScale = true
	owner.Replicas = ptr.Deref(spec.Replicas, 1)
	owner.State = &workload.State{Workload: owner.Workload, Replicas: owner.Replicas, MinReady: time.Duration(spec.MinReadySeconds) * time.Second}
	owner.addHandOverOf(o)
	owner.templateFrom = spec.WorkloadRef
	owner.ofServingPods = cmp.Or(spec.Strategy.Canary.StableMetadata, spec.Strategy.BlueGreen.ActiveMetadata)
	if spec.WorkloadRef.Name == "" && len(spec.Template.Labels) > 0 {
		owner.withServingTemplate(spec.Template)
	}
	return owner
}

// withServingTemplate adds the labels and annotations that Argo gives to the pods of a Rollout between its releases.
func (o *Owner) withServingTemplate(template corev1.PodTemplateSpec) {
	if added := o.ofServingPods; added != nil {
		template.Labels = labels.Merge(template.Labels, added.Labels)
		template.Annotations = labels.Merge(template.Annotations, added.Annotations)
	}
	o.withTemplate(&template)
}

// addHandOverOf lets the controller's own code say whether a Rollout may run twice. One that it cannot read may not.
func (o *Owner) addHandOverOf(object *relatedObject) {
	rollout := cluster.Rollout{Metadata: object.ObjectMeta}
	if err := json.Unmarshal(object.Spec, &rollout.Spec); err != nil {
		o.State.NoSecondPod = workload.NoDeployment
		return
	}
	state := rollout.State()
	o.State.NoSecondPod, o.State.WantsHandOver = state.NoSecondPod, state.WantsHandOver
}

// getRollout answers the read of an Observer from the files.
func (r Related) getRollout(key client.ObjectKey, into *unstructured.Unstructured) error {
	found := r.rollouts[key]
	if found == nil {
		return apierrors.NewNotFound(schema.GroupResource{Resource: pods.KindRollout}, key.Name)
	}
	text, err := json.Marshal(found)
	if err != nil {
		return err
	}
	return into.UnmarshalJSON(text)
}

// addRollout leaves out a Rollout that an Observer could not decode, because that would end the plan.
func (r *Related) addRollout(o *relatedObject) error {
	if json.Unmarshal(o.Spec, &cluster.RolloutSpec{}) == nil {
		r.rollouts[client.ObjectKeyFromObject(o)] = o
	}
	return nil
}

// followWorkloadRefs gives each Rollout the template that it refers to, if the input has that.
func followWorkloadRefs(all []*Owner) {
	byName := make(map[pods.Workload]*Owner, len(all))
	for _, owner := range all {
		byName[owner.Workload] = owner
	}
	for _, rollout := range all {
		ref := rollout.templateFrom
		source := byName[pods.Workload{Kind: ref.Kind, Namespace: rollout.Namespace, Name: ref.Name}]
		if source == nil || source.Template == nil {
			continue
		}
		rollout.withServingTemplate(corev1.PodTemplateSpec{ObjectMeta: source.Template.ObjectMeta, Spec: source.Template.Spec})
		if source.State != nil && source.State.NoSecondPod == workload.OptedOut {
			rollout.State.NoSecondPod = workload.OptedOut
		}
		source.IsOnlyTemplate = source.IsOnlyTemplate || ref.scalesDown()
	}
}

// listRollouts also finds those that have no pod at the moment.
func (r *ownerReader) listRollouts(ctx context.Context) error {
	return r.objects.eachRelated(ctx, rolloutKind, func(o *relatedObject) {
		owner := ownerFromRollout(o)
		r.isAsked[owner.Workload] = true
		r.objects.keep(o.Kind, o)
		r.add(owner)
	})
}
