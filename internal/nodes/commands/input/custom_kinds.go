package input

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/manifest"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/balancer"
)

// podMakers are known to make pods that files do not show. No such list is complete, so a plan names all other custom kinds, too.
var podMakers = []relatedKind{
	rolloutKind,
	podMaker("flagger.app/v1beta1", "Canary"),
	podMaker("apps.kruise.io/v1alpha1", "CloneSet"),
	podMaker("apps.kruise.io/v1beta1", "StatefulSet"),
	podMaker("serving.knative.dev/v1", "Service"),
	podMaker("v1", "ReplicationController"),
	clusterKind,
	podMaker("acid.zalan.do/v1", "postgresql"),
	podMaker("postgres-operator.crunchydata.com/v1beta1", "PostgresCluster"),
	podMaker("kafka.strimzi.io/v1beta2", "Kafka"),
	podMaker("kafka.strimzi.io/v1beta2", "KafkaConnect"),
	podMaker("rabbitmq.com/v1beta1", "RabbitmqCluster"),
	podMaker("elasticsearch.k8s.elastic.co/v1", "Elasticsearch"),
	podMaker("kibana.k8s.elastic.co/v1", "Kibana"),
	podMaker("monitoring.coreos.com/v1", "Prometheus"),
	podMaker("monitoring.coreos.com/v1", "Alertmanager"),
	podMaker("monitoring.coreos.com/v1", "ThanosRuler"),
	podMaker("operator.victoriametrics.com/v1beta1", "VMSingle"),
	podMaker("operator.victoriametrics.com/v1beta1", "VMCluster"),
	podMaker("operator.victoriametrics.com/v1beta1", "VMAgent"),
	podMaker("operator.victoriametrics.com/v1beta1", "VMAlert"),
	podMaker("operator.victoriametrics.com/v1beta1", "VMAlertmanager"),
	podMaker("ray.io/v1", "RayCluster"),
	podMaker("ray.io/v1", "RayService"),
	podMaker("helm.toolkit.fluxcd.io/v2", "HelmRelease"),
	podMaker("kustomize.toolkit.fluxcd.io/v1", "Kustomization"),
	podMaker("argoproj.io/v1alpha1", "Application"),
	podMaker("argoproj.io/v1alpha1", "ApplicationSet"),
}

func podMaker(apiVersion, kind string) relatedKind {
	return relatedKind{apiVersion, kind, func(*Related, *relatedObject) error { return nil }, OfOperators, true}
}

// kustomizeGroup has the instructions for kustomize, which can add or change any workload.
const kustomizeGroup = "kustomize.config.k8s.io"

// ownerFromOperator reads the metadata for pods from the fields in which most operators have it.
func ownerFromOperator(o *relatedObject) *Owner {
	type withMetadata struct{ Metadata *metav1.ObjectMeta }
	type template struct {
		withMetadata
		Pod withMetadata // of Strimzi
	}
	var spec struct {
		Replicas                       int
		Template, PodTemplate          template
		Kafka                          struct{ Template template }
		PodMetadata, InheritedMetadata *metav1.ObjectMeta
	}
	_ = json.Unmarshal(o.Spec, &spec) // an operator may give these names another meaning
	owner := newOwner(o.Kind, o)
	owner.Replicas = spec.Replicas
	metadata := cmp.Or(spec.Template.Metadata, spec.PodTemplate.Metadata, spec.PodMetadata, spec.InheritedMetadata, spec.Template.Pod.Metadata, spec.Kafka.Template.Pod.Metadata)
	if metadata != nil {
		owner.PartialPod = &corev1.Pod{ObjectMeta: *metadata}
		owner.Acceptance = cmp.Or(owner.Acceptance, AcceptanceOf(metadata))
	}
	return owner
}

// noteWrongVersion notes an object of a needed kind whose apiVersion is missing, or cannot be that of another project.
func (r *Related) noteWrongVersion(other manifest.Other) {
	i := slices.IndexFunc(relatedKinds, func(k relatedKind) bool { return k.kind == other.Kind })
	if i < 0 || strings.Contains(groupOf(other.APIVersion), ".") {
		return
	}
	k := relatedKinds[i]
	r.unread[k.topic] = fmt.Sprintf("the %s at %s:%d has apiVersion %q: write one such as %s", k.kind, other.Location.File, other.Location.Line, other.APIVersion, k.apiVersion)
}

// addCustomObjects takes them out of the skipped kinds, because nothing shows that a plan does not need them.
func (o *Objects) addCustomObjects(read *manifest.Input) {
	for _, other := range read.Others {
		o.Related.noteWrongVersion(other)
		group := groupOf(other.APIVersion)
		if !mayMakePods(group) {
			continue
		}
		owner := newOwner(other.Kind, &metav1.ObjectMeta{Namespace: other.Namespace, Name: cmp.Or(other.Name, "(unnamed)"), Annotations: other.Annotations})
		owner.Location = other.Location
		owner.ChangesFiles = group == kustomizeGroup
		owner.IsUnknown = !owner.ChangesFiles
		o.owners = append(o.owners, owner)
		delete(read.Skipped, other.Kind+" ("+other.APIVersion+")")
	}
}

// topicsOfKubernetes end its own groups, before k8s.io. The operators of Spark and Flink have groups in that domain, too.
var topicsOfKubernetes = []string{
	"admissionregistration", "apiextensions", "apiregistration", "apiserver", "audit", "authentication", "authorization", "autoscaling", "certificates", "config",
	"coordination", "discovery", "events", "metrics", "migration", "networking", "node", "resource", "scheduling", "storage", "storagemigration",
}

// mayMakePods is false for the groups of Kubernetes, whose workloads a plan reads, and for NodeClasses.
func mayMakePods(group string) bool {
	isTopic := func(topic string) bool { return strings.HasSuffix("."+group, "."+topic+".k8s.io") }
	isOfKubernetes := !strings.Contains(group, ".") || slices.ContainsFunc(topicsOfKubernetes, isTopic)
	isOfNodes := strings.HasPrefix(group, "karpenter.") || group == balancer.AutoModeGroup
	return group == kustomizeGroup || (!isOfKubernetes && !isOfNodes)
}
