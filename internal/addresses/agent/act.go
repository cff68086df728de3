package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
	"github.com/tasuki-io/tasuki/internal/addresses/config"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
	"github.com/tasuki-io/tasuki/internal/addresses/journal"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// maxRunning is how many attempts may be in progress. Those that a provider makes with one request count once.
const maxRunning = 16

// providerCall identifies the attempts that a provider makes with one request.
type providerCall struct {
	capture.Target
	capture.Verb
	id string // of an action that has a request of its own
}

func callOf(a *capture.Action) providerCall {
	c := providerCall{Target: a.Target, Verb: a.Verb}
	if !a.Target.JoinsChanges() || !a.Key.Address.IsValid() {
		c.id = a.ID()
	}
	return c
}

// hasRoomFor reports whether an attempt may begin beside those in progress.
func (a *Agent) hasRoomFor(action *capture.Action) bool {
	if n := a.calls[callOf(action)]; n > 0 {
		return n < provider.MaxTogether
	}
	return len(a.calls) < maxRunning
}

// raiseEpochs changes holders in the claims store. If another agent was faster, the next pass sees it.
func (a *Agent) raiseEpochs(ctx context.Context, bumps []capture.ClaimChange) error {
	if len(bumps) == 0 {
		return nil
	}
	raised, err := a.store.RaiseEpochs(ctx, bumps)
	if err != nil {
		return fmt.Errorf("raise %d epochs in the claims store: %w", len(bumps), err)
	}
	ours := map[capture.Key]capture.Claim{}
	for i, b := range bumps {
		if raised[i] {
			ours[b.Key] = b.To
			a.announcer.announceHolder(b, a.absent)
		}
	}
	return a.learnClaims(ctx, ours)
}

// writePlan writes the journal's part of a plan.
func (a *Agent) writePlan(ctx context.Context, p *capture.Plan) error {
	if len(p.Skips)+len(p.RemovedMarkers)+len(p.Releases)+len(p.NewActions)+len(p.Approvals)+len(p.Retries) == 0 {
		return nil
	}
	now := a.now()
	written, err := a.journal.ApplyPlan(ctx, p, now)
	if err != nil {
		return a.distrustJournal(fmt.Errorf("journal the plan: %w", err))
	}
	a.journalFailure = nil
	for _, action := range written.Actions {
		action.Updated = now
		a.view.RecordAction(action)
	}
	for _, release := range written.AddedMarkers {
		a.view.AddMarker(release)
	}
	for _, release := range written.RemovedMarkers {
		a.view.RemoveMarker(release)
	}
	a.announcer.announcePlan(written, a.decision.Drifts)
	return nil
}

// attempt is one try of an action that the journal has begun. It runs beside the passes and reads nothing that they change.
type attempt struct {
	agent     *Agent
	action    capture.Action
	profile   provider.Profile
	change    provider.Change
	untouched bool        // tasuki has never changed what the NIC has now
	proxy     *proxyEntry // only for an assignment on a LAN
	recheck   *recheck    // only for an assignment that replaces a holder with a fault

	expectsRoom bool // a release from the same NIC had not ended when it began

	// retiresAddress means that no pool listed the address when the attempt began.
	retiresAddress bool
	// isUnlistedHere means that the files of this host did not list it.
	isUnlistedHere bool
	// pools are those of the files when it began.
	pools []capture.Pool

	partsOfOthers []memberPart   // of its address, when it began
	placed        []capture.Part // by its calls
	isUnderWay    bool           // a call has made the first of two changes
}

// beginAttempt marks an action as running. It returns nil if the action may not run any more.
func (a *Agent) beginAttempt(ctx context.Context, planned capture.Action) (*attempt, error) {
	now := a.now()
	deadline := now.Add(capture.AttemptTimeout)
	action, stale, err := a.journal.StartAttempt(ctx, planned.ID(), now, deadline)
	if errors.Is(err, journal.ErrNotStartable) || errors.Is(err, journal.ErrNoAction) {
		return nil, nil
	}
	if err != nil {
		return nil, a.distrustJournal(fmt.Errorf("begin %s in the journal: %w", planned.ID(), err))
	}
	a.journalFailure = nil
	action.Updated, action.Deadline, action.NotBefore = now, deadline, planned.NotBefore
	// After a lost journal, this is also true of what tasuki has placed. Then an address stays, which costs no client.
	untouched := action.Verb.Acquires() && !a.view.MayHaveChanged(action.Key, action.Target)
	a.view.RecordAction(action)
	if stale.Code != "" {
		a.announcer.announceFenced(action, atExecution, stale)
		return nil, nil
	}
	a.running++
	a.begunInRun++
	if a.calls[callOf(&action)]++; a.calls[callOf(&action)] == 1 {
		a.rate(changesOf(action.Target)).noteBegin(now)
	}
	a.announcer.announceBegin(action)
	change := newProviderChange(a.config, a.memberNICs, &action)
	for _, t := range a.view.PlacedOn(action.Key) { // this host may have another NIC now
		if action.Verb == capture.Assign && t != action.Target {
			change.TakeFrom = append(change.TakeFrom, t.NIC)
		}
	}
	change.ReadFirst = change.ReadFirst || action.Verb == capture.Unassign && a.hasLeft(action.Key, action.Target)
	if nic := a.nics[action.Target]; untouched && (nic.Addresses[action.Key.Address] || nic.Forwards && !action.Key.Address.IsValid()) {
		change.ReadFirst = true // after a change without an answer, it would no longer be known what was there before
	}
	if untouched && action.Epoch == 1 && len(a.config.ProfileOf(action.Target).Scope.Ways()[action.Key.Address].RouteTables) > 0 {
		change.ReadFirst = true // otherwise the first attempt would write routes that are there already, and count the address as its own
	}
	change.IsUrgent = a.decision.Urgent[action.Key]
	change.Attachments = a.attachments.Of(action.Key)
	change.Parts = a.partsToRemove(&action)
	partsOfOthers := a.partsOfOthers(action.Key.Address)
	change.FormerTables = a.unnamedTables(partsOfOthers)
	return &attempt{
		agent: a, action: action, profile: a.config.ProfileOf(action.Target), change: change, untouched: untouched,
		proxy: a.proxyEntryOf(&action), expectsRoom: action.Verb == capture.Assign && a.isMakingRoom(action.Target),
		partsOfOthers: partsOfOthers, retiresAddress: action.ForgetsAttachments() && !a.isInAnyPool(claims.AttachmentsKey(action.Key)),
		isUnlistedHere: action.ForgetsAttachments() && a.poolOfRecord(claims.AttachmentsKey(action.Key)) == "", pools: a.config.Pools,
	}, nil
}

// hasLeft reports whether a NIC was seen without an address, long enough after this host had acquired it, and the traffic has had
// time to follow.
func (a *Agent) hasLeft(k capture.Key, t capture.Target) bool {
	k = a.view.PlacedAs(k)
	h, nic := a.view.History(k), a.nics[t]
	return nic.At.After(h.Since) && nic.At.Sub(h.Acquired.At) >= control.VisibleAfter && !nic.Addresses[k.Address] &&
		!a.now().Before(nic.TrafficEnds(k))
}

// isLost reports whether an address has left a NIC while this host cannot ask the claims store who has it.
func (a *Agent) isLost(k capture.Key, t capture.Target) bool {
	return a.view.MayHaveAddress(k.Address) && !a.HasLease() && a.hasLeft(k, t)
}

// result is how an attempt ended.
type result struct {
	journal.Ending
	outcome    provider.Outcome // "" if the provider was not called
	joined     bool             // the request of another attempt has made the change
	retryAfter time.Duration
	claim      capture.Claim // read after the call; zero if it could not be read
	permanent  bool          // it fails until a person changes something
	stale      capture.Reason

	misconfigured, lacksRoom, leavesParts bool // see provider.Result
}

// run calls the provider if the gate agrees, and asks the gate again before the second part of a change that has two. It
// ends by the deadline of the action.
func (t *attempt) run(ctx context.Context) result {
	ctx, cancel := context.WithTimeout(ctx, t.action.Deadline.Sub(t.agent.now()))
	defer cancel()
	if problem := t.agent.traffic.Findings().Failed[t.action.Key.Address]; problem != "" && t.action.Verb == capture.Assign {
		return result{permanent: true, Ending: journal.Ending{State: capture.Failed, Reason: "this host cannot serve the address: " + problem, Answered: true}}
	}
	for called := false; ; called = true {
		if err := t.readAttachments(ctx); err != nil {
			return result{Ending: journal.Ending{State: capture.Failed, Reason: err.Error(), Answered: true, Unasked: !called}}
		}
		if refusal := t.refuse(ctx); refusal != nil {
			refusal.Answered, refusal.Unasked = !called || t.action.Provider != "aws", !called // some route tables may lead here already
			return *refusal
		}
		answer, err := t.callProvider(ctx)
		if err != nil {
			return result{Ending: journal.Ending{State: capture.Failed, Reason: err.Error(), Answered: true, Unasked: !called}}
		}
		t.notePlaced(answer.Placed, answer.TakenFrom)
		t.isUnderWay = called
		t.agent.progress.noteOutcome(t.action.Target, answer.Outcome, t.agent.now())
		if answer.Outcome != provider.OutcomeAgain {
			r := resultOf(answer)
			r.Preexisting = t.untouched && !called && answer.Outcome == provider.OutcomeAlready
			if called && r.State != capture.Succeeded && t.action.Provider == "aws" { // a release has to undo the first part
				r.Answered = false
			}
			if t.action.Provider == capture.Linux {
				r.Answered = true                                                // the host itself has ended it, so it cannot take effect later
				r.Preexisting = r.Preexisting && t.action.Verb != capture.Assign // proxy entries that count are always those of tasuki
				r.Preexisting = r.Preexisting && !t.agent.lan.HasSwitchedOn(t.action.NIC)
			}
			r.claim, _ = t.agent.store.ReadClaim(ctx, t.action.Key) // without it, a late success is not reported as one
			return r
		}
	}
}

// refuse returns why the provider may not be called now, nil if it may.
func (t *attempt) refuse(ctx context.Context) *result {
	failed := func(format string, args ...any) *result {
		return &result{Ending: journal.Ending{State: capture.Failed, Reason: fmt.Sprintf(format, args...)}}
	}
	current, err := t.agent.store.ReadClaim(ctx, t.action.Key)
	if err != nil {
		return failed("the claims store did not say who holds %s now: %v", t.action.Key, err)
	}
	if current.Epoch < t.action.Epoch { // not stale: a later pass raises the epoch above what the store has lost
		return failed("the claims store has lost epoch %d of %s: it knows %s", t.action.Epoch, t.action.Key, current)
	}
	if stale := capture.Gate(current, t.action.Token); stale.Code != "" {
		return &result{stale: stale, Ending: journal.Ending{State: capture.Skipped, Reason: stale.String()}}
	}
	if !t.agent.HasLease() {
		return failed("the lease of node %s may have ended: it begins nothing until it is renewed", t.agent.node)
	}
	if t.profile.Provider == "" {
		r := failed("CloudProviderProfile %s is not configured: add it", t.action.ProviderRef)
		r.permanent = true
		return r
	}
	return nil
}

// confirm asks the store and the gate once more, right before a cloud gets the change. The answer holds as long as the lease.
func (t *attempt) confirm(ctx context.Context) (validUntil time.Time, err error) {
	if t.recheck != nil {
		if err := t.recheck.refuseIfRecovered(ctx); err != nil {
			return time.Time{}, err
		}
	}
	if refusal := t.refuse(ctx); refusal != nil {
		return time.Time{}, errors.New(refusal.Reason)
	}
	return t.agent.lease.end(), nil
}

// newProviderChange returns what an action asks of its provider. An address is taken only from NICs of members that share its holder, of
// members that have left the pool, and from the NIC that a person has allowed.
func newProviderChange(c *config.Config, known []capture.MemberNIC, a *capture.Action) provider.Change {
	change := provider.Change{ID: a.ID(), Verb: a.Verb, NIC: a.NIC, Address: a.Key.Address, ReadFirst: a.Attempts > 1}
	i := slices.IndexFunc(c.Pools, func(p capture.Pool) bool { return p.Name == a.Key.Pool })
	if i < 0 || a.Verb != capture.Assign {
		return change
	}
	takeFrom := func(nic string) {
		if a.Reassign && nic != "" && nic != a.NIC {
			change.TakeFrom = append(change.TakeFrom, nic)
		}
	}
	sharesHolder := map[string]bool{}
	for _, m := range c.Pools[i].Members {
		if sharesHolder[m.Node] = m.Domain() == a.Key.Domain; sharesHolder[m.Node] {
			takeFrom(m.Capture.NIC)
		}
	}
	for _, member := range known {
		switch shares, isMember := sharesHolder[member.Node]; {
		case member.Node == string(a.Holder) && member.Pool == a.Key.Pool && member.NIC != a.NIC: // this host replaces another one
			change.TakeFrom = append(change.TakeFrom, member.NIC)
		case shares || !isMember && member.Pool == a.Key.Pool: // the pool of a member may have had another name
			takeFrom(member.NIC)
		}
	}
	slices.Sort(change.TakeFrom)
	change.TakeFrom = slices.Compact(change.TakeFrom)
	for _, address := range c.Pools[i].Addresses {
		if address.Addr == a.Key.Address && address.TakeFrom != "" {
			change.TakeFrom = append(change.TakeFrom, address.TakeFrom)
		}
	}
	return change
}

func resultOf(answer provider.Result) result {
	r := result{outcome: answer.Outcome, joined: answer.Joined, retryAfter: answer.RetryAfter, Ending: journal.Ending{State: capture.Failed, Code: answer.Code, Reason: answer.Message, Answered: true}}
	r.lacksRoom, r.leavesParts = answer.LacksRoom, answer.LeavesParts
	switch answer.Outcome {
	case provider.OutcomeDone, provider.OutcomeAlready:
		r.State, r.Reason = capture.Succeeded, ""
	case provider.OutcomeThrottled: // not a failure
		r.State = capture.Approved
	case provider.OutcomePending: // the next attempt follows it
		r.State, r.Answered = capture.Approved, false
	case provider.OutcomePermanent, provider.OutcomeRefused:
		r.permanent, r.misconfigured = true, answer.Misconfigured
	case provider.OutcomeTaken:
		r.Taken = true
	case provider.OutcomeUnknown:
		r.Answered = false
	}
	return r
}

// endAttempt records how an attempt ended.
func (a *Agent) endAttempt(ctx context.Context, t *attempt, r result) error {
	a.running--
	if a.calls[callOf(&t.action)]--; a.calls[callOf(&t.action)] == 0 {
		delete(a.calls, callOf(&t.action))
	}
	if a.running == 0 {
		a.begunInRun = 0
	}
	a.noteParts(t.placed)
	if r.claim.Epoch > t.action.Epoch {
		if err := a.noteClaim(ctx, t.action.Key, r.claim); err != nil {
			return err
		}
	}
	if !r.joined {
		a.noteResult(changesOf(t.action.Target), r.outcome, r.retryAfter, t.action.Updated)
	}
	now := a.now()
	if a.progress.onlyLackedTime(&t.action, r.outcome, now) { // the next attempt continues it
		r.outcome = provider.OutcomePending
		r.State = capture.Approved
	}
	if r.lacksRoom && t.expectsRoom { // the release comes first
		r.outcome, r.State, r.permanent = provider.OutcomePending, capture.Approved, false
		a.needsRoom[t.action.Target] = true
	}
	if r.State == capture.Succeeded && !r.leavesParts {
		a.forgetRemovedParts(t.change.Parts)
	}
	if r.State == capture.Succeeded && t.action.Verb == capture.Assign && !a.nics[t.action.Target].Addresses[t.action.Key.Address] {
		a.announcer.announceCarried(t.action, t.change.Attachments)
	}
	a.noteRefusedMove(t, r)
	if r.outcome != provider.OutcomeUnknown || t.action.Attempts > 1 { // one lost call may still arrive, so the same host repeats it
		a.noteSetback(&t.action, r, now)
	}
	r.NotBefore = a.nextAttemptTime(&t.action, r, now)
	action, err := a.journal.FinishAttempt(ctx, t.action, r.Ending, now)
	if errors.Is(err, journal.ErrGivenUp) {
		return nil // its deadline had passed; the next attempt reads what it did
	}
	if err != nil {
		return a.distrustJournal(fmt.Errorf("record the end of %s in the journal: %w", t.action.ID(), err))
	}
	a.journalFailure = nil
	action.Updated, action.NotBefore = now, r.NotBefore
	a.view.RecordAction(action)
	t.noteProxyChange(r.State)
	superseded := a.view.CurrentClaim(action.Key).Epoch != action.Epoch
	a.announcer.announceResult(action, r, now.Sub(t.action.Updated), superseded)
	return nil
}

// nextAttemptTime returns when the next attempt may begin: later after each failure, and at random, so that not all begin at once.
func (a *Agent) nextAttemptTime(action *capture.Action, r result, now time.Time) time.Time {
	switch {
	case r.outcome == provider.OutcomePending:
		return now.Add(time.Second)
	case r.State == capture.Approved: // throttled: all calls of the profile share one rate
		return a.rate(changesOf(action.Target)).next
	case r.State != capture.Failed:
		return now
	}
	wait, urgentWait := min(time.Second<<min(action.Attempts-1, 10), time.Minute), 2*time.Second
	if r.permanent {
		wait = time.Minute
	}
	if r.permanent || r.Taken {
		urgentWait = 8 * time.Second
	}
	if action.Verb.Acquires() && time.Duration(action.Attempts)*urgentWait/2 < capture.PassingFault { // clients may be waiting
		wait = min(wait, urgentWait)
	}
	return now.Add(a.jitter(wait))
}
