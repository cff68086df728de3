package reason

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/tasuki-io/tasuki/internal/reference"
)

func TestRowsAreComplete(t *testing.T) {
	if len(byCode) != len(table) {
		t.Errorf("%d rows have only %d codes", len(table), len(byCode))
	}
	for _, r := range Table() {
		if r.Scope == 0 || r.Meaning == "" || r.Remedy == "" && r.Scope != OfRotation {
			t.Errorf("%s needs a scope, a meaning and a remedy", r.Code)
		}
		if r.NeedsPerson && r.Lasts == Passes && r.Scope < Fatal {
			t.Errorf("%s asks for a person although it passes", r.Code)
		}
	}
}

// runbookTables are the generated tables of the runbook, by their first line.
var runbookTables = []struct {
	head   string
	scopes []Scope
}{
	{"| reason | meaning | what to do |", []Scope{OfPool, OfCandidate}},
	{"| node is | meaning | what to do |", []Scope{OfNode, OfPods}},
	{"| reason | meaning |", []Scope{OfRotation}},
	{"| fatal: nothing is rotated | meaning | what to do |", []Scope{Fatal}},
	{"| warning | meaning | what to do |", []Scope{Obstacle, Warning}},
}

func TestReferenceOfReasons(t *testing.T) {
	raw, err := os.ReadFile("../../../docs/nodes/runbook.md")
	if err != nil {
		t.Fatal(err)
	}
	page, anchored := string(raw), map[string]bool{}
	for _, part := range runbookTables {
		before, rest, found := strings.Cut(page, "\n"+part.head+"\n")
		if !found {
			t.Fatalf("the runbook has no table that begins with %s", part.head)
		}
		columns := strings.Count(part.head, "|") - 1
		lines := []string{before, part.head, strings.Repeat("|---", columns) + "|"}
		for _, r := range slices.DeleteFunc(Table(), func(r Row) bool { return !slices.Contains(part.scopes, r.Scope) }) {
			cells := []string{"`" + string(r.Code) + "`", r.Meaning, r.Remedy}
			if anchor := strings.ToLower(string(r.Code)); !anchored[anchor] {
				anchored[anchor], cells[0] = true, fmt.Sprintf(`<a id=%q></a>%s`, anchor, cells[0])
			}
			lines = append(lines, "| "+strings.Join(cells[:columns], " | ")+" |")
		}
		_, after, _ := strings.Cut(rest, "\n\n")
		page = strings.Join(lines, "\n") + "\n\n" + after
	}
	reference.Keep(t, "nodes/runbook.md", page)
}
