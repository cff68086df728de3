package simulation

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller/looptest"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
)

// weekClient adds StatefulSets, admission and Karpenter's Events to the client of a judged cluster.
type weekClient struct {
	judgedClient
	w *week
}

func (w *week) weekClient() weekClient { return weekClient{w.client(), w} }

// RESTMapper knows no kind, so nothing in a week rewrites evictions.
func (weekClient) RESTMapper() meta.RESTMapper { return meta.NewDefaultRESTMapper(nil) }

const ticketLease = "tasuki-turns"

const weekRefusal = `admission webhook "rules.example.com" denied the request`

var errNoRightOnPods = apierrors.NewForbidden(corev1.Resource("pods"), "", errors.New(`user "tasuki-controller" cannot create resource "pods"`))

func (c weekClient) Patch(ctx context.Context, o client.Object, patch client.Patch, opts ...client.PatchOption) error {
	if o.GetNamespace() == metav1.NamespaceDefault && c.w.faults[lostRight] {
		return errNoRightOnPods
	}
	return c.judgedClient.Patch(ctx, o, patch, opts...)
}

func (c weekClient) Create(ctx context.Context, o client.Object, opts ...client.CreateOption) error {
	if _, isLease := o.(*coordinationv1.Lease); isLease { // that of the tickets has no version here, so each write creates it
		c.w.tickets = o.GetAnnotations()
		return nil
	}
	if review, isReview := o.(*authorizationv1.SubjectAccessReview); isReview {
		review.Status.Allowed = !c.w.faults[lostRight] && !c.w.history.has(withoutMovePods)
		return nil
	}
	if p, isPod := o.(*corev1.Pod); isPod && p.Labels["app"] != "" {
		if c.w.faults[lostRight] {
			return errNoRightOnPods
		}
		if app := c.w.workloadOf(p); app.isRefused || app.isDryRunRefused {
			return apierrors.NewBadRequest(weekRefusal)
		}
	}
	return c.judgedClient.Create(ctx, o, opts...)
}

func (c weekClient) SubResource(name string) client.SubResourceClient {
	return evictions{evict: func(ctx context.Context, pod string, e *policyv1.Eviction) error {
		if pod == cluster.ProbePod {
			return apierrors.NewBadRequest(cluster.ProbeAnswer)
		}
		if c.w.faults[lostRight] {
			return errNoRightOnPods
		}
		p := c.api.get(simPods, pod)
		if p == nil {
			return apierrors.NewNotFound(corev1.Resource("pods"), pod)
		}
		if isDaemon(p.(*corev1.Pod)) {
			c.w.breaks(lawOfDaemons, "tasuki evicts %s", pod)
			return nil
		}
		return c.judgedClient.SubResource(name).Create(ctx, p, e)
	}}
}

func (c weekClient) Get(ctx context.Context, key client.ObjectKey, into client.Object, opts ...client.GetOption) error {
	switch o := into.(type) {
	case *appsv1.StatefulSet, *appsv1.ReplicaSet, *appsv1.Deployment:
		return c.readOwner(key, into)
	case *unstructured.Unstructured:
		if c.w.getCluster(key.Name, o) {
			return nil
		}
	case *corev1.Namespace, *storagev1.CSINode: // the first accepts no gaps, and the second limits no volumes
		return nil
	case *appsv1.DaemonSet:
		o.Name, o.Namespace, o.Spec.Template.Spec = key.Name, key.Namespace, newDaemon("").Spec
		return nil
	case *coordinationv1.Lease:
		if key.Name == ticketLease {
			o.Annotations = maps.Clone(c.w.tickets)
			return nil
		}
		if key.Name != cluster.LeaseName {
			return c.fleetClient.Get(ctx, key, into)
		}
		if !c.w.history.has(withoutMovePods) {
			cluster.SetLeaderFault(o, c.w.rights().Missing.Why())
		}
		if c.w.faults[deadController] {
			o.Spec.RenewTime = &metav1.MicroTime{Time: c.api.now.Add(-time.Hour)}
			return nil
		}
	}
	return c.judgedClient.Get(ctx, key, into, opts...)
}

func (c weekClient) readOwner(key client.ObjectKey, into client.Object) error {
	name, _, _ := strings.Cut(key.Name, "-")
	sample := looptest.Pod(name, "", "100m")
	sample.Labels = map[string]string{"app": name}
	app := c.w.workloadOf(sample)
	if app.isForgotten {
		keepAwayFromOwnPods(sample)
	}
	template := corev1.PodTemplateSpec{ObjectMeta: sample.ObjectMeta, Spec: sample.Spec}
	if app.hasLabel {
		template.Labels = map[string]string{"app": name, pods.LabelMoveInWindow: "true"}
	}
	existing := c.w.podsWhere(func(p *corev1.Pod) bool { return p.Labels["app"] == name && !hasLeftItsSet(p) })
	failsToCreate := app.isRefused && len(existing) < app.replicas
	err := c.w.getOwner(key, into)
	switch o := into.(type) {
	case *appsv1.StatefulSet:
		o.ObjectMeta = sample.ObjectMeta
		o.Spec = appsv1.StatefulSetSpec{Replicas: new(int32(app.replicas)), Selector: &metav1.LabelSelector{MatchLabels: sample.Labels}, Template: template}
		o.Spec.PodManagementPolicy = appsv1.OrderedReadyPodManagement
		if app.isParallel {
			o.Spec.PodManagementPolicy = appsv1.ParallelPodManagement
		}
		o.Status.ReadyReplicas = int32(c.w.readyOf(app))
	case *appsv1.ReplicaSet:
		o.Spec.Template = template
		if failsToCreate {
			o.Status.Conditions = []appsv1.ReplicaSetCondition{{Type: appsv1.ReplicaSetReplicaFailure, Message: weekRefusal}}
		}
	case *appsv1.Deployment:
		o.Spec.Template.Labels = template.Labels
		if app.optsOut {
			o.Annotations = map[string]string{record.AnnotationHandOver: "false"}
		}
		o.Status.Conditions = c.w.conditionsOf(app)
		if failsToCreate {
			o.Status.Conditions = append(o.Status.Conditions, appsv1.DeploymentCondition{Type: appsv1.DeploymentReplicaFailure, Message: weekRefusal})
		}
	}
	return err
}

func (w *week) conditionsOf(app *judgedWorkload) []appsv1.DeploymentCondition {
	progressing := appsv1.DeploymentCondition{Type: appsv1.DeploymentProgressing, Status: corev1.ConditionTrue, Reason: "NewReplicaSetAvailable"}
	if app.releasedRevision != app.revision {
		progressing.Reason = "ReplicaSetUpdated"
	}
	available := appsv1.DeploymentCondition{Type: appsv1.DeploymentAvailable, Status: corev1.ConditionTrue}
	w.noteAvailability(app, w.readyInSet(app))
	if !app.unavailableSince.IsZero() {
		available.Status, available.LastTransitionTime = corev1.ConditionFalse, metav1.NewTime(app.unavailableSince)
	}
	return []appsv1.DeploymentCondition{progressing, available}
}

// noteAvailability counts as a Deployment does, which can spare a quarter of its pods.
func (w *week) noteAvailability(app *judgedWorkload, ready int) {
	if ready >= app.replicas-app.replicas/4 {
		app.unavailableSince = time.Time{}
	} else if app.unavailableSince.IsZero() {
		app.unavailableSince = w.api.now
	}
}

func (c weekClient) List(ctx context.Context, into client.ObjectList, opts ...client.ListOption) error {
	defer c.w.addDisks(into, (&client.ListOptions{}).ApplyOptions(opts))
	if quotas, isQuotas := into.(*corev1.ResourceQuotaList); isQuotas && c.w.history.quota > 0 {
		quotas.Items = c.w.quotas()
		return nil
	}
	if volumes, isVolumes := into.(*corev1.PersistentVolumeList); isVolumes {
		volumes.Items = append(c.w.localVolumes(), c.w.sharedVolumes()...)
		return nil
	}
	if c.w.history.has(withOverrides) && c.listOwners(into) {
		return nil
	}
	err := c.judgedClient.List(ctx, into, opts...)
	asked := (&client.ListOptions{}).ApplyOptions(opts)
	switch all := into.(type) {
	case *policyv1.PodDisruptionBudgetList:
		all.Items = c.w.withDatabases(all.Items)
	case *corev1.EventList:
		all.Items = slices.Concat(c.w.refusalsOfKarpenter(), c.w.notices, c.w.nominations())
	case *corev1.PodList:
		if asked.LabelSelector != nil && asked.LabelSelector.String() == pods.LabelPlaceholder+"=true" {
			for _, p := range c.w.podsWhere(c.w.isWatched) {
				watched := *p // it comes with the placeholders, of which a reader keeps those that select its pool
				watched.Spec.NodeSelector = map[string]string{karpv1.NodePoolLabelKey: poolFor(p)}
				all.Items = append(all.Items, watched)
			}
		}
	}
	return err
}

func (w *week) refusalsOfKarpenter() (events []corev1.Event) {
	message := `Failed to schedule pod, all available instance types exceed limits for nodepool (NodePool=shop)`
	if w.faults[refusedLaunches] {
		message = "Failed to schedule pod, no instance type has the required offering"
	}
	for _, p := range w.allOn("") {
		if w.mayLaunch(poolFor(p)) || len(w.claimsIn(poolFor(p), isBooting)) > 0 {
			continue
		}
		events = append(events, corev1.Event{
			InvolvedObject: corev1.ObjectReference{UID: p.UID}, Source: corev1.EventSource{Component: "karpenter"}, Reason: "FailedScheduling", Message: message, LastTimestamp: p.CreationTimestamp,
		})
	}
	return events
}
