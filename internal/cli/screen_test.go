package cli

import (
	"fmt"
	"strings"
	"testing"
)

func TestFold(t *testing.T) {
	for line, want := range map[string]string{
		"it fits   as it is": "it fits   as it is",
		"  a sentence that is longer than the forty columns": "  a sentence that is longer than the\n    forty columns",
		"  label  a value that is longer than its column is": "  label  a value that is longer than\n           its column is",
		"a label that leaves hardly room    for its value":   "a label that leaves hardly room  for\n  its value",
		"a-namespace-with-a-long-name/and-the-name-of-a-pod": "a-namespace-with-a-long-name/\n  and-the-name-of-a-pod",
		"  kubectl annotate node a-node example.com/a-mark-": "  kubectl annotate node a-node \\\n    example.com/a-mark-",
		"name  " + strings.Repeat("é", 50):                   "name\n  " + strings.Repeat("é", 38) + "\n  " + strings.Repeat("é", 12),
	} {
		if got := Fold(line, 40); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
}

func TestNarrowTableBecomesParagraphs(t *testing.T) {
	for width, want := range map[int]string{
		0:  "NODE                       LAST  STATE\na-node-with-a-long-name-1  -     waiting for a turn\n",
		60: "NODE                       LAST  STATE\na-node-with-a-long-name-1  -     waiting for a turn\n",
		40: "node: a-node-with-a-long-name-1;\n  state: waiting for a turn\n",
	} {
		var out strings.Builder
		table := NewTable(&Screen{Out: &out, Width: width})
		fmt.Fprint(table, "NODE\tLAST\tSTATE\na-node-with-a-long-name-1\t-\twaiting for a turn\n")
		if err := table.Flush(); err != nil || out.String() != want {
			t.Errorf("in %d columns: %v\n%s", width, err, &out)
		}
	}
}

func TestNarrowTableMakesOnlyTheCutsThatItNeeds(t *testing.T) {
	for width, want := range map[int]string{
		50: "NODE AGE STATE general-purpose-arm64-on-demand 3d due general-purpose-amd64-on-demand 4d due",
		40: "NODE STATE general-purpose-arm64-on-demand due general-purpose-amd64-on-demand due",
		27: "NODE STATE genera\u2026m64-on-demand due genera\u2026d64-on-demand due",
	} {
		var out strings.Builder
		table := NewTable(&Screen{Out: &out, Width: width}, Drop("AGE"), Shorten("NODE", 20))
		fmt.Fprint(table, "NODE\tAGE\tSTATE\ngeneral-purpose-arm64-on-demand\t3d\tdue\ngeneral-purpose-amd64-on-demand\t4d\tdue\n")
		if err := table.Flush(); err != nil || strings.Join(strings.Fields(out.String()), " ") != want {
			t.Errorf("in %d columns: %v\n%s", width, err, &out)
		}
	}
}
