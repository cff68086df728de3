package outcome

import (
	"bytes"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/times"
)

var (
	adversities = flag.String("outcome.adversities", "", "regular expression that selects pools of BenchmarkAdversePools")
	adverseSpan = flag.Duration("outcome.adverse-for", 15*time.Minute, "how long BenchmarkAdversePools waits for its pools")
)

// adversePool is a paced pool of 14 nodes, four at a time, whose readyTimeout is 3 minutes. A node starts in 30 seconds.
type adversePool struct {
	largePool
	limit    string // of CPU
	disturb  func(*adversePool)
	launches int // since the change
	group    int // rotations under way
	step     int // belongs to disturb
	mark     int // belongs to disturb
	shown    string
}

var adverse = map[string]func(*adversePool){
	"limit":    nil, // the limits leave room for two more nodes
	"mixed":    nil, // four of the nodes are twice as large
	deadLaunch: loseFirstNode,
	// The nodes take almost half of readyTimeout.
	"slow": func(a *adversePool) {
		if a.step == 0 {
			a.step = 1
			a.startNodesIn(80 * time.Second)
			a.skipRamp()
		}
	},
	// Each node starts within half of readyTimeout.
	"speeds": func(a *adversePool) {
		if a.launches >= 3 && a.launches != a.mark {
			a.mark = a.launches
			a.step++
			a.startNodesIn([]time.Duration{15, 80, 20, 70}[a.step%4] * time.Second)
		}
	},
	// A Deployment grows by one node's worth of pods every 25 seconds, six times.
	"burst": func(a *adversePool) {
		if now := int(time.Now().Unix()); (a.step > 0 || a.group >= 3) && a.step < 6 && now >= a.mark+25 {
			a.step, a.mark = a.step+1, now
			a.apply("workload", &pool{kind: kind{name: "burst-extra", Replicas: 4 * a.step, CPU: "450m"}, Method: byPace, Host: a.nodes})
			a.say("%d more pods", 4*a.step)
		}
	},
}

// deadLaunch is the pool whose first new node never registers. That may cost one attempt, so its policy has short pauses (N-289).
const deadLaunch = "dead-launch"

// loseFirstNode keeps the first new node from registering. Then the group gets its full size.
func loseFirstNode(a *adversePool) {
	if a.step == 0 && a.launches > 0 {
		a.step = 1
		a.startNodesIn(30 * time.Second)
		a.skipRamp()
	}
}

// skipRamp records three successes, so that the group has its full size at once (N-286).
func (a *adversePool) skipRamp() {
	pool := &karpv1.NodePool{}
	pool.Name = a.nodes.Name()
	patch := fmt.Appendf(nil, `{"metadata": {"annotations": {%q: "3", %q: %q}}}`,
		record.AnnotationSuccesses, record.AnnotationLastRotation, times.FormatTime(time.Now()))
	must(a.b, a.client.Patch(a.b.Context(), pool, client.RawPatch(types.MergePatchType, patch)))
}

func (a *adversePool) say(format string, args ...any) {
	fmt.Printf("%s %s %3.0fs %s\n", time.Now().Format(time.TimeOnly), a.nodes.name, time.Since(a.nodes.changed).Seconds(), fmt.Sprintf(format, args...))
}

func (a *adversePool) startNodesIn(delay time.Duration) {
	must(a.b, a.lab.Apply(a.b.Context(), fmt.Appendf(nil,
		"apiVersion: karpenter.kwok.sh/v1alpha1\nkind: KWOKNodeClass\nmetadata: {name: %s}\nspec: {nodeRegistrationDelay: %s}", a.nodes.name, delay)))
	if !a.nodes.changed.IsZero() {
		a.say("nodes start in %s", delay)
	}
}

func (a *adversePool) applyPool() {
	var text bytes.Buffer
	must(a.b, a.manifests.ExecuteTemplate(&text, "pool", a.nodes))
	own := strings.NewReplacer("name: booting", "name: "+a.nodes.name, "cpu: 200", "cpu: "+a.limit, "test-zone-a, test-zone-b", "test-zone-a")
	manifest := own.Replace(text.String())
	if a.nodes.name == deadLaunch {
		manifest = strings.Replace(manifest, "method: paced", "method: "+a.nodes.name, 1) + fmt.Sprintf(`
---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: %[1]s}
spec:
  nodePoolSelector: {matchLabels: {method: %[1]s}}
  reasons: [Age, Drift]
  maintenanceWindows: [{timezone: UTC, days: [Mon, Tue, Wed, Thu, Fri, Sat, Sun], start: "00:00", end: "24:00"}]
  surge: {pacedDrain: {enabled: true}, maxUnavailable: 4, cooldownAfter: 0s, readyTimeout: 3m, failurePause: 20s, retryBackoff: 20s}`, a.nodes.name)
	}
	must(a.b, a.lab.Apply(a.b.Context(), []byte(manifest)))
}

// observe prints the pool when it has changed, and returns why attempts have failed.
func (a *adversePool) observe() (failed []string) {
	claims, launched := map[string]*karpv1.NodeClaim{}, map[string]bool{}
	for _, v := range a.history.Versions() {
		switch o := v.Object.(type) {
		case *karpv1.NodePool:
			if o.Name == a.nodes.Name() {
				a.group = len(record.ActiveClaims(o.Annotations))
			}
		case *karpv1.NodeClaim:
			if o.Labels[karpv1.NodePoolLabelKey] != a.nodes.Name() {
				continue
			}
			if claims[o.Name] = o; v.Deleted {
				delete(claims, o.Name)
			}
			if o.Status.ProviderID != "" && o.Labels["example.com/image"] == "v2" {
				launched[o.Name] = true
			}
			if why := o.Annotations[record.AnnotationLastError]; why != "" && !slices.Contains(failed, o.Name+": "+why) {
				failed = append(failed, o.Name+": "+why)
			}
		}
	}
	a.launches = len(launched)
	var old int
	var waiting, moving, starting []string
	for name, c := range claims {
		name = name[strings.LastIndex(name, "-")+1:]
		if c.Labels["example.com/image"] == "v1" {
			old++
		}
		switch state := c.Annotations[record.AnnotationState]; {
		case c.Status.NodeName == "":
			starting = append(starting, name)
		case state == "draining" || state == "pending" && c.Annotations[record.AnnotationEvictedAt] != "":
			moving = append(moving, name)
		case state == "pending":
			waiting = append(waiting, name)
		}
	}
	for _, names := range [][]string{waiting, moving, starting} {
		slices.Sort(names)
	}
	if is := fmt.Sprintf("old=%d nodes=%d launched=%d group=%d wait=%v move=%v starting=%v failed=%d",
		old, len(claims), a.launches, a.group, waiting, moving, starting, len(failed)); is != a.shown {
		a.shown = is
		a.say("%s", is)
	}
	if old == 0 && a.took == 0 {
		a.took = time.Since(a.nodes.changed)
	}
	return failed
}

// BenchmarkAdversePools replaces paced pools whose new nodes are late, too few, or taken by other pods (N-288).
func BenchmarkAdversePools(b *testing.B) {
	if testing.Short() {
		b.Skip("needs a lab")
	}
	pattern, err := regexp.Compile(*adversities)
	must(b, err)
	r := startRun(b, "adverse")
	fmt.Println("KUBECONFIG=" + r.lab.Kubeconfig())
	var all []*adversePool
	for name, disturb := range adverse {
		if !pattern.MatchString(name) {
			continue
		}
		a := &adversePool{limit: "200", disturb: disturb}
		a.run, a.nodes = r, &pool{kind: kind{name: name, Requirement: onlySmall}, Method: byPace, NodeBudget: "4"}
		sizes := []int{16, 12, 16, 12}
		if name == "mixed" {
			sizes = []int{12, 8, 12, 8}
		}
		for i, size := range sizes {
			k := kind{name: fmt.Sprintf("%s-app%d", name, i), Replicas: size, CPU: "450m", Budget: i == 3}
			a.workloads = append(a.workloads, &pool{kind: k, Method: byPace, Host: a.nodes})
		}
		a.startNodesIn(0)
		r.apply("workload", a.workloads...)
		all = append(all, a)
	}
	if len(all) == 0 {
		b.Fatalf("-outcome.adversities %q matches no pool", *adversities)
	}
	r.apply("cluster", all[0].nodes)
	time.Sleep(stagger)
	for _, a := range all {
		a.applyPool()
	}
	awaitPods := func(a *adversePool) {
		for end := time.Now().Add(3 * time.Minute); !a.isReady(time.Now()); time.Sleep(time.Second) {
			if time.Now().After(end) {
				b.Fatalf("the pods of %s are not ready", a.nodes.name)
			}
		}
	}
	for _, a := range all {
		awaitPods(a)
		switch a.nodes.name {
		case "mixed":
			a.nodes.Requirement = strings.Replace(onlySmall, "small", "small, large", 1)
			a.applyPool()
			big := &pool{kind: kind{name: "mixed-big", Replicas: 4, CPU: "3600m"}, Method: byPace, Host: a.nodes}
			a.workloads = append(a.workloads, big)
			r.apply("workload", big)
			awaitPods(a)
		case "limit":
			var nodes corev1.NodeList
			must(b, r.client.List(b.Context(), &nodes, client.MatchingLabels{karpv1.NodePoolLabelKey: a.nodes.Name()}))
			a.limit = fmt.Sprintf("%dm", 1930*(len(nodes.Items)+2))
		}
	}
	r.startController()
	for _, a := range all {
		delay := 30 * time.Second
		if a.nodes.name == deadLaunch {
			delay = 24 * time.Hour
		}
		a.startNodesIn(delay)
		a.nodes.changed = time.Now()
		a.applyPool()
	}
	busy := func(a *adversePool) bool { return a.took == 0 }
	for end := time.Now().Add(*adverseSpan); time.Now().Before(end) && slices.ContainsFunc(all, busy); time.Sleep(time.Second) {
		for _, a := range all {
			if a.observe(); a.disturb != nil {
				a.disturb(a)
			}
		}
	}
	for _, a := range all {
		failed, nodes := a.observe(), a.result(a.nodes)
		var fewest []string
		for _, w := range a.workloads {
			fewest = append(fewest, fmt.Sprintf("%d/%d", a.result(w).fewest, w.Replicas))
		}
		a.say("RESULT replaced %d of %d in %.0f s, launched %d, fewest ready pods %v, failed attempts %q",
			nodes.replaced, nodes.old, a.took.Seconds(), nodes.launched, fewest, failed)
		if len(failed) > 1 || len(failed) == 1 && a.nodes.name != deadLaunch || busy(a) {
			b.Errorf("%s: %d old nodes are left, failed attempts: %q", a.nodes.name, nodes.old-nodes.replaced, failed)
		}
	}
	must(b, r.lab.CheckProcesses())
}
