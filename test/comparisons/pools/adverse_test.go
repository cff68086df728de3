package pools

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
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
			extra := &pool{kind: kind{name: "burst-extra", Replicas: 4 * a.step, Milli: 450}, Method: byPace, Host: a.nodes}
			a.Apply(a.b, extra.workload()...)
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
	kit.Must(a.b, a.Client.Patch(a.b.Context(), pool, client.RawPatch(types.MergePatchType, patch)))
}

func (a *adversePool) say(format string, args ...any) {
	fmt.Printf("%s %s %3.0fs %s\n", time.Now().Format(time.TimeOnly), a.nodes.name, time.Since(a.nodes.changed).Seconds(), fmt.Sprintf(format, args...))
}

func (a *adversePool) startNodesIn(delay time.Duration) {
	a.SetBootTime(a.b, a.nodes.name, delay)
	if !a.nodes.changed.IsZero() {
		a.say("nodes start in %s", delay)
	}
}

func (a *adversePool) applyPool() {
	np := a.nodes.nodePool()
	kit.WithNodeClass(a.nodes.name)(np)
	kit.Require(corev1.LabelTopologyZone, kit.ZoneA)(np)
	np.Spec.Limits[corev1.ResourceCPU] = resource.MustParse(a.limit)
	if a.nodes.name == deadLaunch {
		np.Labels["method"] = deadLaunch
	}
	a.Apply(a.b, np)
}

// observe prints the pool when it has changed, and returns why attempts have failed.
func (a *adversePool) observe() (failed []string) {
	claims, launched := map[string]*karpv1.NodeClaim{}, map[string]bool{}
	for _, v := range a.History.Versions() {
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
	tier.Declare(b, tier.Long)
	pattern, err := regexp.Compile(*adversities)
	kit.Must(b, err)
	r := startRun(b, true, policy(byPace, fourAtATime+withPace),
		policy(deadLaunch, "maxUnavailable: 4, cooldownAfter: 0s, failurePause: 20s, retryBackoff: 20s"+withPace))
	fmt.Println("KUBECONFIG=" + r.Lab.Kubeconfig())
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
			k := kind{name: fmt.Sprintf("%s-app%d", name, i), Replicas: size, Milli: 450, Budget: i == 3}
			a.workloads = append(a.workloads, &pool{kind: k, Method: byPace, Host: a.nodes})
		}
		a.startNodesIn(0)
		a.applyWorkloads()
		all = append(all, a)
	}
	if len(all) == 0 {
		b.Fatalf("-outcome.adversities %q matches no pool", *adversities)
	}
	time.Sleep(stagger)
	for _, a := range all {
		a.applyPool()
	}
	awaitPods := func(a *adversePool) {
		if !kit.Wait(kit.Patience, func() bool { return a.isReady(time.Now()) }) {
			b.Fatalf("the pods of %s are not ready", a.nodes.name)
		}
	}
	for _, a := range all {
		awaitPods(a)
		switch a.nodes.name {
		case "mixed":
			a.nodes.Requirement = kit.Require(corev1.LabelInstanceTypeStable, "small", "large")
			a.applyPool()
			big := &pool{kind: kind{name: "mixed-big", Replicas: 4, Milli: 3600}, Method: byPace, Host: a.nodes}
			a.workloads = append(a.workloads, big)
			r.Apply(b, big.workload()...)
			awaitPods(a)
		case "limit":
			var nodes corev1.NodeList
			kit.Must(b, r.Client.List(b.Context(), &nodes, client.MatchingLabels{karpv1.NodePoolLabelKey: a.nodes.Name()}))
			a.limit = fmt.Sprintf("%dm", 1930*(len(nodes.Items)+2))
		}
	}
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
	kit.Wait(*adverseSpan, func() bool {
		for _, a := range all {
			if a.observe(); a.disturb != nil {
				a.disturb(a)
			}
		}
		return !slices.ContainsFunc(all, busy)
	})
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
}
