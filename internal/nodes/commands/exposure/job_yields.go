package exposure

import (
	"fmt"
	"slices"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/waiters"
)

// A wait for a Job ends when another pod waits for its node. A plan promises no Job for which it can see that coming (N-509).

// JobTies are the other workloads that need what a Job holds.
type JobTies struct {
	// SharedWith is a workload that mounts the same Claim. Only one node can attach its volume, unless IsModeUnknown is set.
	SharedWith, Claim string
	IsModeUnknown     bool

	// JoinedBy is a workload whose pods have to run on the node of the Job. That can be the Job itself.
	JoinedBy string
}

// JobSurroundings is all that can end a wait for one Job in one NodePool.
type JobSurroundings struct {
	JobTies

	// Neighbours are the judged workloads of the NodePool.
	Neighbours []Workload
	// WhyNoRoom says why the NodePool may launch a node only when the old one has gone, or is "".
	WhyNoRoom string
}

// Among takes the promise from a Job that would otherwise finish.
func (w Workload) Among(s JobSurroundings) Workload {
	if why := s.whyJobYields(); w.Finishes && why != "" {
		w.Finishes, w.Why, w.Yields = false, why, why
	}
	return w
}

func (s JobSurroundings) whyJobYields() string {
	patience := human.Duration(waiters.Patience)
	switch {
	case s.SharedWith != "":
		return s.describeSharedVolume()
	case s.JoinedBy != "":
		return fmt.Sprintf("pods of %s have to join it on its node, so a drain ends it when one of them has been pending for %s", s.JoinedBy, patience)
	case s.WhyNoRoom != "" && len(s.Neighbours) > 0:
		return fmt.Sprintf("%s, so a drain ends it when a workload has been down without a node for %s", s.WhyNoRoom, patience)
	}
	return ""
}

func (s JobSurroundings) describeSharedVolume() string {
	shares := fmt.Sprintf("it shares the ReadWriteOnce claim %s with %s, so", s.Claim, s.SharedWith)
	if s.IsModeUnknown {
		shares = fmt.Sprintf("it shares the claim %s with %s, and if that is ReadWriteOnce,", s.Claim, s.SharedWith)
	}
	keepsNode := func(w Workload) bool {
		isLeftToRotations := slices.Contains(w.Proofs, ByHold) || slices.Contains(w.Proofs, ByLabel) || slices.Contains(w.Proofs, NoDrain)
		return w.Name == s.SharedWith && isLeftToRotations && !w.IsExposed()
	}
	if slices.ContainsFunc(s.Neighbours, keepsNode) {
		return shares + " a rotation begins after it, and ends it only if the node has no time left"
	}
	return shares + " Karpenter's drains end it, and only a rotation begins after it"
}

// AboutYieldingJobs returns a sentence for each of the first Jobs that a drain may end for the sake of other pods.
func (v Verdict) AboutYieldingJobs() (sentences []string) {
	const mostNamed = 2
	for _, w := range v.NotCounted {
		if w.Yields != "" {
			sentences = append(sentences, w.Name+": "+w.Yields+".")
		}
	}
	if more := len(sentences) - mostNamed; more > 0 {
		return append(sentences[:mostNamed], "Drains can also end "+human.Count(more, "other job")+" for the sake of other pods.")
	}
	return sentences
}
