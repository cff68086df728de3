package archtest

import (
	"os"
	"strings"
	"testing"
)

// People keep running a release and its alerts, and their links point to the main branch.
func TestLinksOfReleases(t *testing.T) {
	checked := 0
	for line := range strings.Lines(contents(t, "testdata/released-links.txt")) {
		link, releases, _ := strings.Cut(strings.TrimSpace(line), " ")
		if link == "" || link == "#" {
			continue
		}
		checked++
		file, anchor, _ := strings.Cut(link, "#")
		if text, err := os.ReadFile("../../" + file); err != nil {
			t.Errorf("%s, a link of %s: %v; leave a page there that says where the text went", link, releases, err)
		} else if anchor != "" && !anchors(string(text))[anchor] {
			t.Errorf("%s, a link of %s: the page has no such heading; add <a id=%q></a> where the text is now", link, releases, anchor)
		}
	}
	if checked < 100 {
		t.Errorf("the list has only %d links", checked)
	}
}
