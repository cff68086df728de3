package input

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/manifest"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// Owner is an object that may make pods. A pod that a file has without a controller is its own Owner.
type Owner struct {
	pods.Workload // with the namespace that kubectl would give it
	Location      manifest.Location
	HasNamespace  bool
	Controller    *metav1.OwnerReference // nil if nothing controls it
	Acceptance    string                 // the reason in its annotation accept-gaps
	RefusesGaps   bool                   // that annotation is "false", so the one of its Namespace does not count
	ErasedByFlux  string                 // see cluster.ManagerErasedByFlux

	Template *corev1.Pod // nil for a custom kind
	HasScale bool
	Replicas int // without HasScale: what the file of an operator says, or 0

	PartialPod   *corev1.Pod   // the metadata that the file of an operator has for its pods, or nil
	FirstOrdinal int           // of a StatefulSet
	Parallelism  int           // how many pods a Job runs at once
	MayOverlap   bool          // the runs of a CronJob
	LastRun      time.Duration // of a Job or a CronJob; 0 if its status shows none that has ended

	Primary     *corev1.Pod // as the file of a Cluster of CloudNativePG describes it; nil if its standbys have no budget to go by
	isBudgetOff bool        // by the switch of CloudNativePG

	// IsUnread is set if the account may not get the object. Its scale may be known all the same.
	IsUnread bool
	// IsOnlyTemplate is set if a Rollout takes over the pods of this Deployment.
	IsOnlyTemplate bool
	// ChangesFiles is set for the instructions of kustomize, after which the other files may say something else.
	ChangesFiles bool
	// IsHook is set if no installation creates the object, or if it is the Job of a release that is deleted when it is done.
	IsHook bool

	IsUnknown     bool // nothing says whether its kind makes pods
	HasStarted    bool // a Job
	IsDeletedSoon bool // a Job that is deleted when it is done; the pod of any other one stays, and budgets go on selecting it

	State *workload.State // of a Deployment, a StatefulSet, a ReplicaSet or a Rollout

	// These are only of a Rollout.
	templateFrom  workloadRef
	ofServingPods *metav1.ObjectMeta
}

// AcceptanceOf returns the reason in the annotation accept-gaps, or "".
func AcceptanceOf(o metav1.Object) string { return record.AcceptanceIn(o.GetAnnotations()) }

func newOwner(kind string, o metav1.Object) *Owner {
	return &Owner{
		Workload:     pods.Workload{Kind: kind, Namespace: NamespaceOf(o), Name: o.GetName()},
		HasNamespace: o.GetNamespace() != "", Controller: controllerOf(kind, o), Acceptance: AcceptanceOf(o),
		RefusesGaps: record.RefusesGaps(o.GetAnnotations()), ErasedByFlux: cluster.ManagerErasedByFlux(o),
	}
}

// controllerOf also takes the only owner of an object, if that is of a custom kind. Strimzi, for example, never calls itself the controller.
func controllerOf(kind string, o metav1.Object) *metav1.OwnerReference {
	owners := o.GetOwnerReferences()
	hasOneCustomOwner := len(owners) == 1 && strings.Contains(groupOf(owners[0].APIVersion), ".")
	if hasOneCustomOwner && kind != "Pod" && kind != "ReplicaSet" {
		return &owners[0]
	}
	return metav1.GetControllerOf(o)
}

// OperatorOf returns the kind of the custom object that owns an object, or "". Its operator would undo an edit.
func OperatorOf(o metav1.Object) string {
	owner := controllerOf("", o)
	if owner == nil || !strings.Contains(groupOf(owner.APIVersion), ".") {
		return ""
	}
	return owner.Kind
}

func (o *Objects) addOwner(read manifest.Object) {
	owner := o.ownerFrom(read.Kind, read.Value.(client.Object))
	if owner != nil {
		owner.Location = read.Location()
		o.owners = append(o.owners, owner)
	}
}

// numberOwners gives "#2" to the second owner of one name, so that neither hides the other. Kubernetes's own kinds come first.
func (o *Objects) numberOwners() {
	uses := make(map[pods.Workload]int, len(o.owners))
	for _, isBuiltIn := range []bool{true, false} {
		for _, owner := range o.owners {
			if isBuiltIn != (owner.Template != nil) {
				continue
			}
			uses[owner.Workload]++
			if n := uses[owner.Workload]; n > 1 {
				owner.Name = fmt.Sprintf("%s#%d", owner.Name, n)
			}
		}
	}
}

// ownerFrom returns nil for an object that makes no pods.
func (o Objects) ownerFrom(kind string, object client.Object) *Owner {
	switch v := object.(type) {
	case *appsv1.Deployment:
		return o.ownerOfReplicas(kind, v, &v.Spec.Template)
	case *appsv1.StatefulSet:
		owner := o.ownerOfReplicas(kind, v, &v.Spec.Template)
		if v.Spec.Ordinals != nil {
			owner.FirstOrdinal = int(v.Spec.Ordinals.Start)
		}
		owner.Template.Spec.Volumes = withoutOwnClaims(v)
		return owner
	case *appsv1.ReplicaSet:
		return o.ownerOfReplicas(kind, v, &v.Spec.Template)
	case *batchv1.Job:
		return ownerFromJob(v)
	case *corev1.Pod:
		if pods.OwnerOf(v) == "" {
			return newOwner(kind, v)
		}
	case *relatedObject:
		if kind == rolloutKind.kind {
			return ownerFromRollout(v)
		}
		switch relatedKindOf(v.APIVersion, kind).topic {
		case OfOperators:
			owner := ownerFromOperator(v)
			owner.isBudgetOff = isBudgetOff(v)
			if kind == clusterKind.kind {
				owner.Primary = draftPrimary(v, owner)
			}
			return owner
		case OfOtherPods:
			owner, _ := ownerOfOtherPods(v) // checkTemplate has noted the mistake
			return owner
		}
	}
	return nil
}

// MayCloseBudget reports whether the object is of CloudNativePG or of Zalando's operator, which add a budget that wants the primary.
func (o *Owner) MayCloseBudget() bool {
	return !o.IsUnknown && !o.isBudgetOff && (o.Kind == "Cluster" || o.Kind == "postgresql")
}

// withoutOwnClaims leaves out the volumes that Kubernetes replaces with a claim for each pod.
func withoutOwnClaims(set *appsv1.StatefulSet) []corev1.Volume {
	isReplaced := func(v corev1.Volume) bool {
		return slices.ContainsFunc(set.Spec.VolumeClaimTemplates, func(c corev1.PersistentVolumeClaim) bool { return c.Name == v.Name })
	}
	return slices.DeleteFunc(slices.Clone(set.Spec.Template.Spec.Volumes), isReplaced)
}

// ownerOfReplicas lets the controller's own code say whether the workload may run twice.
func (o Objects) ownerOfReplicas(kind string, object client.Object, template *corev1.PodTemplateSpec) *Owner {
	o.keep(kind, object)
	name := pods.Workload{Kind: kind, Namespace: object.GetNamespace(), Name: object.GetName()}
	observer := cluster.Observer{Live: objectReader{kept: o.kept}}
	owner := newOwner(kind, object).withTemplate(template)
	owner.State, _ = observer.ReadWorkload(context.Background(), view.WorkloadNamed{Count: workload.Count{Workload: name}}) // from memory
	owner.HasScale = true
	owner.IsHook = object.GetUID() == "" && isNeverInstalled(object)
	owner.IsDeletedSoon = owner.IsHook
	owner.Replicas = cmp.Or(owner.State, &workload.State{Replicas: 1}).Replicas // it is nil for a name that no object can have
	return owner
}

func ownerFromJob(job *batchv1.Job) *Owner {
	owner := newOwner("Job", job).withTemplate(&job.Spec.Template)
	owner.IsHook = isOnlyForAHook(job)
	owner.IsDeletedSoon = owner.IsHook || job.Spec.TTLSecondsAfterFinished != nil
	owner.HasStarted = job.Status.StartTime != nil
	owner.LastRun = timeBetween(job.Status.StartTime, job.Status.CompletionTime)
	owner.addLimitsOf(&job.Spec)
	return owner
}

// timeBetween returns 0 unless both times are set, and in this order.
func timeBetween(start, end *metav1.Time) time.Duration {
	if start == nil || end == nil {
		return 0
	}
	return max(0, end.Sub(start.Time))
}

// addLimitsOf says how many pods a job runs at once, and for how long.
func (o *Owner) addLimitsOf(job *batchv1.JobSpec) {
	o.Parallelism = parallelismOf(job)
	if ofJob := job.ActiveDeadlineSeconds; ofJob != nil {
		ofPod := ptr.Deref(o.Template.Spec.ActiveDeadlineSeconds, *ofJob)
		o.Template.Spec.ActiveDeadlineSeconds = new(min(*ofJob, ofPod))
	}
}

func parallelismOf(job *batchv1.JobSpec) int {
	parallelism := ptr.Deref(job.Parallelism, 1)
	return int(min(parallelism, ptr.Deref(job.Completions, parallelism)))
}

func checkTemplate(_ *Related, o *relatedObject) error {
	_, err := ownerOfOtherPods(o)
	return err
}

// podTemplates are the fields in which the spec of a related object describes pods.
type podTemplates struct {
	Template    *corev1.PodTemplateSpec
	JobTemplate batchv1.JobTemplateSpec
}

// ownerOfOtherPods takes a DaemonSet or a CronJob.
func ownerOfOtherPods(o *relatedObject) (*Owner, error) {
	var spec struct {
		podTemplates
		ConcurrencyPolicy batchv1.ConcurrencyPolicy
	}
	err := json.Unmarshal(o.Spec, &spec)
	owner := newOwner(o.Kind, o).withTemplate(cmp.Or(spec.Template, &spec.JobTemplate.Spec.Template))
	owner.addLimitsOf(&spec.JobTemplate.Spec)
	owner.LastRun = timeBetween(o.Status.LastScheduleTime, o.Status.LastSuccessfulTime)
	owner.MayOverlap = o.Kind == "CronJob" && cmp.Or(spec.ConcurrencyPolicy, batchv1.AllowConcurrent) == batchv1.AllowConcurrent
	return owner, err
}

// withTemplate drafts the pod that the owner would create.
func (o *Owner) withTemplate(template *corev1.PodTemplateSpec) *Owner {
	pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
	pod.Namespace, pod.Name = o.Namespace, o.Name
	pod.OwnerReferences = []metav1.OwnerReference{{Kind: strings.TrimPrefix(o.Kind, "Cron"), Name: o.Name, Controller: new(true)}}
	pod.Spec.Containers = withDefaultRequests(pod.Spec.Containers)
	pod.Spec.InitContainers = withDefaultRequests(pod.Spec.InitContainers)
	o.Template = pod
	o.Acceptance = cmp.Or(o.Acceptance, AcceptanceOf(pod))
	return o
}

// withDefaultRequests does what the API server does for a pod, but not for a template: a limit without a request is the request, too.
func withDefaultRequests(all []corev1.Container) []corev1.Container {
	all = slices.Clone(all)
	for i := range all {
		if r := &all[i].Resources; len(r.Limits) > 0 {
			requests := maps.Clone(r.Limits)
			maps.Copy(requests, r.Requests)
			if len(requests) > len(r.Requests) { // or keep the list, which others may share
				r.Requests = requests
			}
		}
	}
	return all
}
