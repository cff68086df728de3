package agent

import (
	"cmp"
	"log/slog"
	"math"
	"slices"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/capture"
	"github.com/tasuki-io/tasuki/internal/addresses/claims"
	"github.com/tasuki-io/tasuki/internal/addresses/config"
	"github.com/tasuki-io/tasuki/internal/addresses/control"
	"github.com/tasuki-io/tasuki/internal/addresses/journal"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// announcer tells people by log lines and metrics what was done. It is given what was written, never what is planned.
type announcer struct {
	log *slog.Logger
	*metrics
	leaseFailing bool // only for the goroutine that renews the lease
	contested    bool
}

// The metric `tasuki_capture_fenced_total` says where the gate refused an action.
const (
	atImport    = "import"    // it was planned, and not written to the journal
	atSweep     = "sweep"     // it was waiting in the journal
	atExecution = "execution" // it was about to begin
)

func newAnnouncer(log *slog.Logger, node string) *announcer {
	return &announcer{log: log.With("node", node), metrics: newMetrics()}
}

func (n *announcer) announceHolder(b capture.ClaimChange, absent capture.Absent) {
	args := []any{"key", b.Key.String(), "from", b.From.Holder.String(), "to", b.To.Holder.String(), "epoch", b.To.Epoch, "why", b.Why}
	former := string(b.From.Holder)
	switch r := absent.Reports[capture.PoolMember{Pool: b.Key.Pool, Node: former}]; {
	case absent.Dead[former]:
		args = append(args, "former", "dead")
	case absent.Drained[former]:
		args = append(args, "former", "drained")
	case r.Service != "" || r.Change != "":
		args = append(args, "former", cmp.Or(r.Service, r.Change))
	case r.Leaving:
		args = append(args, "former", "leaving")
	}
	n.log.Info("holder changed", args...)
}

// announceReports reports when this host has told the others that it cannot take addresses, or can again.
func (n *announcer) announceReports(before map[string]capture.Report, now map[string]capture.OwnReport) {
	for pool, r := range now {
		switch r.Change {
		case before[pool].Change:
		case "":
			n.log.Info("this host can take addresses again", "pool", pool)
		default:
			n.log.Warn("this host cannot take addresses: other members come first", "pool", pool, "why", r.Obstacle.String())
		}
	}
}

func (n *announcer) announcePlan(written journal.Receipt, drifts []capture.Drift) {
	for _, action := range written.Actions {
		switch {
		case action.State == capture.Skipped:
			n.announceFenced(action, atSweep, capture.ParseReason(action.Reason))
		case action.State == capture.Pending && action.Repair > 0:
			drift := capture.Drift{Kind: capture.DriftNotShown} // of a release, or on another NIC
			for _, d := range drifts {
				if d.Key == action.Key {
					drift = d
				}
			}
			n.drift.WithLabelValues(string(drift.Kind)).Inc()
			n.log.Warn("the provider does not show what was done: repairing", append(attributesOf(action), "drift", drift.Kind, "on", drift.On)...)
		case action.State == capture.Pending:
			n.log.Info("action planned", attributesOf(action)...)
		case action.State == capture.Approved && action.Unanswered > 0:
			n.log.Warn("an attempt has not ended in time: it is repeated", attributesOf(action)...)
		}
	}
	for _, s := range written.Refused {
		n.announceFenced(s.Action, atImport, s.Why)
	}
}

func (n *announcer) announceFenced(action capture.Action, where string, why capture.Reason) {
	n.fenced.WithLabelValues(where, string(why.Code)).Inc()
	n.log.Info("action fenced", append(attributesOf(action), "where", where, "why", why.String())...)
}

func (n *announcer) announceBegin(action capture.Action) {
	n.log.Info("action begins", append(attributesOf(action), "attempt", action.Attempts)...)
}

// announceResult reports how an attempt ended. A success is superseded if the epoch has risen in the meantime.
func (n *announcer) announceResult(action capture.Action, r result, took time.Duration, superseded bool) {
	if r.stale.Code != "" {
		n.announceFenced(action, atExecution, r.stale)
		return
	}
	outcome := string(r.outcome)
	if outcome == "" {
		outcome = "unasked"
	}
	n.actions.WithLabelValues(string(action.Verb), outcome).Inc()
	n.duration.WithLabelValues(string(action.Verb)).Observe(took.Seconds())
	args := append(attributesOf(action), "attempt", action.Attempts, "outcome", outcome, "seconds", took.Seconds())
	switch {
	case action.State == capture.Succeeded && superseded:
		n.log.Warn("action succeeded too late: the epoch has moved on, and what it did is repaired", args...)
	case action.State == capture.Succeeded:
		n.success.Set(float64(time.Now().Unix()))
		n.log.Info("action succeeded", args...)
		if action.Preexisting {
			n.log.Info("the NIC was like this before: it stays so when nobody holds the address any more", attributesOf(action)...)
		}
	case r.outcome == provider.OutcomePending:
		n.log.Info("the provider is still working on this action", args...)
	case r.outcome == provider.OutcomeThrottled:
		n.log.Info("the provider throttles this action: it is tried again", append(args, "code", r.Code, "again", action.NotBefore.UTC())...)
	default:
		n.log.Warn("action failed", append(args, "code", r.Code, "reason", action.Reason, "again", action.NotBefore.UTC())...)
	}
}

func attributesOf(a capture.Action) []any {
	return []any{"action", a.ID(), "key", a.Key.String(), "epoch", a.Epoch, "verb", a.Verb, "nic", a.NIC}
}

// announceStayingParts reports each part once that no pool names any more, and that this host leaves where it is.
func (n *announcer) announceStayingParts(before, now []capture.Part) {
	for _, part := range now {
		if !slices.Contains(before, part) {
			n.log.Warn("no pool names a part of an address any more, and this host leaves it where it is", "address", part.Address, "part", part.String())
		}
	}
}

// announceAttachments reports how the stored attachments of an address have changed.
func (n *announcer) announceAttachments(record capture.PoolMember, before, now []capture.Attachment) {
	for _, a := range now {
		var old capture.Attachment
		if i := slices.IndexFunc(before, a.IsSame); i >= 0 {
			old = before[i]
		}
		args := []any{"address", record.Node, "pool", a.Pool, "attachment", a.ID}
		switch {
		case a == old:
		case !a.Retired.IsZero():
			n.log.Info("an attachment has retired: it returns only with its address, and only in this pool", append(args, "until", a.Retired.Add(claims.RetiredFor))...)
		case a.Pool != old.Pool && old.Pool != claims.NoPool:
			n.log.Warn("the address brings an attachment into another pool: detach it if that pool must not have it", append(args, "from", old.Pool)...)
		case a.IsMissing:
			n.log.Warn("the provider refuses an attachment: the address goes on without it", args...)
		default:
			n.log.Info("the address has an attachment, which moves with it", args...)
		}
	}
	for _, a := range capture.WithoutAttachments(before, now) {
		n.log.Info("an attachment is forgotten", "address", record.Node, "pool", a.Pool, "attachment", a.ID)
	}
}

// announceCarried reports the attachments that an assignment has added to a NIC, or that a release is about to drop.
func (n *announcer) announceCarried(action capture.Action, all []capture.Attachment) {
	message := "an attachment has arrived with the address"
	if action.Verb == capture.Unassign {
		message = "the release detaches an attachment: the claims store keeps it for the next holder"
	}
	present, _ := capture.SplitAttachments(all)
	for _, a := range present {
		n.log.Info(message, append(attributesOf(action), "attachment", a.ID)...)
	}
}

// announceLease reports once that the lease cannot be renewed, and once that it can be again.
func (n *announcer) announceLease(err error, valid bool) {
	n.alive.Set(gauge(valid))
	switch failing := err != nil; {
	case failing && !n.leaseFailing:
		n.log.Warn("the lease is not renewed: when it has ended nothing new is begun, and others take over", "error", err)
	case !failing && n.leaseFailing:
		n.log.Info("the lease is renewed again")
	}
	n.leaseFailing = err != nil
}

// announceRate reports that a provider throttles a class of calls, or with 0 that it no longer does.
func (n *announcer) announceRate(c callClass, perSecond float64) {
	if perSecond > 0 {
		n.log.Info("the provider throttles: its calls begin one after the other", "providerRef", c.providerRef, "of", c.String(), "perSecond", math.Round(perSecond*10)/10)
		return
	}
	n.log.Info("the provider throttles no more", "providerRef", c.providerRef, "of", c.String())
}

// announceContests reports once that another member and this one take addresses from each other.
func (n *announcer) announceContests(contests []capture.Contest) {
	if len(contests) > 0 && !n.contested {
		c := &contests[0]
		n.log.Warn("another member takes what this one takes: their configurations differ", "addresses", len(contests), "first", c.Key.String(), "rival", c.Rival.String(), "turns", c.Turns)
	}
	n.contested = len(contests) > 0
}

func (n *announcer) announceConfig(c *config.Config, node string) {
	n.log.Info("configuration in force", "files", c.Files, "digest", c.Digest, "pools", len(c.Pools), "policy", control.SummarizePolicy(&c.Policy))
	if !c.HasMember(node) {
		n.log.Warn("this node is a member of no pool: it takes no address, and releases those that it has under this name: add it to a pool, or correct --node")
	}
}
