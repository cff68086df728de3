package twins

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/test/lab"
)

const (
	podStart = 5 * time.Second

	// patience is how long a run goes on after the last old node has gone. It is enough for an attempt that fails and a second one.
	patience = 130 * time.Second

	// restTime is how long no NodeClaim comes or goes if Karpenter is at rest. It looks every 10 seconds, and waits 15 before it acts.
	restTime = 45 * time.Second
)

func init() { log.SetLogger(logr.Discard()) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run is a lab with the controller and one twin of some clusters.
type run struct {
	t       testing.TB
	ctx     context.Context
	client  client.Client
	catalog []instanceType
	pools   []pool
	later   []event
	*observer
}

// replace lets one method replace the nodes of each cluster, in a new lab. The methods must not share one: when Karpenter replaces a drifted
// node, it also launches nodes for the pending pods of all other pools, and so a second node for a placeholder.
func replace(t testing.TB, catalog []instanceType, clusters []cluster, by method) (results []result) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	typesFile := filepath.Join(t.TempDir(), "types.json")
	text, err := catalogFile(catalog)
	must(t, errors.Join(err, os.WriteFile(typesFile, text, 0o600)))
	l, err := lab.Start(ctx, lab.Options{PodReadyDelay: podStart, Env: []string{"GOGC=300"}, KarpenterEnv: map[string]string{"INSTANCE_TYPES_FILE_PATH": typesFile}})
	must(t, err)
	defer func() { must(t, l.Close()) }()
	config, err := l.AdminConfig()
	must(t, err)
	c, err := client.NewWithWatch(config, client.Options{})
	must(t, err)
	history, err := lab.RecordHistory(ctx, c)
	must(t, err)
	platform, err := os.ReadFile("testdata/platform.yaml")
	must(t, errors.Join(err, l.InstallController(ctx), l.AllowEvictions(ctx), l.Apply(ctx, platform)))
	controller, err := l.StartController(ctx, "", "--max-rotations", "0", "--leader-elect=false")
	must(t, err)
	defer controller.Kill()
	defer keepLogs(t, l, pool{clusters[0], by}.name())

	r := &run{t: t, ctx: ctx, client: c, catalog: catalog, observer: newObserver(history)}
	for _, one := range clusters {
		r.pools = append(r.pools, pool{one, by})
	}
	r.populate()
	r.change()
	r.awaitEnd()
	must(t, errors.Join(l.CheckProcesses(), history.Gap()))
	if end := controller.ExitState(); end != "" {
		t.Fatalf("the controller ended with %s: %s", end, controller.LogTail())
	}
	for _, p := range r.pools {
		results = append(results, r.resultOf(catalog, p))
	}
	return results
}

func keepLogs(t testing.TB, l *lab.Lab, prefix string) {
	if *logs == "" {
		return
	}
	must(t, os.MkdirAll(*logs, 0o755))
	for _, path := range append(l.ControllerLogs(), l.ComponentLog(lab.Karpenter)) {
		text, err := os.ReadFile(path)
		must(t, errors.Join(err, os.WriteFile(filepath.Join(*logs, prefix+"-"+filepath.Base(path)), text, 0o644)))
	}
}

func (r *run) create(objects ...client.Object) {
	for _, o := range objects {
		if err := r.client.Create(r.ctx, o); err != nil {
			r.t.Fatalf("create %T %s: %v", o, o.GetName(), err)
		}
		if _, isPod := o.(*corev1.Pod); isPod { // they would show that the pod was created with its node, and no pace moves such a pod
			must(r.t, r.client.Patch(r.ctx, o, client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"managedFields": [{}]}}`))))
		}
	}
}

// await returns when a condition holds for every pool.
func (r *run) await(what string, holds func(pool) bool) {
	for end := time.Now().Add(5 * time.Minute); ; time.Sleep(500 * time.Millisecond) {
		r.update()
		i := slices.IndexFunc(r.pools, func(p pool) bool { return !holds(p) })
		if i < 0 {
			return
		}
		if time.Now().After(end) {
			r.t.Fatalf("%s has not got %s:\n%s", r.pools[i].name(), what, r.pools[i].cluster)
		}
	}
}

func (r *run) populate() {
	for _, p := range r.pools {
		np := &karpv1.NodePool{ObjectMeta: metav1.ObjectMeta{Name: p.name(), Labels: map[string]string{"method": string(p.method), "paced": strconv.FormatBool(p.Paced)}}, Spec: p.poolSpec(r.catalog, p.Before, "v1")}
		r.create(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: p.name()}}, np)
		for at := range p.Nodes {
			r.create(p.claim(np, at))
		}
		for i, milli := range p.Before.DaemonSets {
			r.create(p.daemonSet(i, milli))
		}
	}
	r.await("its nodes", func(p pool) bool { return len(r.nodeNames(p)) == len(p.Nodes) })
	for _, p := range r.pools {
		for _, w := range p.Workloads {
			r.create(p.objectsOf(w, r.nodeNames(p))...)
		}
	}
	r.await("its pods", r.isComplete)
}

func (r *run) change() {
	r.forgetLosses()
	for _, p := range r.pools {
		for i := len(p.Before.DaemonSets); i < len(p.After.DaemonSets); i++ {
			r.create(p.daemonSet(i, p.After.DaemonSets[i]))
		}
		r.scheduleWeather(p)
		var np karpv1.NodePool
		must(r.t, r.client.Get(r.ctx, client.ObjectKey{Name: p.name()}, &np))
		before := np.DeepCopy()
		np.Spec = p.poolSpec(r.catalog, p.After, "v2")
		if np.Spec.Limits = before.Spec.Limits; p.Consolidates {
			np.Spec.Disruption.ConsolidationPolicy, np.Spec.Disruption.ConsolidateAfter = karpv1.ConsolidationPolicyWhenEmptyOrUnderutilized, karpv1.MustParseNillableDuration("0s")
		}
		must(r.t, r.client.Patch(r.ctx, &np, client.MergeFrom(before)))
	}
}

// awaitEnd returns when all old nodes are gone, all pods are back and consolidation is at rest, or when nothing moves any more.
func (r *run) awaitEnd() {
	consolidates := slices.ContainsFunc(r.pools, func(p pool) bool { return p.Consolidates })
	for before, since := 0, time.Now(); ; time.Sleep(time.Second) {
		r.playDueEvents()
		r.update()
		left, incomplete := 0, len(r.later)
		for _, p := range r.pools {
			if left += len(r.oldClaims(p)); !r.isComplete(p) {
				incomplete++
			}
		}
		if left != before {
			before, since = left, time.Now()
		}
		isDone := left+incomplete == 0 || time.Since(since) > patience
		isAtRest := !consolidates || time.Since(r.lastClaimChange) > restTime
		if isDone && isAtRest {
			return
		}
		if time.Since(since) > longestUnrest {
			r.t.Errorf("Karpenter has not come to rest in the lab of %s", r.pools[0].name())
			return
		}
	}
}

const longestUnrest = 15 * time.Minute
