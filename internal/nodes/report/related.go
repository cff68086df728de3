package report

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// relatedObject is an object that says something about the gaps of workloads, and nothing about rotations. Most have several versions, or
// belong to other projects. So a plan decodes only the few fields that it needs.
type relatedObject struct {
	metav1.PartialObjectMetadata `json:",inline"`
	Spec                         json.RawMessage `json:"spec,omitempty"`
}

// relatedKind says how to read one kind of them.
type relatedKind struct {
	apiVersion, kind string
	add              func(*related, *relatedObject) error
	topic            topic
	isOnlyInFiles    bool // a cluster shows its effect in other objects
}

// topic is what a plan cannot check without a kind.
type topic string

const (
	ofAutoscalers   topic = "autoscalers"
	ofLoadBalancers topic = "load balancers"
	ofImages        topic = "machine images"
	ofOperators     topic = "the pods of operators"
	ofVolumes       topic = "volumes that replicas share"
	ofBystanders    topic = "whether budgets select the pods of CronJobs or DaemonSets"
)

var relatedKinds = []relatedKind{
	{"autoscaling/v2", "HorizontalPodAutoscaler", (*related).addAutoscaler, ofAutoscalers, false},
	{"keda.sh/v1alpha1", "ScaledObject", (*related).addAutoscaler, ofAutoscalers, true},
	{"v1", "Service", (*related).addService, ofLoadBalancers, false},
	{"networking.k8s.io/v1", "Ingress", (*related).addIngress, ofLoadBalancers, false},
	{"elbv2.k8s.aws/v1beta1", "TargetGroupBinding", (*related).addBinding, ofLoadBalancers, false},
	{"eks.amazonaws.com/v1", "TargetGroupBinding", (*related).addBinding, ofLoadBalancers, false},
	{"v1", "Namespace", (*related).addNamespace, ofLoadBalancers, true},
	{"karpenter.k8s.aws/v1", "EC2NodeClass", (*related).addNodeClass, ofImages, false},
	{"v1", "PersistentVolumeClaim", (*related).addClaim, ofVolumes, true},
	{"batch/v1", "CronJob", (*related).addCronJob, ofBystanders, true},
	{"apps/v1", "DaemonSet", (*related).addDaemonSet, ofBystanders, true},
	operated("argoproj.io/v1alpha1", "Rollout"),
	operated("apps.kruise.io/v1alpha1", "CloneSet"),
	operated("postgresql.cnpg.io/v1", "Cluster"),
	operated("acid.zalan.do/v1", "postgresql"),
	operated("kafka.strimzi.io/v1beta2", "Kafka"),
	operated("rabbitmq.com/v1beta1", "RabbitmqCluster"),
	operated("elasticsearch.k8s.elastic.co/v1", "Elasticsearch"),
	operated("monitoring.coreos.com/v1", "Prometheus"),
	operated("monitoring.coreos.com/v1", "Alertmanager"),
}

// related is what these objects say.
type related struct {
	scales          map[pods.Workload]scale
	newestImages    map[string]string // by EC2NodeClass: the term that follows the newest image
	claims          pods.Volumes      // as the PersistentVolumeClaims of files ask for them
	bystanders      []bystander
	undrafted       []string
	blockingDaemons []string // a sentence for each
	loadBalancers

	unread map[topic]string // why
}

func newRelated() related {
	return related{
		scales: map[pods.Workload]scale{}, newestImages: map[string]string{}, claims: pods.Volumes{},
		loadBalancers: newLoadBalancers(), unread: map[topic]string{},
	}
}

func relatedKindOf(name string) relatedKind {
	return relatedKinds[slices.IndexFunc(relatedKinds, func(k relatedKind) bool { return k.kind == name })]
}

func (r *related) add(o *relatedObject) {
	k := relatedKindOf(o.Kind)
	if len(o.Spec) == 0 {
		o.Spec = json.RawMessage("{}")
	}
	if err, isMistyped := errors.AsType[*json.UnmarshalTypeError](k.add(r, o)); isMistyped {
		r.unread[k.topic] = fmt.Sprintf("spec.%s of %s %s must not be of type %s", err.Field, o.Kind, o.Name, err.Value)
	}
}

// doubtAbout returns a sentence if objects of a topic could not be read.
func (r related) doubtAbout(t topic) []string {
	if r.unread[t] == "" {
		return nil
	}
	return []string{fmt.Sprintf("%s%s, because %s.", notChecked, t, r.unread[t])}
}

// readRelated never fails, because the first verdict does not need these objects.
func (o *Objects) readRelated(ctx context.Context) {
	o.related = newRelated()
	for _, k := range relatedKinds {
		if k.isOnlyInFiles {
			continue
		}
		switch err := o.listRelated(ctx, k); {
		case err == nil, meta.IsNoMatchError(err), apierrors.IsNotFound(err):
		case apierrors.IsForbidden(err):
			o.related.unread[k.topic] = "you may not list the kind " + k.kind + " (examples/roles.yaml has the rights)"
		default:
			o.related.unread[k.topic] = fmt.Sprintf("the kind %s cannot be listed: %v", k.kind, err)
		}
	}
}

func (o *Objects) listRelated(ctx context.Context, k relatedKind) error {
	for next := ""; ; {
		page := unstructured.UnstructuredList{Object: map[string]any{"apiVersion": k.apiVersion, "kind": k.kind + "List"}}
		if err := o.live.List(ctx, &page, client.Limit(500), client.Continue(next)); err != nil {
			return err
		}
		for _, item := range page.Items {
			spec, err := json.Marshal(item.Object["spec"])
			if err != nil {
				return err
			}
			one := &relatedObject{Spec: spec}
			one.APIVersion, one.Kind = k.apiVersion, k.kind
			one.ObjectMeta = metav1.ObjectMeta{Namespace: item.GetNamespace(), Name: item.GetName(), Annotations: item.GetAnnotations()}
			delete(one.Annotations, corev1.LastAppliedConfigAnnotation)
			o.related.add(one)
			o.keep(k.kind, one)
		}
		if next = page.GetContinue(); next == "" {
			return nil
		}
	}
}

// namespaceOf returns where kubectl would put an object of a file by default.
func namespaceOf(o metav1.Object) string { return cmp.Or(o.GetNamespace(), metav1.NamespaceDefault) }
