package gentle

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/drainer"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/jobs"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

const tablePage = "../../../../docs/nodes/applications.md"

// example turns the single replica of a Deployment into another kind of workload.
type example []func(*drained)

// examplesOfRows has each kind of workload that a row of the manual's table names.
var examplesOfRows = map[string][]example{
	"one replica of a Deployment or an Argo Rollout": {{}, {ownedByRollout}},
	"the same with a persistent volume, `Recreate`, `maxSurge: 0`, `trafficRouting` or an [opt-out](#opt-out)": {
		{mountsClaim}, {declares(workload.Recreates)}, {declares(workload.NoSurge)},
		{ownedByRollout, declares(workload.RoutesTraffic)}, {declares(workload.OptedOut)},
	},
	"one replica of a StatefulSet or an operator": {{ownedBy("StatefulSet")}, {ownedBy("Cluster")}},
	"one replica of a Knative service":            {{declares(workload.Knative)}},
	"several replicas with a PodDisruptionBudget": {{lastReadyOfTwo, underBudget}, {ownedBy("StatefulSet"), lastReadyOfTwo, underBudget}},
	"several replicas without a budget": {
		{lastReadyOfTwo}, {ownedBy("StatefulSet"), lastReadyOfTwo}, {ownedByRollout, lastReadyOfTwo},
	},
	"the same, of an operator or with a shared volume": {{ownedBy("Cluster"), lastReadyOfTwo}, {mountsClaim, lastReadyOfTwo}},
	"a Job, or another pod that ends by itself":        {{isJob}, {isJob, withoutOwner}, {isJob, ownedBy("Workflow")}},
	"any other pod without a controller":               {{withoutOwner}},
}

// cellsOfColumns has the answer of the rules for each kind of drain in that table.
var cellsOfColumns = map[string]func(*drained) string{
	"Karpenter's consolidation or drift": func(c *drained) string {
		if workload.IsHeld(c.pod, &c.deployment) {
			return "gap in the window"
		}
		return c.cellUnder(*inDrift().Owner)
	},
	"`kubectl drain`, or a node group's update": func(c *drained) string { return c.cellUnder() },
	"spot notice": func(c *drained) string {
		claim := Claim{Deleting: noon, Labels: map[string]string{drainer.LabelCapacityType: "spot"}}
		return c.cellUnder(Owner{Claim: claim, Jobs: jobs.WaitIn(jobs.Deletion{Began: noon}, time.Hour)})
	},
	"tasuki's rotation": (*drained).cellOfRotation,
}

// TestManualSaysWhatADrainDoes holds the one table of the manual against the rules that the controller and the plan ask.
func TestManualSaysWhatADrainDoes(t *testing.T) {
	columns, rows := readTable(t)
	if len(columns) != len(cellsOfColumns)+1 || len(rows) != len(examplesOfRows) {
		t.Errorf("the table has %d drains and %d workloads, and this test %d and %d", len(columns)-1, len(rows), len(cellsOfColumns), len(examplesOfRows))
	}
	for _, row := range rows {
		examples := examplesOfRows[row[0]]
		if len(examples) == 0 {
			t.Errorf("this test has no example of %q", row[0])
		}
		for i := 1; i < len(columns); i++ {
			cellOf := cellsOfColumns[columns[i]]
			if cellOf == nil {
				t.Fatalf("this test does not know the drain %q", columns[i])
			}
			for n, e := range examples {
				if got := cellOf(newDrained(e...)); got != row[i] {
					t.Errorf("%s, example %d, under %s: the manual says %q, and the rules say %q", row[0], n+1, columns[i], row[i], got)
				}
			}
		}
	}
}

// readTable returns the cells of the page's table, without their emphasis.
func readTable(t *testing.T) (columns []string, rows [][]string) {
	page, err := os.ReadFile(tablePage)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(strings.ReplaceAll(string(page), "**", "")) {
		if strings.HasPrefix(line, "| ") {
			rows = append(rows, strings.Split(strings.Trim(line, "| \n"), " | "))
		}
	}
	if len(rows) == 0 {
		t.Fatalf("%s has no table", tablePage)
	}
	return rows[0], rows[1:]
}

const finishes = "finishes, up to a limit"

// cellUnder says what another program's drain does. Without a NodeClaim, the node belongs to no NodePool.
func (c *drained) cellUnder(owners ...Owner) string {
	in := Input{MayHandOver: c.drain.MayHandOver}
	for _, owner := range owners {
		in.Owner = &owner
	}
	q := Question{Pod: c.pod, Owner: &c.deployment, Node: TermsOf(in)}
	single, turns := Ask(q, noon), AskTurns(q, noon)
	condition := ""
	if single.IsInterruptible {
		condition = ", if time allows"
	}
	switch {
	case q.endOfWaitForJob(noon).After(noon):
		return finishes
	case !workload.NeedsSuccessor(c.pod):
		return "ends"
	case c.deployment.Replicas == 1 && single.Code == workload.NoObstacle && single.WhyLate == "":
		return "new pod first" + condition
	case c.deployment.Replicas == 1:
		return "gap"
	case c.hasBudget() && c.replyAbout(c.pod).State == Passes: // the webhook leaves the eviction to Kubernetes
		return "as the budget allows" + condition
	case turns.WhyNot == "" && turns.Until.After(noon):
		return "in turns" + condition
	}
	return "all at once"
}

func (c *drained) cellOfRotation() string {
	c.drain.Paces = true
	route := c.drain.FateOf(c, c.pod, noon).Route
	switch {
	case route == workload.HandedOver:
		return "new pod first"
	case route == workload.LeftToKarpenter && pods.CanEnd(c.pod): // when the rotation deletes the NodeClaim
		return c.cellUnder(Owner{Claim: Claim{Deleting: noon, IsRotated: true}, Jobs: jobs.WaitIn(jobs.Deletion{Began: noon, IsRotation: true}, time.Hour)})
	case route != workload.Paced:
		return "not moved by tasuki"
	case !workload.NeedsSuccessor(c.pod):
		return "ends"
	case c.deployment.Replicas == 1:
		return "gap in the window"
	case c.hasBudget():
		return "as the budget allows"
	}
	return "in steps"
}

func (c *drained) hasBudget() bool {
	return slices.ContainsFunc(c.drain.On.Budgets, func(b pods.Budget) bool { return b.Selects(c.pod) })
}

func ownedBy(kind string) func(*drained) {
	return func(c *drained) { c.pod.Labels, c.pod.OwnerReferences[0].Kind = nil, kind }
}

func declares(cause workload.ObstacleCode) func(*drained) {
	return func(c *drained) { c.deployment.NoSecondPod = cause }
}

func ownedByRollout(c *drained) { c.pod.Labels = map[string]string{pods.LabelRolloutHash: "abc"} }
func withoutOwner(c *drained)   { c.pod.OwnerReferences = nil }

func mountsClaim(c *drained) {
	claim := &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}
	c.pod.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: claim}}}
}

// lastReadyOfTwo gives the pod a replica that is starting on another node.
func lastReadyOfTwo(c *drained) {
	withReplicas(2, workload.Pod{Node: workload.Node{Name: "new"}, Created: noon, Since: noon})(c)
}

func underBudget(c *drained) {
	c.drain.On = pods.NewOnNode(c.drain.On.Pods, []pods.Budget{{Namespace: "shop", Pods: []string{c.pod.Name}, Expected: 2, Allowed: 1}})
}
