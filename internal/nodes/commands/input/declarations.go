package input

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// Declarations are what the owners of workloads have asked for. Only the verdict about workloads needs them.
type Declarations struct {
	Owners  []*Owner
	Quotas  []corev1.ResourceQuota
	Volumes func() (pods.Volumes, error) // reads them when it is first called

	// The kinds that the user may not list or get.
	Unlisted, Unread []string
}

// ReadDeclarations needs all pods.
func (o Objects) ReadDeclarations(ctx context.Context) (Declarations, error) {
	r := ownerReader{objects: o, isAsked: map[pods.Workload]bool{}}
	r.Owners = o.owners
	r.Volumes = sync.OnceValues(func() (pods.Volumes, error) { return o.readVolumes(ctx) })
	err := cluster.EachPage(ctx, o.Live, func(page *corev1.ResourceQuotaList) {
		for _, q := range page.Items {
			o.keep("ResourceQuota", &q)
			r.Quotas = append(r.Quotas, q)
		}
	})
	if err != nil && !apierrors.IsForbidden(err) {
		return Declarations{}, fmt.Errorf("list ResourceQuotas: %w", err)
	}
	if o.FromFiles {
		return r.Declarations, nil
	}
	if err := r.list(ctx); err != nil {
		return Declarations{}, err
	}
	err = r.getOthers(ctx)
	followWorkloadRefs(r.Owners)
	r.Owners = append(r.Owners, o.activeJobs...)
	slices.Sort(r.Unread)
	r.Unread = slices.Compact(r.Unread)
	return r.Declarations, err
}

// ownerReader lists the owners of a cluster where it may, and gets the others by the names that their pods have.
type ownerReader struct {
	objects Objects
	isAsked map[pods.Workload]bool

	mutex sync.Mutex
	Declarations
}

func (r *ownerReader) list(ctx context.Context) error {
	sizes := sharedResources{}
	ofDeployments := cluster.EachPage(ctx, r.objects.Live, func(page *appsv1.DeploymentList) {
		for _, d := range page.Items {
			dropEnvironment(d.Spec.Template.Spec.Containers)
			sizes.share(d.Spec.Template.Spec.Containers)
			r.addBuiltIn("Deployment", &d)
		}
	}, client.Limit(500))
	ofStatefulSets := cluster.EachPage(ctx, r.objects.Live, func(page *appsv1.StatefulSetList) {
		for _, s := range page.Items {
			r.addBuiltIn("StatefulSet", &s)
		}
	}, client.Limit(500))
	return cmp.Or(
		r.noteUnlisted("Deployment", ofDeployments), r.noteUnlisted("StatefulSet", ofStatefulSets),
		r.noteUnlisted(rolloutKind.kind, r.listRollouts(ctx)), r.noteUnlisted(cronJobKind.kind, r.listCronJobs(ctx)),
	)
}

// listCronJobs lets the plan know their pods between two runs.
func (r *ownerReader) listCronJobs(ctx context.Context) error {
	return r.objects.eachRelated(ctx, cronJobKind, func(o *relatedObject) {
		r.objects.keep(o.Kind, o)
		r.add(r.objects.ownerFrom(o.Kind, o))
	})
}

// dropEnvironment saves memory. It is only for Deployments: a dry run sends the whole template of a ReplicaSet or a StatefulSet.
func dropEnvironment(containers []corev1.Container) {
	for i := range containers {
		containers[i].Env = nil
	}
}

func (r *ownerReader) noteUnlisted(kind string, err error) error {
	switch {
	case apierrors.IsForbidden(err):
		r.Unlisted = append(r.Unlisted, kind)
	case meta.IsNoMatchError(err), apierrors.IsNotFound(err):
	case err != nil:
		return fmt.Errorf("list %ss: %w", kind, err)
	}
	return nil
}

func (r *ownerReader) addBuiltIn(kind string, object client.Object) {
	delete(object.GetAnnotations(), corev1.LastAppliedConfigAnnotation)
	owner := r.objects.ownerFrom(kind, object)
	object.SetManagedFields(nil)
	r.add(owner)
}

func (r *ownerReader) add(owner *Owner) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.Owners = append(r.Owners, owner)
}

// getOthers follows the references of pods upwards, one level in each round.
func (r *ownerReader) getOthers(ctx context.Context) error {
	var requests errgroup.Group
	requests.SetLimit(10)
	ask := func(apiVersion string, name pods.Workload) {
		if !r.isAsked[name] {
			r.isAsked[name] = true
			requests.Go(func() error { return r.get(ctx, apiVersion, name) })
		}
	}
	for i := range r.objects.Pods {
		pod := &r.objects.Pods[i]
		name, isOwned := pods.WorkloadOf(pod)
		if pods.IsHandedOver(pod) {
			name = pods.ParentOf(pod)
		}
		if isOwned && !pods.CanEnd(pod) {
			ask(metav1.GetControllerOfNoCopy(pod).APIVersion, name)
		}
	}
	// The target of an autoscaler may be scaled to 0, and then no pod leads to it.
	for target, scaler := range r.objects.Related.Autoscalers {
		ask(cmp.Or(scaler.TargetVersion, "apps/v1"), target)
	}
	for followed := 0; ; {
		err := requests.Wait()
		found := r.Owners[followed:]
		if err != nil || len(found) == 0 {
			return err
		}
		followed += len(found)
		for _, owner := range found {
			if c := owner.Controller; c != nil {
				ask(c.APIVersion, pods.Workload{Kind: c.Kind, Namespace: owner.Namespace, Name: c.Name})
			}
		}
	}
}

func (r *ownerReader) get(ctx context.Context, apiVersion string, name pods.Workload) error {
	var object client.Object
	isUnlisted := slices.Contains(r.Unlisted, name.Kind)
	switch {
	case strings.Contains(groupOf(apiVersion), "."), name.Kind == "ReplicationController":
		r.getCustom(ctx, apiVersion, name)
		return nil
	case name.Kind == "Deployment" && isUnlisted:
		object = &appsv1.Deployment{}
	case name.Kind == "StatefulSet" && isUnlisted:
		object = &appsv1.StatefulSet{}
	case name.Kind == "ReplicaSet":
		object = &appsv1.ReplicaSet{}
	default:
		return nil
	}
	found, err := cluster.GetObject(ctx, r.objects.Live, client.ObjectKey{Namespace: name.Namespace, Name: name.Name}, object)
	if apierrors.IsForbidden(err) {
		r.noteUnread(name.Kind)
		return nil
	}
	if found {
		object.SetNamespace(name.Namespace)
		object.SetName(name.Name)
		r.addBuiltIn(name.Kind, object)
	}
	return err
}

// getCustom never fails, because the pods of an operator can be judged without its object.
func (r *ownerReader) getCustom(ctx context.Context, apiVersion string, name pods.Workload) {
	var object unstructured.Unstructured
	object.SetAPIVersion(apiVersion)
	object.SetKind(name.Kind)
	exists, err := cluster.GetObject(ctx, r.objects.Live, client.ObjectKey{Namespace: name.Namespace, Name: name.Name}, &object)
	if !exists && err == nil {
		return
	}
	owner := newOwner(name.Kind, &object)
	observer := cluster.Observer{Live: r.objects.Live}
	scale := observer.ReadScale(ctx, apiVersion, name)
	owner.Replicas, owner.HasScale = scale.Replicas, scale.IsKnown
	if exists && name.Kind == rolloutKind.kind && groupOf(apiVersion) == groupOf(rolloutKind.apiVersion) {
		// What was decoded from JSON can be encoded again.
		rollout, _ := relatedFrom(rolloutKind, &object)
		owner = ownerFromRollout(rollout)
	}
	owner.Workload = name
	owner.IsUnread = apierrors.IsForbidden(err)
	if owner.IsUnread {
		r.noteUnread(name.Kind)
	}
	r.add(owner)
}

func (r *ownerReader) noteUnread(kind string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.Unread = append(r.Unread, kind)
}
