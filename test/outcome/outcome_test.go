// Package outcome compares what workloads suffer when their nodes are replaced by tasuki, by Karpenter's drift and by expiry.
package outcome

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"text/template"
	"time"

	"github.com/go-logr/logr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/test/lab"
)

var (
	only     = flag.String("outcome.kinds", "", "regular expression that selects kinds of workload")
	podStart = flag.Duration("outcome.start", 8*time.Second, "how long a pod takes to become Ready")
	span     = flag.Duration("outcome.for", 200*time.Second, "how long each pool is observed after its change")
	logs     = flag.String("outcome.logs", "", "folder in which to keep the logs of the controller and of Karpenter")
)

// stagger lies between the changes of two kinds, so that their drains do not compete for the processor. Twins change together.
const stagger = 6 * time.Second

func must(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// BenchmarkOutcome gives each kind of workload four equal pools, changes them, and prints a table.
//
// The pools of tasuki have a lab of their own. When Karpenter replaces a drifted node, it also launches nodes for the pending pods of all
// other pools, even if its provisioner has just done that. In one lab, that second node would count against tasuki.
func BenchmarkOutcome(b *testing.B) {
	if testing.Short() {
		b.Skip("needs a lab")
	}
	selected := selectTwins(b)
	withTasuki, alone := startRun(b, "tasuki"), startRun(b, "karpenter")
	withTasuki.startController()
	runOf := map[method]*run{byTasuki: withTasuki, byPace: withTasuki, byDrift: alone, byExpiry: alone}
	for _, t := range selected {
		for _, p := range t.all() {
			runOf[p.Method].pools = append(runOf[p.Method].pools, p)
		}
	}
	runs := []*run{withTasuki, alone}
	for _, r := range runs {
		r.populate()
	}
	for _, r := range runs {
		r.waitForPods()
	}
	for _, t := range selected {
		time.Sleep(stagger)
		for _, p := range t.all() {
			runOf[p.Method].change(p)
		}
	}
	time.Sleep(*span)
	var late time.Duration
	for _, r := range runs {
		must(b, r.lab.CheckProcesses())
		must(b, r.history.Gap())
		late = max(late, lateness(r.history.Versions(), selected[0].tasuki.changed))
	}

	of := func(p *pool) result {
		return measure(runOf[p.Method].history.Versions(), p, p.changed, p.changed.Add(*span))
	}
	fmt.Printf("\nEach cell: tasuki / with a paced drain / Karpenter's drift / expiry. Pods start in %s. +: pods were still missing after %s.\n\n%s\n", *podStart, *span, tableHead)
	for _, t := range selected {
		row := row{t.tasuki.kind, of(t.tasuki), of(t.paced), of(t.drift), of(t.expiry)}
		fmt.Println(row)
		if row.misses() != "" {
			b.Fail()
		}
	}
	fmt.Printf("\nThis machine made the start of a pod up to %.2f s longer.\n", late.Seconds())
	if late.Seconds() > (goal-1)/2*podStart.Seconds() {
		fmt.Println("That can decide a close row. Use an idle machine, fewer -outcome.kinds or a longer -outcome.start.")
	}
}

func selectTwins(b *testing.B) (selected []twins) {
	pattern, err := regexp.Compile(*only)
	must(b, err)
	var names []string
	for _, k := range kinds {
		names = append(names, k.name)
		if pattern.MatchString(k.name) {
			selected = append(selected, twins{&pool{kind: k, Method: byTasuki}, &pool{kind: k, Method: byPace}, &pool{kind: k, Method: byDrift}, &pool{kind: k, Method: byExpiry}})
		}
	}
	if len(selected) == 0 {
		b.Fatalf("-outcome.kinds %q matches none of %v", *only, names)
	}
	return selected
}

// run is a lab with some of the pools.
type run struct {
	b         *testing.B
	lab       *lab.Lab
	client    client.WithWatch
	history   *lab.History
	manifests *template.Template
	pools     []*pool
}

func startRun(b *testing.B, name string) *run {
	log.SetLogger(logr.Discard())
	r, ctx := &run{b: b}, b.Context()
	types, err := filepath.Abs("testdata/instance_types.json")
	must(b, err)
	r.manifests, err = template.ParseFiles("testdata/manifests.yaml.tmpl")
	must(b, err)
	r.lab, err = lab.Start(ctx, lab.Options{
		PodReadyDelay: 24 * time.Hour, // playKubelet comes first
		KarpenterEnv:  map[string]string{"INSTANCE_TYPES_FILE_PATH": types, "BATCH_IDLE_DURATION": "1s", "BATCH_MAX_DURATION": "10s"},
	})
	must(b, err)
	b.Cleanup(func() { must(b, r.lab.Close()) })
	b.Cleanup(func() { r.keepLogs(name) })
	config, err := r.lab.AdminConfig()
	must(b, err)
	r.client, err = client.NewWithWatch(config, client.Options{})
	must(b, err)
	r.history, err = lab.RecordHistory(ctx, r.client)
	must(b, err)
	playKubelet(b, config)
	must(b, r.lab.InstallController(ctx))
	must(b, r.lab.AllowEvictions(ctx))
	return r
}

func (r *run) startController() {
	b, ctx := r.b, r.b.Context()
	controller, err := r.lab.StartController(ctx, "", "--max-rotations", "0", "--leader-elect=false")
	must(b, err)
	b.Cleanup(func() {
		select {
		case <-controller.Done():
			b.Errorf("the controller ended with %s: %s", controller.ExitState(), controller.LogTail())
		default:
			controller.Kill()
		}
	})
}

func (r *run) keepLogs(prefix string) {
	if *logs == "" {
		return
	}
	must(r.b, os.MkdirAll(*logs, 0o755))
	for _, path := range append(r.lab.ControllerLogs(), r.lab.ComponentLog(lab.Karpenter)) {
		text, err := os.ReadFile(path)
		must(r.b, err)
		must(r.b, os.WriteFile(filepath.Join(*logs, prefix+"-"+filepath.Base(path)), text, 0o644))
	}
}

// apply fills in a template for each pool.
func (r *run) apply(name string, pools ...*pool) {
	var text bytes.Buffer
	for _, p := range pools {
		must(r.b, r.manifests.ExecuteTemplate(&text, name, p))
		text.WriteString("---\n")
	}
	must(r.b, r.lab.Apply(r.b.Context(), text.Bytes()))
}

// populate creates the pods before their pools, so that Karpenter sees all at once and buys the same nodes for twins.
func (r *run) populate() {
	r.apply("cluster", &pool{})
	r.apply("workload", r.pools...)
	time.Sleep(stagger)
	r.apply("pool", r.pools...)
}

// waitForPods returns when all pods are Ready.
func (r *run) waitForPods() {
	pools := r.pools
	deadline := time.Now().Add(5 * time.Minute)
	for len(pools) > 0 {
		p, now := pools[0], time.Now()
		switch is := measure(r.history.Versions(), p, now, now); {
		case is.last == p.Replicas && is.old == p.nodes:
			pools = pools[1:]
		case is.old > p.nodes || now.After(deadline):
			r.b.Fatalf("%s begins with %d ready pods on %d nodes, want %d on %d", p.Name(), is.last, is.old, p.Replicas, p.nodes)
		default:
			time.Sleep(time.Second)
		}
	}
}

// change makes the nodes of a pool drift. For expiry it deletes their NodeClaims, which is all that Karpenter does at expireAfter:
// that field cannot be changed later. The nodes were launched together, so they expire together.
func (r *run) change(p *pool) {
	p.changed = time.Now()
	r.apply("pool", p)
	if p.Method == byExpiry {
		must(r.b, r.client.DeleteAllOf(r.b.Context(), &karpv1.NodeClaim{}, client.MatchingLabels{karpv1.NodePoolLabelKey: p.Name()}))
	}
}
