package report

import (
	"context"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/explain"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/forecast"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/finding"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
)

// Answer is all that the commands say about the future of a cluster. tasuki status, plan and explain, the web page and JSON only show it.
type Answer struct {
	Plans []Plan // in the order of the names of their NodePools

	OtherNodes *OtherNodes // nil if the answer does not cover the nodes that no NodePool owns
	Past       *Past       // nil unless WithPast has read it from a cluster
	stuck      stuckDrains // only tasuki status looks for them

	lacksTasuki bool // the cluster has neither the chart nor a policy

	explain.Assessment                 // the problems of all plans
	Doubts             []explain.Doubt // of all plans
}

// NewAnswer returns the answer that consists of these plans.
func NewAnswer(plans ...Plan) Answer {
	a := Answer{Plans: plans}
	for _, p := range plans {
		a.Problems = append(a.Problems, p.Problems...)
		a.Doubts = append(a.Doubts, p.Doubts...)
	}
	a.Assessment = explain.Assess(a.Problems)
	return a
}

// Node returns what happens to a NodeClaim. It is zero if the forecast neither replaces nor loses the node, and knows no risk.
func (a Answer) Node(name string) (prospect explain.Prospect) {
	for _, p := range a.Plans {
		for _, n := range p.AtRisk {
			if n.NodeClaim == name {
				prospect.AtRisk = n.Detail
			}
		}
		turn, isKnown := turnOf(name, p.Turns, p.further)
		switch {
		case turn.Lost != "":
			prospect.Lost = turn.Lost
		case isKnown:
			prospect.Start, prospect.Mode = turn.Start, turn.Mode
		}
	}
	return prospect
}

// IsBeforeInstallation reports whether somebody is at step 1 of the README, and has workloads that tasuki may protect.
func (a Answer) IsBeforeInstallation() bool {
	lacksTasuki := a.lacksTasuki
	if a.HasOnlyOtherNodes() {
		lacksTasuki = !a.OtherNodes.IsInstalled()
	}
	return lacksTasuki && !a.AsksForPerson() && a.OutsideWindow().Exposed > 0
}

// Gaps returns the workloads of all plans that will have a gap, sorted by name.
func (a Answer) Gaps() (all []ForetoldGap) {
	for _, p := range a.Plans {
		all = append(all, p.Gaps...)
	}
	return sortGaps(all)
}

// question says what an answer has to cover.
type question struct {
	pools    []string // empty means all
	from, to time.Time
	node     *rotation.NodeClaim // is followed until its deadline, also if that is later; may be nil
	advise   speedAdviser

	otherNodes *OtherNodes // gets the verdict about its workloads; nil leaves them uncounted
	stuck      stuckDrains

	isOnlyAboutNodes bool // it needs no verdict about workloads
	wantsFates       bool // Gaps and TwoPods of each plan
}

// usualQuestion returns the question of tasuki status and tasuki explain.
func usualQuestion(pools []string, now time.Time) question {
	return question{pools: pools, from: now, to: now.AddDate(0, 0, DefaultDays), advise: suggestSpeedIfQuick}
}

// facts is what the checks know about one NodePool.
type facts struct {
	remedies

	to              time.Time
	objects         *Objects
	controller      presence
	ofController    []explain.Problem
	installation    exposure.Installation
	residents       *residents
	stuck           stuckDrains
	decision        rotation.Decision          // of the controller, now
	plan            *Plan                      // without its problems and doubts
	uncertain       map[string]rotation.Reason // see uncertainNodes
	idle            []string                   // see idlePolicies
	judgesWorkloads bool                       // the question is not only about nodes
	isOfAll         bool                       // the question names no NodePools
}

// answerTo returns the plans, and what the question asks about other nodes.
func (o Objects) answerTo(ctx context.Context, pools []pool, controller presence, q question) (Answer, error) {
	plans, err := o.plan(ctx, pools, controller, q)
	a := NewAnswer(plans...)
	a.OtherNodes, a.stuck = q.otherNodes, q.stuck
	a.lacksTasuki = !o.FromFiles && len(o.Policies) == 0 && o.ChartPod(isOfChart) == nil
	if stuck := q.stuck.problemsOf(OtherNodesEntry); a.OtherNodes != nil && len(stuck) > 0 {
		a.OtherNodes.Assessment = explain.Assess(stuck, a.OtherNodes.Problems)
		a.OtherNodes.Conclusion = explain.Conclude(a.OtherNodes.headline(), a.OtherNodes.Doubts)
	}
	return a, err
}

// plan plays all pools together, and returns the plans of those that the question is about. Every Answer comes from here.
func (o Objects) plan(ctx context.Context, pools []pool, controller presence, q question) (plans []Plan, err error) {
	ofController := make([][]explain.Problem, len(pools)) // the forecast shows what a controller would do
	for i, p := range pools {
		ofController[i] = controllerProblems(p.Snapshot, controller, q.from)
	}
	snapshots := snapshotsToPlan(pools)
	f := facts{to: q.to, stuck: q.stuck, objects: &o, controller: controller, idle: o.idlePolicies(), isOfAll: len(q.pools) == 0, judgesWorkloads: !q.isOnlyAboutNodes}
	if !q.isOnlyAboutNodes {
		f.installation = o.installation(ctx, controller)
	}
	if f.residents, err = o.findResidents(ctx, pools, q); err != nil {
		return nil, err
	}
	if q.otherNodes != nil {
		if err := o.judgeOtherNodes(ctx, q.otherNodes, f.residents, q.from); err != nil || len(pools) == 0 {
			return nil, err
		}
	}
	// Every further read repeats its step, so the slow steps are separate.
	surveys := make([]survey, len(pools))
	for i, p := range pools {
		if surveys[i], err = p.survey(ctx, q); err != nil {
			return nil, err
		}
	}
	var turns, further [][]forecast.ExpectedRotation
	err = answer(ctx, pools, func() {
		turns = forecast.ForecastPools(snapshots, q.from, q.to)
		further = lookFurther(snapshots, turns, q.from, q.to)
		f.uncertain = uncertainNodes(snapshots, turns, q.from, q.to)
	})
	if err != nil {
		return nil, err
	}
	err = answer(ctx, pools, func() {
		plans = nil
		advice := finding.PaceAdvice(snapshots, func(pool string) bool { return isChosen(q.pools, pool) }, q.from)
		for i, s := range snapshots {
			if !isChosen(q.pools, s.NodePool.Name) {
				continue
			}
			faster := q.advise(s, turns[i], len(snapshots) > 1, q.from, q.to)
			f.remedies = remedies{s, q.from, faster, map[string][]finding.Hold{}}
			f.ofController = ofController[i]
			f.decision = finding.Decide(*s, q.from)

			plan := planPool(s, f.decision, surveys[i].findings, turns[i], further[i], q.from, q.to)
			plan.Choice = explainChoice(cluster.MatchingPolicies(o.NodePool(plan.NodePool), o.Policies), plan.Policy)
			plan.PaceAdvice = advice
			plan.Gaps, plan.TwoPods = surveys[i].gaps, surveys[i].twoPods
			plan.judge(f)
			plan.follow(q.node, snapshots, q.from)
			plans = append(plans, plan)
		}
	})
	return plans, err
}

// survey is what the present pods of a pool show, without a forecast.
type survey struct {
	findings []rotation.Reason
	gaps     []ForetoldGap
	twoPods  []string
}

func (p pool) survey(ctx context.Context, q question) (found survey, err error) {
	if !isChosen(q.pools, p.NodePool.Name) {
		return found, nil
	}
	if q.wantsFates {
		err = p.reading.Answer(ctx, func() { found.gaps, found.twoPods = fatesIn(p.Snapshot, q.from) })
		if err != nil {
			return found, err
		}
	}
	err = p.reading.Answer(ctx, func() { found.findings = finding.Preview(*p.Snapshot, q.from) })
	return found, err
}

// judge runs the checks, and fills the fields of the plan that are filters of their results.
func (p *Plan) judge(f facts) {
	f.plan = p
	p.Findings = f.withNewestImage()
	p.Assessment = f.assess()
	p.Doubts = f.doubts()
	p.AtRisk = p.nodesAtRisk()
	if f.judgesWorkloads {
		p.OutsideWindow = f.judgeWorkloads()
		p.addMissingBudgets(f)
	}
	p.Forecast = p.planTurns(f.now)
	p.Notes = append(p.Notes, f.objects.lossNotes(f.pool, *p)...)
	p.Conclusion = explain.Conclude(NewAnswer(*p).Headline(), p.Doubts)
}

// addMissingBudgets comes after the verdict, which knows the replicas that leave in turns.
func (p *Plan) addMissingBudgets(f facts) {
	if f.validPolicy() == nil {
		return
	}
	exposed := p.OutsideWindow.ExposedTo(exposure.Consolidation, exposure.Drift)
	if found := finding.MissingBudgets(f.pool, exposed); found.Applies() {
		p.Findings = append(p.Findings, found.Finding())
		p.Assessment = f.assess()
	}
}

// follow lets the forecast of all pools go on until it replaces or loses a node, which may be nil.
func (p *Plan) follow(c *rotation.NodeClaim, pools []*rotation.Snapshot, now time.Time) {
	if c == nil || c.ExpireAfter == nil || !c.Deleting.IsZero() {
		return
	}
	_, isKnown := turnOf(c.Name, p.Turns, p.further)
	if isKnown {
		return
	}
	end := times.LaterOf(now, c.Deadline()).Add(time.Second)
	forecast.Foresees(pools, now, end, func(_ int, turn forecast.ExpectedRotation) bool {
		if turn.NodeClaim != c.Name {
			return false
		}
		p.further = append(slices.Clip(p.further), turn)
		return true
	})
}

// turnOf returns the entry of a NodeClaim in the first forecast that has one.
func turnOf(name string, forecasts ...[]forecast.ExpectedRotation) (forecast.ExpectedRotation, bool) {
	for _, turn := range slices.Concat(forecasts...) {
		if turn.NodeClaim == name {
			return turn, true
		}
	}
	return forecast.ExpectedRotation{}, false
}
