package verdict

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// score compares one plan with what the drains have done.
type score struct {
	withGap, withoutGap map[claim]int
	falseAllClears      map[string][]string // a line for each workload, by kind
}

func scoreOf(workloads []*workload, p plan, o outcome) score {
	s := score{map[claim]int{}, map[claim]int{}, map[string][]string{}}
	for _, w := range workloads {
		said := p[w.name]
		gap, hasGap := o.interrupted[w]
		if !hasGap {
			s.withoutGap[said.claim]++
			continue
		}
		s.withGap[said.claim]++
		if said.claim.isAllClear() {
			kind := kindOf(w, said.claim, gap)
			s.falseAllClears[kind] = append(s.falseAllClears[kind], fmt.Sprintf("%s, proofs %v: %s", w, said.Proofs, gap))
		}
	}
	return s
}

// kindOf groups false all-clears: a wrong judgement by how the pod ended, and a missing one by where the plan should have looked.
func kindOf(w *workload, said claim, gap interruption) string {
	switch {
	case said == calledSafe:
		return fmt.Sprintf("%s, but its last pod %s", said, gap.ending)
	case w.onNodeGroup:
		return fmt.Sprintf("%s: from a node group", said)
	case w.moment != atRest:
		return fmt.Sprintf("%s: %s", said, w.moment)
	}
	return fmt.Sprintf("%s: %s", said, w.owner)
}

func (s score) countFalseAllClears() (n int) {
	for _, lines := range s.falseAllClears {
		n += len(lines)
	}
	return n
}

func (s score) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "  %-14s %10s %8s\n", "", "with a gap", "without")
	for said := notMentioned; said <= warned; said++ {
		fmt.Fprintf(&text, "  %-14s %10d %8d\n", said, s.withGap[said], s.withoutGap[said])
	}
	fmt.Fprintf(&text, "  false all-clears: %d, of %d kinds\n", s.countFalseAllClears(), len(s.falseAllClears))
	for _, kind := range slices.Sorted(maps.Keys(s.falseAllClears)) {
		fmt.Fprintf(&text, "    %s\n      %s\n", kind, strings.Join(s.falseAllClears[kind], "\n      "))
	}
	return text.String()
}

func TestSilenceCountsAsAnAllClear(t *testing.T) {
	p, err := readPlan([]byte(`[
		{"outsideWindow": {
			"workloads": [{"workload": "Deployment a/w000"}, {"workload": "Deployment a/w001", "drains": [{"cause": "drift"}]}],
			"notJudged": [{"workload": "Fleet a/w002", "remedies": [{"action": "addLabel"}]}],
			"notCounted": [{"workload": "Job a/w003", "remedies": [{"action": "protectJob"}]}, {"workload": "Deployment a/w004"}]}},
		{"outsideWindow": {"workloads": [{"workload": "Deployment a/w001"}]}}]`))
	kit.Must(t, err)
	workloads := draw(1, 6)[0].workloads
	o := outcome{interrupted: map[*workload]interruption{}}
	for _, w := range workloads {
		o.interrupted[w] = interruption{ending: evicted}
	}
	s := scoreOf(workloads, p, o)
	want := map[claim]int{calledSafe: 1, warned: 2, notJudged: 1, notCounted: 1, notMentioned: 1}
	if diff := cmp.Diff(want, s.withGap); diff != "" || s.countFalseAllClears() != 3 {
		t.Errorf("want 3 false all-clears, got:\n%s%s", s, diff)
	}
}
