package report

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/inventory"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gentle"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/jobs"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

const (
	// assumedPool is the name of the NodePool that a plan makes up for files that have only workloads.
	assumedPool = "(assumed)"
	assumedLife = 720 * time.Hour // Karpenter's default

	onlyWorkloads = "The input has no NodePool, so only its workloads were checked."
)

// planWorkloads returns a plan that has only the verdict about workloads. Owners of workloads cannot change the platform, so it assumes the README's.
func (o Objects) planWorkloads(ctx context.Context, now time.Time) ([]Plan, error) {
	all, err := o.listWorkloads(ctx, now)
	if err != nil {
		return nil, err
	}
	shown := o.nodesOfFiles(all.Workloads, now)
	var judged []exposure.Workload
	needsPool := false
	for _, w := range all.Workloads {
		r := resident{Workload: w}
		if r.isJob() && !shown.hasOnlyOtherNodes() {
			judged = append(judged, exposure.JudgeJob(jobFacts(r, jobs.DefaultLimit, nil, now)).Among(exposure.JobSurroundings{JobTies: r.Ties}))
			if r.mayBeAwaited() {
				all.Jobs = jobTerms(&rotation.Snapshot{}, nil, now)
			}
			continue
		}
		if shown.hasPool[w] || !w.NeedsProof() {
			judged = append(judged, r.judgeInAssumedPool(shown.mayUseSpot(w), o.AcceptsSpot, now))
			needsPool = needsPool || w.NeedsProof()
		}
		if w.NeedsProof() && len(shown.termsFor(w)) > 0 {
			judged = append(judged, shown.judge(r, o.AcceptsSpot))
		}
	}
	all.AssumesSetUp = true
	all.IsOfOtherNodes = len(shown.groups) > 0 && !needsPool
	var assumed []string
	switch {
	case all.IsOfOtherNodes:
		assumed = []string{"Assumed: the Nodes of the files, and tasuki with gentle drains."}
	case len(shown.spot) > 0:
		assumed = []string{"Assumed: nodes with Karpenter's defaults, and tasuki as the README sets it up."}
	default:
		assumed = []string{"Assumed: on-demand nodes with Karpenter's defaults, and tasuki as the README sets it up."}
	}
	if len(shown.groups) > 0 {
		assumed = append(assumed, shown.assumptions()...)
	}
	all.Assumed = slices.Concat(assumed, all.Assumed)

	p := planWithoutPool(assumedPool, exposure.NewVerdict(judged, all.Basis))
	p.Conclusion = explain.Conclude(onlyWorkloads, nil)
	return []Plan{p}, nil
}

// shownNodes is what the Nodes of files without a NodePool say (N-469).
type shownNodes struct {
	otherView                // of those that Karpenter has not launched
	spot      []*corev1.Node // of Karpenter
	hasPool   map[*inventory.Workload]bool
}

// nodesOfFiles assumes a NodePool for each workload, unless the files show only other nodes, and one of them suits it.
func (o Objects) nodesOfFiles(all []*inventory.Workload, now time.Time) shownNodes {
	shown := shownNodes{hasPool: map[*inventory.Workload]bool{}}
	ofFiles := o.Nodes
	o.Nodes = nil
	for i := range ofFiles {
		switch n := &ofFiles[i]; {
		case cluster.NodeFrom(n).IsOther():
			o.Nodes = append(o.Nodes, *n)
		case gentle.IsInterruptible(n.Labels):
			shown.spot = append(shown.spot, gentle.WithoutDrain(n))
		}
	}
	showsKarpenter := len(o.Nodes) < len(ofFiles)
	shown.otherView = o.newOtherView(exposure.Installation{LacksKarpenter: !showsKarpenter}, all, now)
	for _, w := range all {
		shown.hasPool[w] = w.NeedsProof() && (showsKarpenter || len(shown.termsFor(w)) == 0)
	}
	shown.addDrainerLimits(all, shown.hasPool)
	return shown
}

func (s shownNodes) hasOnlyOtherNodes() bool {
	return len(s.groups) > 0 && s.installation.LacksKarpenter
}

func (s shownNodes) mayUseSpot(w *inventory.Workload) bool {
	return w.NeedsProof() && mayUse(w, s.spot)
}

// judge returns the answer about a workload on the nodes that no NodePool owns.
func (s shownNodes) judge(r resident, acceptsSpot bool) exposure.Workload {
	terms := s.termsFor(r.Workload)
	f := s.withOtherNodes(factsOf(r, s.installation, terms, s.now), r, terms)
	f.IsInNodePool, f.AcceptsSpot = s.hasPool[r.Workload], acceptsSpot
	return exposure.Judge(f.WithSetUp())
}

// planWithoutPool returns an entry for JSON that has all fields of a plan, and only a verdict about workloads.
func planWithoutPool(name string, v exposure.Verdict) Plan {
	p := planPool(&rotation.Snapshot{NodePool: rotation.NodePool{Object: rotation.Object{Name: name}}}, rotation.Decision{}, nil, nil, nil, time.Time{}, time.Time{})
	p.Assessment, p.AtRisk, p.Forecast = explain.Assess(), []NodeAtRisk{}, []PlanTurn{}
	p.OutsideWindow = v
	return p
}

func (r resident) judgeInAssumedPool(mayUseSpot, acceptsSpot bool, now time.Time) exposure.Workload {
	if !r.NeedsProof() {
		return exposure.WithoutProof(r.Subject, r.Outcome, r.Why)
	}
	f := factsOf(r, exposure.Installation{}, []gentle.Terms{gentle.InPool(gentle.NodePool{})}, now)
	f.DoNotDisrupt = r.whyKarpenterSpares(new(assumedLife))
	f.Pool = exposure.Pool{Consolidates: true, Drifts: true, Expires: true}
	f.MayUseSpot, f.AcceptsSpot = f.MayUseSpot || mayUseSpot, acceptsSpot
	return exposure.Judge(f.WithSetUp())
}

// HasOnlyWorkloads reports whether the answer says nothing about nodes.
func (a Answer) HasOnlyWorkloads() bool {
	return len(a.Plans) == 1 && a.Plans[0].NodePool == assumedPool
}
