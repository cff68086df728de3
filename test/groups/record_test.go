package groups

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/gaps"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/process"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// gapIsOnRecord drains without the eviction API, so that no hand-over can help.
func gapIsOnRecord(g group) {
	g.drain("--disable-eviction")
	g.expectGaps(1)
	g.expectRecord(gaps.NodeDrain)
}

// recorded returns the gaps of login in tasuki history.
func (g group) recorded() (all []history.Gap) {
	var entries []history.Entry
	kit.Must(g.t, json.Unmarshal([]byte(g.user.Run("bin/tasuki history -o json")), &entries))
	for _, e := range entries {
		all = append(all, slices.DeleteFunc(e.Gaps, func(gap history.Gap) bool { return gap.Namespace != g.name || gap.Name != "login" })...)
	}
	return all
}

// hasTurnOnRecord reports whether tasuki history says that a turn has prevented an interruption of a workload.
func (g group) hasTurnOnRecord(w pods.Workload) bool {
	var entries []history.Entry
	kit.Must(g.t, json.Unmarshal([]byte(g.user.Run("bin/tasuki history -o json")), &entries))
	isTurn := func(p history.Prevented) bool {
		return p.By == history.ByTurn && p.Namespace == w.Namespace && p.Name == w.Name
	}
	return slices.ContainsFunc(entries, func(e history.Entry) bool { return slices.ContainsFunc(e.Prevented, isTurn) })
}

// awaitRecord returns the only gap of login when it has ended.
func (g group) awaitRecord(cause gaps.Cause) history.Gap {
	g.t.Helper()
	var all []history.Gap
	kit.Wait(time.Minute, func() bool {
		all = g.recorded()
		return len(all) > 0 && all[0].Duration != ""
	})
	if len(all) != 1 || all[0].Cause != cause || all[0].IsOpen {
		g.t.Fatalf("the history has %+v, want one gap by %s", all, cause)
	}
	return all[0]
}

// expectRecord holds the history against the ready endpoints.
func (g group) expectRecord(cause gaps.Cause) history.Gap {
	g.t.Helper()
	var seen []outage
	g.await("the end of a gap", func() bool {
		seen = g.endpoints.outagesOf(g.name + "/login")
		return len(seen) > 0 && seen[0].length > 0
	})
	gap := g.awaitRecord(cause)
	length, _ := time.ParseDuration(gap.Duration) // 0 fails the comparison
	g.t.Logf("%s: the endpoints say %.1f s, and the record %s", cause, seen[0].length.Seconds(), length)
	if len(seen) != 1 || (length-seen[0].length).Abs() > 2*time.Second {
		g.t.Errorf("the Service had the gaps %+v, and the history has %+v", seen, gap)
	}
	return gap
}

// newPool returns a NodePool with one node. The Deployment login has one replica there, which cannot be handed over.
func (c cluster) newPool(t *testing.T, change func(*corev1.PodTemplateSpec), changes ...kit.PoolChange) group {
	g := group{cluster: c, t: t, name: t.Name()[strings.LastIndex(t.Name(), "/")+1:], user: c.User(t)}
	login := kit.Workload{Namespace: g.name, Name: "login", Replicas: 1, Milli: 100, Change: change}
	deployment := login.Deployment()
	deployment.Spec.Strategy.Type = appsv1.RecreateDeploymentStrategyType
	c.Apply(t, kit.Namespace(g.name), g.pool(changes...), deployment, serviceOf(g.name, "login", login.Selector().MatchLabels))
	g.awaitEndpoint("login")
	return g
}

func (g group) pool(changes ...kit.PoolChange) *karpv1.NodePool {
	return kit.Pool(g.name, append([]kit.PoolChange{kit.WithConsolidation(karpv1.ConsolidationPolicyWhenEmpty, "Never")}, changes...)...)
}

func (g group) deleteClaim() {
	g.user.Run("kubectl delete nodeclaims --wait=false -l karpenter.sh/nodepool=" + g.name)
}

// recordedDrains has a drain for each cause, and those that mislead a simple recorder.
var recordedDrains = map[string]func(cluster, *testing.T){
	"drift": func(c cluster, t *testing.T) {
		g := c.newPool(t, nil)
		c.Apply(t, g.pool(kit.WithImage("v2")))
		if gap := g.expectRecord(gaps.Drift); *gap.InWindow {
			t.Error("a pool without a policy has a window")
		}
	},
	"consolidation": func(c cluster, t *testing.T) {
		large := kit.Require(corev1.LabelInstanceTypeStable, "c-8x-amd64-linux")
		g := c.newPool(t, nil, large)
		c.Apply(t, g.pool(kit.WithConsolidation(karpv1.ConsolidationPolicyWhenEmptyOrUnderutilized, "0s")))
		g.expectRecord(gaps.Consolidation)
	},
	"expiry-of-a-drifted-node": func(c cluster, t *testing.T) {
		keepsDrifted := kit.WithBudget("100%", false)
		g := c.newPool(t, nil, keepsDrifted, func(np *karpv1.NodePool) { np.Spec.Template.Spec.ExpireAfter = karpv1.MustParseNillableDuration("45s") })
		c.Apply(t, g.pool(keepsDrifted, kit.WithImage("v2")))
		g.expectRecord(gaps.Expiry)
	},
	"spot": func(c cluster, t *testing.T) {
		g := c.newPool(t, nil, kit.Require(karpv1.CapacityTypeLabelKey, karpv1.CapacityTypeSpot))
		g.deleteClaim()
		g.expectRecord(gaps.Spot)
	},
	"deletion-at-the-deadline": func(c cluster, t *testing.T) {
		g := c.newPool(t, nil, func(np *karpv1.NodePool) {
			np.Spec.Template.Spec.TerminationGracePeriod = &metav1.Duration{Duration: 40 * time.Second}
		})
		c.Apply(t, g.workload("login", 1).Budget(0))
		g.deleteClaim()
		g.expectRecord(gaps.Deletion)
	},
	"pod-that-tolerates-the-drain": func(c cluster, t *testing.T) {
		g := c.newPool(t, func(pod *corev1.PodTemplateSpec) {
			pod.Spec.Tolerations = []corev1.Toleration{{Key: karpv1.DisruptedTaintKey, Operator: corev1.TolerationOpExists}}
		})
		old, deleted := g.pods()[0].UID, time.Now()
		g.deleteClaim()
		g.await("the successor", func() bool { all := g.pods(); return len(all) == 1 && all[0].UID != old && lab.IsReady(&all[0]) })
		if gap := g.awaitRecord(gaps.Deletion); gap.Time.Sub(deleted) > 20*time.Second {
			t.Errorf("the NodeClaim was deleted at %s, and the gap begins only at %s", deleted, gap.Time)
		}
	},
	"rotation": func(c cluster, t *testing.T) {
		g := c.newPool(t, nil)
		g.user.Adopt(g.name)
		g.user.Run("bin/tasuki rotate nodepool " + g.name)
		if gap := g.expectRecord(gaps.Rotation); !*gap.InWindow {
			t.Error("the window is always open, and the gap is outside")
		}
	},
	"kubectl": func(c cluster, t *testing.T) {
		g := c.newPool(t, nil)
		g.user.Run("kubectl drain --ignore-daemonsets " + g.pods()[0].Spec.NodeName)
		g.expectRecord(gaps.NodeDrain)
	},
	"hand-over": func(c cluster, t *testing.T) {
		g := c.newGroup(t, groupSpec{})
		kubectlDrains(g)
		g.await("the count", func() bool {
			return strings.Contains(g.user.Run("bin/tasuki status --all"), "Gaps that hand-overs prevented: 1.")
		})
	},
	"all-kinds": func(c cluster, t *testing.T) {
		g := c.newUnprotectedGroup(t)
		g.drain()
		g.expectAllOnRecord()
	},
	"no-drain": func(c cluster, t *testing.T) {
		g := c.newPool(t, nil)
		awaitGap := func(n int) {
			g.await("the end of a gap", func() bool {
				seen := g.endpoints.outagesOf(g.name + "/login")
				return len(seen) == n && seen[n-1].length > 0
			})
		}
		kit.Must(t, c.Client.SubResource("eviction").Create(t.Context(), &g.pods()[0], &policyv1.Eviction{}))
		awaitGap(1)
		g.user.Run(fmt.Sprintf("kubectl cordon %s && kubectl -n %s rollout restart deployment login", g.pods()[0].Spec.NodeName, g.name))
		awaitGap(2)
		g.user.Run(fmt.Sprintf("kubectl cordon %s && kubectl -n %s scale deployment login --replicas 0", g.pods()[0].Spec.NodeName, g.name))
		time.Sleep(20 * time.Second)
		g.user.Run("kubectl scale deployment login --replicas 1 -n " + g.name)
		awaitGap(3)
		time.Sleep(5 * time.Second) // for a late record
		if all := g.recorded(); len(all) > 0 {
			t.Errorf("the history has %+v", all)
		}
	},
}

// N-313
func TestRecordAgreesWithTheEndpoints(t *testing.T) {
	tier.Declare(t, tier.CI)
	own := kit.New(t, kit.Options{Lab: lab.Options{PodReadyDelay: 8 * time.Second}, Values: []string{kit.GentleDrains}, WithoutController: true})
	givePodsAddresses(t, own.Client)
	c := cluster{own, recordEndpoints(t, own.Client)}
	ofLeader, metrics := process.FreeAddress(), process.FreeAddress()
	leader, err := c.StartController(t.Context(), "", "--metrics-bind-address", ofLeader)
	kit.Must(t, err)
	standby, err := c.StartController(t.Context(), "", "--metrics-bind-address", metrics, "--webhook-bind-address", process.FreeAddress())
	kit.Must(t, err)
	t.Run("causes", func(t *testing.T) {
		var all sync.WaitGroup
		for name, play := range recordedDrains {
			all.Go(func() { t.Run(name, func(t *testing.T) { play(c, t) }) })
		}
		all.Wait()
	})
	expectSum := func(t *testing.T, name string, want float64, addresses ...string) {
		t.Helper()
		var got float64
		if !kit.Wait(time.Minute, func() bool { got = sumOf(t, name, addresses); return got == want }) {
			t.Errorf("%s is %v in all replicas, want %v", name, got, want)
		}
	}
	// Eight drains end the pod of login in a pool. That of all-kinds causes gaps, a lost majority and an ended Job.
	ofAllKinds := group{cluster: c, name: "all-kinds"}.countPods().interruptions
	expectSum(t, "noderotation_gaps_total", float64(8+len(ofAllKinds)-2), ofLeader, metrics)
	expectSum(t, "noderotation_lost_majorities_total", 1, ofLeader, metrics)
	expectSum(t, "noderotation_ended_jobs_total", 1, ofLeader, metrics)
	expectSum(t, "noderotation_gaps_avoided_total", 1, ofLeader, metrics)

	t.Run("replicas-end-in-a-gap", func(t *testing.T) {
		g := c.newPool(t, func(pod *corev1.PodTemplateSpec) { pod.Annotations[lab.StartAnnotation] = "25" })
		before := sumOf(t, "noderotation_gaps_total", []string{metrics})
		began := time.Now().UTC().Format(time.RFC3339)
		g.deleteClaim()
		g.await("the gap", func() bool { return g.endpoints.ready(g.name+"/login") == 0 })
		leader.Kill()
		expectSum(t, "noderotation_gaps_total", before+1, metrics)

		standby.Stop()
		g.awaitEndpoint("login")
		_, err := c.StartController(t.Context(), "")
		kit.Must(t, err)
		g.expectRecord(gaps.Deletion)
		// The replica that has stopped counts as watching until the next one writes its heartbeat.
		var text string
		isNamed := kit.Wait(time.Minute, func() bool {
			text = g.user.Run("bin/tasuki history --since " + began)
			return strings.Count(text, "Nobody watched from") == 1
		})
		t.Log(text, g.user.Run("bin/tasuki status --all | grep -A1 Gaps"))
		if !isNamed {
			t.Error("the history does not name the one time without a controller")
		}
	})
}

// sumOf returns the sum of all series of a counter in some replicas.
func sumOf(t *testing.T, name string, addresses []string) (sum float64) {
	for _, address := range addresses {
		answer, err := http.Get("http://" + address + "/metrics")
		kit.Must(t, err)
		parser := expfmt.NewTextParser(model.UTF8Validation)
		families, err := parser.TextToMetricFamilies(answer.Body)
		kit.Must(t, errors.Join(err, answer.Body.Close()))
		for _, m := range families[name].GetMetric() {
			sum += m.GetCounter().GetValue()
		}
	}
	return sum
}
