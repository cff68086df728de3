package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestFilesAreNamedAsForKubectl(t *testing.T) {
	t.Chdir(t.TempDir())
	for file, pool := range map[string]string{"a.yaml": "a", "b.yaml": "b", "c,d.yml": "c", "[a].yml": "e"} {
		if err := os.WriteFile(file, []byte(poolWithNodes(pool, "", monthLong, nil)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for line, want := range map[string]string{
		"-f a.yaml,b.yaml":                `(?s)NodePool a\n.*NodePool b\n|names: \["a", "b"\]`,
		"-f *.yaml":                       `(?s)NodePool a\n.*NodePool b\n|names: \["a", "b"\]`,
		"-f c,d.yml -f [a].yml":           `(?s)NodePool c\n.*NodePool e\n|names: \["c", "e"\]`,
		"-f a.yaml,x.yaml":                ` x.yaml: `,
		"-f a.yaml -f *.json":             ` \*.json: `,
		"-f https://example.com/a,b.yaml": `a,b.yaml is a URL: .* -f -`,
		"-f a.yaml b.yaml":                `b.yaml is a file: write -f before each file`,
	} {
		for _, command := range [][]string{{"plan", "--all"}, {"init", "--window", "Sat 2-6", "--timezone", "UTC"}} {
			var out strings.Builder
			run(t.Context(), append(command, strings.Fields(line)...), strings.NewReader(""), &out, &out)
			if !regexp.MustCompile(want).MatchString(out.String()) {
				t.Errorf("%s %s:\n%s", command[0], line, &out)
			}
		}
	}
}
