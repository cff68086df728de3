package agent

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// runPass observes, decides and acts. The caller runs the attempts that it returns, and passes each result to endAttempt.
func (a *Agent) runPass(ctx context.Context) (begun []*attempt, err error) {
	defer func() { a.endPass(ctx, err) }()
	if err := a.catchUp(ctx); err != nil {
		return nil, err
	}
	if err := a.adoptAttachments(ctx); err != nil {
		return nil, err
	}
	if err := a.followRenames(ctx); err != nil {
		return nil, err
	}
	if err := a.followListings(ctx); err != nil {
		return nil, err
	}
	a.observeLAN()
	a.probePeers(ctx)
	a.recallOwnReport()
	a.followParts()
	a.assessSelf()
	if err := a.publishReport(ctx); err != nil {
		return nil, err
	}
	if err := a.publishMembers(ctx); err != nil {
		return nil, err
	}
	if err := a.publishAttachments(ctx); err != nil {
		return nil, err
	}
	plan := a.decide()
	a.announcer.announceContests(a.decision.Contests)
	if err := a.raiseEpochs(ctx, plan.ClaimChanges); err != nil {
		return nil, err
	}
	if err := a.writePlan(ctx, plan); err != nil {
		return nil, err
	}
	for i := range plan.Starts {
		if !a.hasRoomFor(&plan.Starts[i]) {
			continue // the next result makes room, and leads to a pass
		}
		t, err := a.beginAttempt(ctx, plan.Starts[i])
		if err != nil {
			return begun, err
		}
		if t != nil {
			begun = append(begun, t)
		}
	}
	a.addRechecks(begun)
	together := map[providerCall]int{}
	for _, t := range begun {
		together[callOf(&t.action)]++
	}
	for _, t := range begun {
		t.change.Together = together[callOf(&t.action)]
	}
	return begun, nil
}

// catchUp learns what the journal and the claims store have now.
func (a *Agent) catchUp(ctx context.Context) error {
	if a.journalUnsure {
		if err := a.loadJournal(ctx); err != nil {
			return fmt.Errorf("read the journal: %w", err)
		}
	}
	if !a.HasLease() { // others may take over: see first what they did
		if err := a.regainLease(ctx); err != nil {
			return err
		}
	}
	state, err := a.observe(ctx)
	if err == nil && !slices.Contains(state.Alive, a.node) { // as after a restore: the others would claim back whatever this node claims
		a.lease.noteLost(a.now())
		if err = a.renewLease(ctx); err == nil {
			state, err = a.observe(ctx)
		}
	}
	if err != nil {
		return err
	}
	return a.remember(ctx, state)
}

// storeWaitAtBoot is how long a pass waits for the claims store while clients wait for this host to read its NIC. keepLease still gives a
// slow store its time.
const storeWaitAtBoot = time.Second

// regainLease renews the lease. Reads of a NIC begin and end between passes, so a silent store must not hold up a host that has booted.
func (a *Agent) regainLease(ctx context.Context) error {
	if a.lacksOwnAddress() {
		a.prepareTraffic()
	}
	if len(a.traffic.Findings().Withheld) == 0 {
		return a.renewLease(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, storeWaitAtBoot)
	defer cancel()
	return a.renewLease(ctx)
}

// endPass does what must not depend on the success of a pass. The cloud goes on sending traffic to this host, and a new attempt has to find
// the host prepared.
func (a *Agent) endPass(ctx context.Context, failure error) {
	if failure == nil {
		if a.prepareTraffic(); a.journalBlocks {
			a.journalBlocks, a.decision.Wake = false, a.now()
		}
		return
	}
	a.journalBlocks = a.journalUnsure && (a.journalBlocks || a.passFailure != nil) // one failure may be over at once
	if a.assessSelf(); a.journalBlocks && a.HasLease() && len(a.reports) > 0 {
		_ = a.publishReport(ctx) // the others must not wait for this host; the next pass tries again
	}
}
