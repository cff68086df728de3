package input

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// relatedObject is an object that says something about the gaps of workloads, and nothing about rotations. Most have several versions, or
// belong to other projects. So a plan decodes only the few fields that it needs.
type relatedObject struct {
	metav1.PartialObjectMetadata `json:",inline"`
	Spec                         json.RawMessage `json:"spec,omitempty"`
	Webhooks                     []webhookScope  `json:"webhooks,omitempty"`
	Status                       relatedStatus   `json:"status,omitzero"`
}

// relatedStatus has the fields that a plan reads of any kind.
type relatedStatus struct {
	LastScheduleTime   *metav1.Time `json:"lastScheduleTime,omitempty"`
	LastSuccessfulTime *metav1.Time `json:"lastSuccessfulTime,omitempty"`
	ResizingPVC        []string     `json:"resizingPVC,omitempty"`

	// These have another type in each kind.
	Phase      json.RawMessage `json:"phase,omitempty"`
	Conditions json.RawMessage `json:"conditions,omitempty"`
}

// relatedKind says how to read one kind of them.
type relatedKind struct {
	apiVersion, kind string
	add              func(*Related, *relatedObject) error
	topic            Topic
	isOnlyInFiles    bool // a cluster shows its effect in other objects
}

// Topic is what a plan cannot check without a kind.
type Topic string

// The topics.
const (
	OfAutoscalers   Topic = "autoscalers"
	OfLoadBalancers Topic = "load balancers"
	OfImages        Topic = "machine images"
	OfOperators     Topic = "the pods of operators"
	OfVolumes       Topic = "volumes that replicas share"
	OfOtherPods     Topic = "whether budgets select the pods of CronJobs or DaemonSets"

	// These matter only to some workloads, which then say so.
	ofNamespaces Topic = "namespaces"
	ofWebhook    Topic = "the webhook"
)

var cronJobKind = relatedKind{"batch/v1", "CronJob", checkTemplate, OfOtherPods, true}

var relatedKinds = append([]relatedKind{
	{"autoscaling/v2", "HorizontalPodAutoscaler", (*Related).addAutoscaler, OfAutoscalers, false},
	{"keda.sh/v1alpha1", "ScaledObject", (*Related).addAutoscaler, OfAutoscalers, true},
	{"v1", "Service", (*Related).addService, OfLoadBalancers, false},
	{"networking.k8s.io/v1", "Ingress", (*Related).addIngress, OfLoadBalancers, false},
	{"networking.k8s.io/v1", "IngressClass", (*Related).addIngressClass, OfLoadBalancers, true},
	{"elbv2.k8s.aws/v1beta1", "TargetGroupBinding", (*Related).addBinding, OfLoadBalancers, false},
	{"eks.amazonaws.com/v1", "TargetGroupBinding", (*Related).addBinding, OfLoadBalancers, false},
	{"v1", "Namespace", (*Related).addNamespace, ofNamespaces, false},
	{webhookVersion, webhookKind, (*Related).addWebhook, ofWebhook, true},
	{"karpenter.k8s.aws/v1", "EC2NodeClass", (*Related).addNodeClass, OfImages, false},
	{"v1", "PersistentVolumeClaim", (*Related).addClaim, OfVolumes, true},
	cronJobKind,
	{"apps/v1", "DaemonSet", checkTemplate, OfOtherPods, true},
}, podMakers...)

// Related is what these objects say.
type Related struct {
	Autoscalers  map[pods.Workload]Autoscaler // by their target
	Namespaces   map[string]labels.Set
	Acceptances  map[string]string // by Namespace: the reason in its annotation accept-gaps
	NewestImages map[string]string // by EC2NodeClass: the term that follows the newest image

	claims          pods.Volumes                              // as the PersistentVolumeClaims of files ask for them
	claimsIn        map[string][]corev1.PersistentVolumeClaim // of files, by namespace
	rollouts        map[client.ObjectKey]*relatedObject       // of files
	clusters        map[client.ObjectKey]*relatedObject       // the same
	webhooks        []webhookScope
	isWebhookUnread bool
	services        []Service
	routes          []route
	ingressClasses  map[string]string // their controllers; the default class is also under ""

	unread map[Topic]string // why

	isForbidden map[Topic]bool
}

func newRelated() Related {
	return Related{
		Autoscalers: map[pods.Workload]Autoscaler{}, Namespaces: map[string]labels.Set{}, Acceptances: map[string]string{}, NewestImages: map[string]string{},
		claims: pods.Volumes{}, ingressClasses: map[string]string{}, unread: map[Topic]string{}, isForbidden: map[Topic]bool{},
		claimsIn: map[string][]corev1.PersistentVolumeClaim{}, rollouts: map[client.ObjectKey]*relatedObject{}, clusters: map[client.ObjectKey]*relatedObject{},
	}
}

func relatedKindOf(apiVersion, kind string) relatedKind {
	return relatedKinds[slices.IndexFunc(relatedKinds, func(k relatedKind) bool { return k.kind == kind && groupOf(k.apiVersion) == groupOf(apiVersion) })]
}

func groupOf(apiVersion string) string {
	group, _, hasVersion := strings.Cut(apiVersion, "/")
	if hasVersion || strings.Contains(group, ".") {
		return group
	}
	return ""
}

func (r *Related) add(o *relatedObject) {
	k := relatedKindOf(o.APIVersion, o.Kind)
	if len(o.Spec) == 0 {
		o.Spec = json.RawMessage("{}")
	}
	if err, isMistyped := errors.AsType[*json.UnmarshalTypeError](k.add(r, o)); isMistyped {
		r.unread[k.topic] = fmt.Sprintf("spec.%s of %s %s must not be of type %s", err.Field, o.Kind, o.Name, err.Value)
	}
}

// DoubtAbout returns a sentence if objects of a topic could not be read.
func (r Related) DoubtAbout(t Topic) []string {
	if r.unread[t] == "" {
		return nil
	}
	return []string{fmt.Sprintf("Not checked: %s, because %s.", t, r.unread[t])}
}

// readRelated never fails, because the verdict about nodes does not need these objects.
func (o *Objects) readRelated(ctx context.Context) {
	o.Related = newRelated()
	o.readWebhook(ctx)
	for _, k := range relatedKinds {
		if k.isOnlyInFiles {
			continue
		}
		switch err := o.eachRelated(ctx, k, o.Related.add); {
		case err == nil, meta.IsNoMatchError(err), apierrors.IsNotFound(err):
		case apierrors.IsForbidden(err):
			o.Related.isForbidden[k.topic] = true
			o.Related.unread[k.topic] = "you may not list the kind " + k.kind + " (examples/roles.yaml has the rights)"
		default:
			o.Related.unread[k.topic] = fmt.Sprintf("the kind %s cannot be listed: %v", k.kind, err)
		}
	}
}

func (o *Objects) eachRelated(ctx context.Context, k relatedKind, use func(*relatedObject)) error {
	for next := ""; ; {
		page := unstructured.UnstructuredList{Object: map[string]any{"apiVersion": k.apiVersion, "kind": k.kind + "List"}}
		if err := o.Live.List(ctx, &page, client.Limit(500), client.Continue(next)); err != nil {
			return err
		}
		for _, item := range page.Items {
			one, err := relatedFrom(k, &item)
			if err != nil {
				return err
			}
			use(one)
		}
		if next = page.GetContinue(); next == "" {
			return nil
		}
	}
}

func relatedFrom(k relatedKind, item *unstructured.Unstructured) (*relatedObject, error) {
	spec, err := json.Marshal(item.Object["spec"])
	one := &relatedObject{Spec: spec}
	one.APIVersion, one.Kind = k.apiVersion, k.kind
	one.ObjectMeta = metav1.ObjectMeta{
		Namespace: item.GetNamespace(), Name: item.GetName(), Labels: item.GetLabels(), Annotations: item.GetAnnotations(), OwnerReferences: item.GetOwnerReferences(),
	}
	if k.kind == rolloutKind.kind { // they say whether Flux erases its opt-out
		one.ManagedFields = item.GetManagedFields()
	}
	delete(one.Annotations, corev1.LastAppliedConfigAnnotation)
	if status, hasStatus := item.Object["status"].(map[string]any); hasStatus && k.kind == cronJobKind.kind {
		err = cmp.Or(err, runtime.DefaultUnstructuredConverter.FromUnstructured(status, &one.Status))
	}
	return one, err
}

// NamespaceOf returns where kubectl would put an object of a file by default.
func NamespaceOf(o metav1.Object) string { return cmp.Or(o.GetNamespace(), metav1.NamespaceDefault) }

func (r *Related) addNamespace(o *relatedObject) error {
	r.Namespaces[o.Name] = o.Labels
	r.Acceptances[o.Name] = AcceptanceOf(o)
	return nil
}

// AreNamespacesUnread reports whether a Namespace may accept gaps without the plan seeing that.
func (r Related) AreNamespacesUnread() bool { return r.unread[ofNamespaces] != "" }

func (r *Related) addNodeClass(o *relatedObject) error {
	var spec struct {
		AMISelectorTerms []struct{ Alias, Name, SSMParameter string }
	}
	err := json.Unmarshal(o.Spec, &spec)
	for _, term := range spec.AMISelectorTerms {
		isMovingParameter := strings.Contains(term.SSMParameter, "/recommended") || strings.Contains(term.SSMParameter, "/latest")
		if strings.HasSuffix(term.Alias, "@latest") || strings.Contains(term.Name, "*") || isMovingParameter {
			r.NewestImages[o.Name] = cmp.Or(term.Alias, term.Name, term.SSMParameter)
		}
	}
	return err
}
