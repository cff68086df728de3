package gentle

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/drainer"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/jobs"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/times"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
)

// Terms are what a node means for the pods that a drain takes from it. They are all that differs between a NodePool and any other node.
type Terms struct {
	deadlines
	capacity

	mayHandOver bool // the controller has the rights for that
	isExempt    bool // its policy hands over only the pods whose owners ask for that
	hasNoSurge  bool // its policy says that no further node can come

	// getsNodes is set if a NodePool launches a node for each successor. Otherwise nothing promises one (N-372).
	getsNodes bool
	// hasRounds is set if Karpenter drains the node, which evicts DaemonSets and critical pods only when the others are gone.
	hasRounds bool
	// hasLateNotice is set if the end of the node has come closer during its drain.
	hasLateNotice bool
	// launch is how long a successor first waits for that node.
	launch time.Duration

	jobs jobs.Wait
}

// TermsOf returns the terms of a node that somebody drains. It reads nothing of the cluster.
func TermsOf(in Input) Terms {
	t := Terms{mayHandOver: in.MayHandOver}
	if in.Owner == nil {
		t.capacity = capacityOf(in.Node.Labels)
		t.callers = marksOf(in.Node).Patience()
		// Nothing shows a notice of the cloud, so each drain without a known cause counts as one.
		if !marksOf(in.Node).IsScaledDown() {
			t.notice = drainer.NoticeOn(in.Node.Labels).Lasts
		}
		return t
	}
	claim, pool := in.Owner.Claim, in.Owner.Pool
	t.capacity = capacityOf(claim.Labels)
	if !claim.leavesByChoice() {
		t.notice = drainer.NoticeOn(claim.Labels).Lasts
	}
	if claim.Deleting.IsZero() {
		t.callers = drainer.Marks{CordonedBy: in.Node.CordonedBy}.Patience()
	}
	t.nodeEnds = claim.endOfNode(t.notice)
	t.getsNodes = !pool.IsStatic
	t.hasRounds = !claim.Deleting.IsZero()
	t.jobs = waitForJobs(in)
	t.isExempt = pool.IsExempt
	t.hasNoSurge = t.getsNodes && pool.HasNoSurge
	return t
}

// PresentTerms is TermsOf with what the cluster shows about the drain that is under way.
func PresentTerms(in Input) Terms { return TermsOf(in).afterNotice(in).inGroup(in) }

// afterNotice returns the terms of a node that the cloud may have claimed after Karpenter began to remove it for a reason of its own (N-394).
func (t Terms) afterNotice(in Input) Terms {
	if in.Owner == nil || !in.Owner.leavesByChoice() {
		return t
	}
	notice := drainer.NoticeOn(in.Owner.Labels)
	if notice.Event == "" {
		return t
	}
	if at := in.Cluster.NoticeOf(in.Owner.Name, notice.Event); !at.IsZero() {
		t.nodeEnds = times.EarlierOf(t.nodeEnds, at.Add(notice.Lasts))
		t.hasLateNotice = true
	}
	return t
}

// inGroup returns the terms of a node whose group EKS may be deleting (N-370). A node of that group that nobody drains rules this out.
func (t Terms) inGroup(in Input) Terms {
	drained := in.Node
	if !drained.IsOther || !drained.Unschedulable || !marksOf(drained).MayEndWithGroup(in.IsAskedByEKS) {
		return t
	}
	for _, n := range in.Cluster.ClusterNodes() {
		if drainer.GroupOf(n.Labels) == drainer.GroupOf(drained.Labels) && !n.IsDrained {
			return t
		}
	}
	t.callers = append(t.callers, drainer.PatienceOfDeletion())
	return t
}

// LimitOfDeletion returns how long the deletion of the node's group lets its pods stay, and false if the node is in no such group.
func LimitOfDeletion(n view.Node) (time.Duration, bool) {
	return drainer.GroupDeletion.GivesUp, n.IsOther && drainer.GroupOf(n.Labels) != ""
}

func marksOf(n view.Node) drainer.Marks {
	return drainer.Marks{Labels: n.Labels, Taints: n.Taints, CordonedBy: n.CordonedBy}
}

// DrainedSince returns when Kubernetes has tainted the node for its cordon, or cluster-autoscaler for its removal. That may be the zero time.
func DrainedSince(n view.Node) time.Time {
	since := marksOf(n).ScaledDownAt()
	for _, t := range n.Taints {
		if t.Key == corev1.TaintNodeUnschedulable && t.TimeAdded != nil {
			since = times.LaterOf(since, t.TimeAdded.Time)
		}
	}
	return since
}

// endOfNode returns when the pods of a node that is being deleted or rebooted can end with it, or the zero time.
func (c Claim) endOfNode(notice time.Duration) (end time.Time) {
	if c.Deleting.IsZero() {
		return c.RebootsAt
	}
	if c.GracePeriod != nil {
		end = c.Deleting.Add(*c.GracePeriod)
	}
	if notice > 0 {
		end = times.EarlierOf(end, c.Deleting.Add(notice))
	}
	return times.EarlierOf(end, c.ForcedAt)
}

// leavesByChoice reports whether Karpenter removes the node for a reason that is known: consolidation, drift, expiry or a rotation.
func (c Claim) leavesByChoice() bool {
	if c.Deleting.IsZero() {
		return false
	}
	hasExpired := c.ExpireAfter != nil && !c.Deleting.Before(c.Created.Add(*c.ExpireAfter))
	return hasExpired || !c.Disrupted.IsZero() || c.IsRotated
}
