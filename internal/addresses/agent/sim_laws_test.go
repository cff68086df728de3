package agent

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// simLaws watch a world and remember the first invariant that it breaks. They know nothing of
// Decide and Gate.
type simLaws struct {
	holders      map[simEpoch]capture.Holder
	facts        map[simRecord]simFacts // of its node, when a record was written
	clientsJudge bool                   // the laws of a clientWorld say which takeovers are right
	backups      bool                   // the store was once restored
}

type simEpoch struct {
	store string
	key   capture.Key
	epoch capture.Epoch
}

func (s *sim) breaks(format string, args ...any) {
	if s.broken == "" {
		s.broken = fmt.Sprintf(format, args...)
		s.note("BROKEN: %s", s.broken)
	}
}

// restored is what a backup in the place of the store excuses: epochs that were given away
// since are forgotten, and given away again by whoever has not heard of them.
func (l *simLaws) restored() { l.backups = true }

func takes(v capture.Verb) bool { return v == capture.Assign || v == capture.EnableForwarding }

// I1, I2: an epoch rises by one, and has one holder.
func (s *sim) bumped(n *simNode, b capture.ClaimChange) {
	reseed := b.Why == capture.CauseReseed
	continues := s.continuesOtherName(b)
	if b.To.Epoch != b.From.Epoch+1 && !reseed && !continues || b.To.Epoch <= b.From.Epoch {
		s.breaks("I1: the epoch of %s goes from %d to %d", b.Key, b.From.Epoch, b.To.Epoch)
	}
	if b.To.Holder == b.From.Holder && !reseed {
		s.breaks("I1: the epoch of %s rises although %s keeps it", b.Key, b.To.Holder)
	}
	if reseed {
		s.happens("reseed")
		if !s.laws.backups && !n.usedUp(b) {
			s.breaks("I1: %s reseeds %s, and the store has lost nothing", n.name, b.Key)
		}
	}
	if known := n.disk.known[b.Key]; known.Epoch > b.From.Epoch {
		s.happens("law: above what the journal knows")
		if b.To.Epoch <= known.Epoch {
			s.breaks("I1: %s raises %s to %d, and knows %d", n.name, b.Key, b.To.Epoch, known.Epoch)
		}
	}
	if b.To.Holder == capture.None {
		s.happens("through none")
	}
	s.checkTakeover(n, b, reseed)
	at := simEpoch{s.store.name, b.Key, b.To.Epoch}
	if h, ok := s.laws.holders[at]; ok && h != b.To.Holder {
		s.breaks("I2: epoch %d of %s has two holders, %s and %s", b.To.Epoch, b.Key, h, b.To.Holder)
	}
	s.laws.holders[at] = b.To.Holder
}

// continuesOtherName reports whether an epoch rises at most to the one after an epoch that the address has under another key.
func (s *sim) continuesOtherName(b capture.ClaimChange) bool {
	for other, claim := range s.store.claims {
		if other.Address == b.Key.Address && other != b.Key && (b.From.Epoch == 0 || b.To.Epoch <= claim.Epoch+1) {
			return true
		}
	}
	return false
}

// checkTakeover checks that a node may take an address from its holder. If the holder is alive, it must be drained, leaving or unable
// to act, or the pool must be split, or the node must have the address already or a better priority. What the holder reports
// excuses nothing: see simFacts.
func (s *sim) checkTakeover(n *simNode, b capture.ClaimChange, reseed bool) {
	from := s.find(string(b.From.Holder))
	if from == nil || from == n || n.host != nil || b.To.Holder != capture.Holder(n.name) || reseed || s.laws.clientsJudge {
		return
	}
	var ours, theirs *capture.Member
	for i := range n.loop.config.Pools {
		for j := range n.loop.config.Pools[i].Members {
			switch m := &n.loop.config.Pools[i].Members[j]; m.Node {
			case n.name:
				ours = m
			case from.name:
				theirs = m
			}
		}
	}
	if ours == nil || theirs == nil || theirs.Drain || slices.Contains(n.loop.storeState.Drained, from.name) || ours.Priority < theirs.Priority {
		return
	}
	switch facts := n.heard[from.name]; {
	case facts.leaves && !n.toldToLeave:
		s.happens("taken from a node that leaves")
		return
	case facts.hindered:
		s.happens("taken from a node that cannot act")
		return
	case facts.foundTaken && s.cloud.hasBeenOn(b.Key.Address, n.nic):
		s.happens("claimed where it is")
		return
	}
	for key, claim := range n.loop.storeState.Claims {
		if key.Address.IsValid() && key != b.Key && key.Domain == b.Key.Domain && claim.Holder != b.From.Holder && claim.Holder != capture.None {
			s.happens("split pool")
			return
		}
	}
	if s.happens("seized"); slices.Contains(n.alive, from.name) {
		s.breaks("C10: %s takes %s from %s, which is alive", n.name, b.Key, from.name)
	}
}

// usedUp says whether a node has acted on the same address at the epochs that it jumps over: a
// placement group had another name then.
func (n *simNode) usedUp(b capture.ClaimChange) bool {
	for _, row := range n.disk.rows {
		if row.Key.Pool == b.Key.Pool && row.Key.Address == b.Key.Address && row.Key.Domain != b.Key.Domain && row.Epoch == b.To.Epoch-1 {
			return true
		}
	}
	return false
}

// I7: what has succeeded never runs again, and what is over stays so.
func (s *sim) committed(n *simNode, before, after capture.Action) {
	switch before.State {
	case capture.Succeeded:
		if after.State != capture.RolledBack {
			s.breaks("I7: %s has succeeded and becomes %s", after.ID(), after.State)
		}
	case capture.Skipped, capture.RolledBack:
		s.breaks("over: %s was %s and becomes %s", after.ID(), before.State, after.State)
	case capture.Running:
		if now := n.readings[len(n.readings)-1]; after.State == capture.Approved && after.Attempts == before.Attempts && after.Unanswered == before.Unanswered && after.NotBefore.IsZero() {
			if s.happens("resume"); now.Before(before.Deadline) {
				s.breaks("deadline: %s is repeated %s before its attempt has certainly ended", after.ID(), before.Deadline.Sub(now))
			}
		}
	}
	switch {
	case after.State == capture.Succeeded && after.Attempts == 0:
		s.breaks("over: %s succeeds without an attempt", after.ID())
	case after.State == capture.Skipped:
		s.happens("skip")
	case after.State == capture.Failed:
		s.happens("failed")
	case after.State == capture.Pending && after.Repair > 0:
		s.happens("repair")
	}
	if strings.Contains(after.Reason, simSecret) {
		s.breaks("I12: the journal of %s has a secret", n.name)
	}
}

// Markers are for releases that are planned.
func (s *sim) marked(n *simNode, marks []capture.Marker) {
	for _, m := range marks {
		if row, there := n.disk.rows[m.ID()]; !there || takes(m.Verb) || row.Verb != m.Verb {
			s.breaks("marker: %s marks %s, which is no release that it has planned", n.name, m.ID())
		}
		s.happens("marker")
	}
}

// A marker goes when its release has succeeded, or when another epoch or holder makes it stale.
func (s *sim) unmarked(n *simNode, m capture.Marker) {
	known := n.disk.known[m.Key]
	if known.Epoch != m.Epoch || known.Holder == m.Holder {
		return
	}
	for _, row := range n.disk.rows {
		if row.Key == m.Key && row.Verb == m.Verb && row.Epoch == m.Epoch && row.Target == m.Target && row.Repair >= m.Repair &&
			(row.State == capture.Succeeded || row.State == capture.RolledBack) {
			return
		}
	}
	s.breaks("marker: %s drops the marker %s, whose release is %s at epoch %d", n.name, m.ID(), n.disk.rows[m.ID()].State, known.Epoch)
}

// preexisted reports whether a NIC had an address before tasuki. Then it keeps the address, and forwards again as it did before.
func (d *simDisk) preexisted(a capture.Action) bool {
	for _, row := range d.rows {
		if row.Preexisting && row.Key == a.Key && row.Target == a.Target && row.Verb == a.Verb {
			return true
		}
	}
	return false
}

// An attempt begins when the policy permits, in a budget, after the last one about the same
// line has certainly ended.
func (s *sim) begins(n *simNode, a capture.Action) {
	id := a.ID()
	before, now := n.disk.rows[id], n.readings[len(n.readings)-1]
	if n.policy.forbids(&a, n.readings) {
		s.breaks("policy: %s begins %s, and the policy (%+v) forbids it", n.name, id, n.policy)
	}
	if n.policy.approval && before.State == capture.Pending {
		s.breaks("policy: %s begins %s, and nobody has approved it", n.name, id)
	}
	if now.Before(before.NotBefore) {
		s.breaks("backoff: %s begins %s %s before its backoff is over", n.name, id, before.NotBefore.Sub(now))
	}
	for _, o := range n.disk.rows {
		if o.Key == a.Key && o.State == capture.Running && now.Before(o.Deadline) {
			s.breaks("busy: %s begins %s while %s is under way", n.name, id, o.ID())
		}
		if n.host == nil && a.Verb == capture.DisableForwarding && o.Target == a.Target && o.Verb == capture.Assign && o.State == capture.Succeeded && n.disk.captured(o) && !n.disk.preexisted(o) {
			s.breaks("C7: %s begins %s while it has captured %s there", n.name, id, o.Key.Address)
		}
	}
	if !slices.Contains(n.nics(), a.NIC) {
		s.breaks("I5: %s is on somebody else's NIC", id)
	}
	if n.begun++; n.begun > n.policy.budget {
		s.breaks("budget: %s begins %d actions in a run, and may %d", n.name, n.begun, n.policy.budget)
	}
	n.fresh = append(n.fresh, simTry{id, a.Attempts})
}

// lists reports whether an address is in the configuration that a node has in force.
func (n *simNode) lists(a netip.Addr) bool {
	if n.loop == nil {
		return false
	}
	for p := range n.loop.config.MembershipsOf(n.name) {
		if slices.ContainsFunc(p.Addresses, func(l capture.Address) bool { return l.Addr == a }) {
			return true
		}
	}
	return false
}

// captured reports whether the last success about an address on a NIC is that of its assignment.
func (d *simDisk) captured(a capture.Action) bool {
	for _, id := range slices.Backward(d.order) {
		if o := d.rows[id]; o.Key == a.Key && o.Target == a.Target && o.State == capture.Succeeded {
			return o.Verb == capture.Assign && !o.Preexisting
		}
	}
	return false
}

// I3, I5, I8: a call is made under the claim that was read since the attempt began, and since its
// last call. It takes for the holder, or from somebody who is not.
func (s *sim) asked(n *simNode, q provider.Change) {
	read := s.current.read
	s.current.read = nil
	row, ok := n.disk.rows[q.ID]
	holder := capture.Holder(n.name)
	switch {
	case !ok:
		s.breaks("begun: %s calls %s, which is not in its journal", n.name, q.ID)
	case read == nil:
		s.breaks("I3: %s calls %s without a read of the store", n.name, q.ID)
	case q.DryRun:
	case n.clock >= n.until:
		s.breaks("C10: %s calls %s, and its lease may have ended", n.name, q.ID)
	case read.Epoch != row.Epoch:
		s.breaks("I3: %s calls %s at epoch %d", n.name, q.ID, read.Epoch)
	case takes(row.Verb) && read.Holder != holder:
		s.breaks("I3: %s calls %s, and the holder is %s", n.name, q.ID, read.Holder)
	case !takes(row.Verb) && read.Holder == holder:
		s.breaks("I5: %s calls %s, and is the holder", n.name, q.ID)
	case !slices.Contains(n.nics(), q.NIC):
		s.breaks("I5: %s calls %s about somebody else's NIC", n.name, q.ID)
	// Only in worlds that a test leads: in others, the configuration may have changed since the decision.
	case s.seed == 0 && row.Verb == capture.Unassign && slices.Contains(n.alive, string(read.Holder)) && n.lists(q.Address) && n.disk.captured(row) && s.cloud.on[q.Address] == q.NIC && s.cloud.age(q.Address) > 2*simLag:
		s.breaks("A-43: %s releases %s, and %s does not have it yet", n.name, q.Address, read.Holder)
	case s.current.try.id != q.ID:
		s.breaks("begun: %s calls %s, which was never begun", n.name, q.ID)
	case !q.ReadFirst && s.current.try.attempt > 1:
		s.breaks("again: %s calls %s again and does not ask for a look first", n.name, q.ID)
	}
	if row.Undoes != "" {
		s.happens("undo runs")
	}
	if row.State != capture.Running {
		s.happens("given up and calls")
	}
	if current := s.store.claims[row.Key]; current.Epoch != row.Epoch {
		s.happens("overtaken between read and call")
	}
}
