package controller

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"reflect"
	"slices"
	"time"

	"github.com/go-logr/logr"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	batchv1 "k8s.io/api/batch/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	policyv1 "k8s.io/api/policy/v1"
	resourcev1 "k8s.io/api/resource/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/healthz"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"
	karpapis "sigs.k8s.io/karpenter/pkg/apis"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

const controllerName = "tasuki-controller"

// Options are the settings of the command line.
type Options struct {
	Namespace                string // of the placeholders and the lease
	PlaceholderImage         string
	PlaceholderPriorityClass string
	PlaceholderOwnImage      bool // the image of the controller's pod replaces PlaceholderImage
	PlaceholderLabels        map[string]string
	PlaceholderAnnotations   map[string]string
	MetricsAddress           string // "0" serves no metrics
	ProbeAddress             string // "0" serves no probes
	LeaderElect              bool
	MaxRotations             int // in all NodePools at the same time; 0 means no limit

	// HandOverNamespaces are those in which the controller may hand over single replicas.
	HandOverNamespaces []string

	GentleDrains   bool // it also hands them over in the drains of other programs
	WebhookAddress string
}

// Scheme returns the kinds that the controller and the commands read and write.
func Scheme() *runtime.Scheme {
	s := runtime.NewScheme()
	karpenter := schema.GroupVersion{Group: karpapis.Group, Version: "v1"}
	metav1.AddToGroupVersion(s, karpenter)
	s.AddKnownTypes(karpenter, &karpv1.NodePool{}, &karpv1.NodePoolList{}, &karpv1.NodeClaim{}, &karpv1.NodeClaimList{})
	kinds := runtime.NewSchemeBuilder(
		appsv1.AddToScheme, corev1.AddToScheme, eventsv1.AddToScheme, v1alpha1.AddToScheme, policyv1.AddToScheme, authenticationv1.AddToScheme, authorizationv1.AddToScheme,
		coordinationv1.AddToScheme, storagev1.AddToScheme, resourcev1.AddToScheme, batchv1.AddToScheme, registrationv1.AddToScheme,
	)
	utilruntime.Must(kinds.AddToScheme(s)) // fails if two kinds have the same name: a mistake in the build
	return s
}

// Run runs the controller until ctx ends. It then finishes the writes that have begun and releases the lease.
func Run(ctx context.Context, config *rest.Config, o Options) error {
	scheme := Scheme()
	direct, err := client.NewWithWatch(config, client.Options{Scheme: scheme})
	if err != nil {
		return fmt.Errorf("set up the client: %w", err)
	}
	quiet := rest.CopyConfig(config)
	quiet.WarningHandler = rest.NoWarnings{} // they are about the pods of others, and would come with each dry run
	forDryRuns, err := client.New(quiet, client.Options{Scheme: scheme, Mapper: direct.RESTMapper()})
	if err != nil {
		return fmt.Errorf("set up the client: %w", err)
	}
	r := &PoolReconciler{
		Observer: cluster.Observer{Live: direct, Namespace: o.Namespace, MaxRotations: o.MaxRotations, HandOverNamespaces: o.HandOverNamespaces, DryRuns: &cluster.DryRuns{Client: forDryRuns}},
		Client:   direct, Now: time.Now,
		PlaceholderImage: o.PlaceholderImage, PlaceholderPriorityClass: o.PlaceholderPriorityClass,
		PlaceholderLabels: o.PlaceholderLabels, PlaceholderAnnotations: o.PlaceholderAnnotations,
	}
	host, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("name this replica: %w", err)
	}
	if err := r.inheritFromOwnPod(ctx, host, o.PlaceholderOwnImage); err != nil {
		return err
	}
	movesPods := slices.Contains(o.HandOverNamespaces, rotation.AllNamespaces)
	if err := r.checkCluster(ctx); err != nil {
		return err
	}
	evictions := &evictionRight{client: direct}
	r.MayEvict = evictions.isGranted
	r.MayEvict() // for the status of the policies
	lease, err := newLeaderLease(config, o.Namespace, host)
	if err != nil {
		return fmt.Errorf("set up leader election: %w", err)
	}
	mgr, err := ctrl.NewManager(config, ctrl.Options{
		Scheme:                        scheme,
		Cache:                         cacheOptions(o.Namespace),
		Metrics:                       metricsserver.Options{BindAddress: o.MetricsAddress},
		HealthProbeBindAddress:        o.ProbeAddress,
		LeaderElection:                o.LeaderElect,
		LeaderElectionReleaseOnCancel: true,
		LeaseDuration:                 new(leaseDuration),

		LeaderElectionResourceLockInterface: lease,
	})
	if err != nil {
		return fmt.Errorf("set up the controller: %w", err)
	}
	r.WindowPods = cluster.NewWindowPods(direct)
	firstSweep := make(chan struct{})
	r.Client, r.Cache, r.firstSweep = mgr.GetClient(), mgr.GetClient(), firstSweep
	r.announcer = newAnnouncer(eventWriter{mgr.GetClient(), host}, newMetrics(ctrlmetrics.Registry))
	r.announcer.history = newHistoryWriter(direct, o.Namespace)
	r.announcer.history.readWorkload = r.ReadWithPods
	defer r.announcer.history.flush(ctx) // the last steps
	if o.LeaderElect {
		r.checkLease = lease.check
	}
	replicas, _ := cluster.ChartPods(ctx, direct) // after an error the commands do not go by the pods
	settings := &v1alpha1.ControllerSettings{Namespace: r.Namespace, RestartNamespaces: r.HandOverNamespaces, LeaderElect: o.LeaderElect}
	settings.FromChart = slices.ContainsFunc(replicas, func(p corev1.Pod) bool { return p.Name == host })
	status := &statusReconciler{
		Client: mgr.GetClient(), Now: time.Now, MaxRotations: o.MaxRotations, Settings: settings, whyPoolFails: r.whyPoolFails, evictions: evictions,
		placeholders: newPlaceholderChecks(r),
		definition:   &selfCheck{ask: func(ctx context.Context) (string, error) { return WhyDefinitionIsOld(ctx, config) }},
	}
	status.fitness = &fitness{
		pools: r, evictions: evictions, lease: lease, refreshStatus: status.placeholders.refreshStatus,
		rights: &selfCheck{ask: r.whyRightsAreMissing, every: rightsInterval, asked: time.Now()},
	}
	if o.GentleDrains {
		status.webhook, err = r.setUpGentleDrains(mgr, direct, o.WebhookAddress, host)
	}
	if err != nil {
		return fmt.Errorf("set up the webhook: %w", err)
	}
	status.definition.result(ctx) // for the log, also without a policy
	err = cmp.Or(
		r.setup(mgr),
		status.setup(mgr),
		mgr.Add(status.placeholders),
		mgr.Add(status.fitness),
		mgr.Add(&sweeper{r, firstSweep}),
		mgr.Add(r.announcer.history),
		mgr.Add(manager.RunnableFunc(r.keepHistoryComplete)),
		mgr.Add(manager.RunnableFunc(r.keepPodsOwned)),
		mgr.Add(&expiryWatcher{PoolReconciler: r, informers: mgr.GetCache()}),
		mgr.Add(&gapWatcher{PoolReconciler: r, server: direct, informers: mgr.GetCache()}),
		mgr.AddHealthzCheck("ping", healthz.Ping),
		fillCaches(ctx, mgr),
	)
	if err == nil && movesPods && !slices.Contains(r.HandOverNamespaces, rotation.AllNamespaces) {
		err = mgr.Add(manager.RunnableFunc(r.awaitLateRight))
	}
	if err != nil {
		return fmt.Errorf("set up the controller: %w", err)
	}
	return mgr.Start(ctx)
}

// cacheOptions returns what the watch caches hold. Of the pods these are only our own. The pods of a node are
// read from the API server when a decision depends on them.
func cacheOptions(namespace string) cache.Options {
	placeholders, _ := labels.Parse(pods.LabelPlaceholder) // with any value; the key is valid
	return cache.Options{
		DefaultTransform: dropUnreadFields,
		ByObject: map[client.Object]cache.ByObject{
			&corev1.Pod{}: {Namespaces: map[string]cache.Config{namespace: {LabelSelector: placeholders}}},
		},
	}
}

// dropUnreadFields removes the largest fields that no decision reads before an object enters the cache.
func dropUnreadFields(o any) (any, error) {
	if object, ok := o.(client.Object); ok {
		cluster.Trim(object)
	}
	return o, nil
}

// fillCaches makes a standby fill its caches before it leads, and report ready only when they are filled.
func fillCaches(ctx context.Context, mgr ctrl.Manager) error {
	for _, kind := range []client.Object{&karpv1.NodePool{}, &karpv1.NodeClaim{}, &corev1.Node{}, &corev1.Pod{}, &v1alpha1.RotationPolicy{}} {
		if _, err := mgr.GetCache().GetInformer(ctx, kind, cache.BlockUntilSynced(false)); err != nil {
			return err
		}
	}
	return mgr.AddReadyzCheck("caches", func(req *http.Request) error {
		ctx, cancel := context.WithTimeout(req.Context(), time.Second)
		defer cancel()
		if !mgr.GetCache().WaitForCacheSync(ctx) {
			return fmt.Errorf("the watch caches are not filled yet")
		}
		return nil
	})
}

// setup starts a pass over a NodePool when something that its snapshot holds has changed.
func (r *PoolReconciler) setup(mgr ctrl.Manager) error {
	everyPool := func(ctx context.Context, _ client.Object) []reconcile.Request {
		return requestsForAll(ctx, r.Client, &karpv1.NodePoolList{})
	}
	return ctrl.NewControllerManagedBy(mgr).
		Named("rotation").
		For(&karpv1.NodePool{}, builder.WithPredicates(poolChanges)).
		Watches(&karpv1.NodeClaim{}, handler.EnqueueRequestsFromMapFunc(requestPoolOfLabel), builder.WithPredicates(claimChanges)).
		Watches(&corev1.Node{}, handler.EnqueueRequestsFromMapFunc(requestPoolOfLabel), builder.WithPredicates(nodeChanges)).
		Watches(&corev1.Pod{}, handler.EnqueueRequestsFromMapFunc(requestPoolOfPlaceholder)).
		WatchesRawSource(source.Func(r.watchWindowPods)).
		// When a rotation ends, another NodePool may begin.
		Watches(&karpv1.NodePool{}, handler.EnqueueRequestsFromMapFunc(everyPool), builder.WithPredicates(anchorChanges)).
		// A policy can change which policy governs any NodePool.
		Watches(&v1alpha1.RotationPolicy{}, handler.EnqueueRequestsFromMapFunc(everyPool), builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		WithOptions(poolControllerOptions(mgr.GetLogger())).
		Complete(r)
}

func poolControllerOptions(log logr.Logger) controller.Options {
	return controller.Options{
		MaxConcurrentReconciles: 32, // they mostly wait for the API server
		// A failing pass is repeated at least every activeInterval, so that a readyTimeout is not missed by much.
		RateLimiter: workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](nextPassDelay, activeInterval),
		LogConstructor: func(req *reconcile.Request) logr.Logger {
			if req == nil {
				return log
			}
			return log.WithValues("nodepool", req.Name)
		},
	}
}

// These predicates ignore updates that change nothing that a snapshot holds.
var (
	poolChanges = changesIn(func(p *karpv1.NodePool) any {
		v := cluster.NodePoolFrom(p)
		v.Version = ""
		return []any{v, p.Labels}
	})
	anchorChanges = changesIn(func(p *karpv1.NodePool) any {
		seen, _ := rotation.RotationIn(cluster.NodePoolFrom(p), "")
		return []any{seen, len(record.ActiveClaims(p.Annotations))}
	})
	claimChanges = changesIn(func(c *karpv1.NodeClaim) any {
		v := cluster.NodeClaimFrom(c)
		v.Version = ""
		return v
	})
	nodeChanges = changesIn(func(n *corev1.Node) any {
		v := cluster.NodeFrom(n)
		v.Version = ""
		return v
	})
)

// changesIn ignores updates that leave what read returns as it was.
func changesIn[T client.Object](read func(T) any) predicate.Predicate {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		before, ok1 := e.ObjectOld.(T)
		after, ok2 := e.ObjectNew.(T)
		return !ok1 || !ok2 || !reflect.DeepEqual(read(before), read(after))
	}}
}

func requestPoolOfLabel(_ context.Context, o client.Object) []reconcile.Request {
	return requestFor(o.GetLabels()[karpv1.NodePoolLabelKey])
}

func requestPoolOfPlaceholder(_ context.Context, o client.Object) []reconcile.Request {
	if p, ok := o.(*corev1.Pod); ok {
		return requestFor(p.Spec.NodeSelector[karpv1.NodePoolLabelKey])
	}
	return nil
}

func requestFor(name string) []reconcile.Request {
	if name == "" {
		return nil
	}
	return []reconcile.Request{{NamespacedName: types.NamespacedName{Name: name}}}
}

// requestsForAll returns a request for each object of the kind of the list.
func requestsForAll(ctx context.Context, from client.Reader, list client.ObjectList) []reconcile.Request {
	if err := from.List(ctx, list); err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "cannot list the objects that a change concerns; they follow at their next pass")
		return nil
	}
	var out []reconcile.Request
	_ = meta.EachListItem(list, func(o runtime.Object) error {
		out = append(out, requestFor(o.(client.Object).GetName())...)
		return nil
	})
	return out
}
