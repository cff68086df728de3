package reason

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/tasuki-io/tasuki/internal/reference"
)

// section is one table of the page of reasons.
type section struct {
	title, intro string
	on           string // the heading of the column for Notice.On; empty if there is none
	words        []Notice
}

func rowsOf(scopes ...Scope) (words []Notice) {
	for _, r := range Table() {
		if slices.Contains(scopes, r.Scope) {
			words = append(words, Notice{Code: r.Code, Meaning: r.Meaning, Remedy: r.Remedy})
		}
	}
	return words
}

func sections() []section {
	return []section{
		{title: "Why no rotation starts", words: rowsOf(OfPool, OfCandidate),
			intro: "The log line `no rotation candidate` has a `reason`. It is the first of these that applies. `tasuki explain nodepool NAME` shows it, too."},
		{title: "Why a node is not replaced", words: rowsOf(OfNode, OfPods)},
		{title: "Why a rotation waits", words: rowsOf(OfRotation),
			intro: "If the replacement is ready but the drain would do harm now, the reason is `disruptionInProgress`, `workloadAtRisk` or `drainBlocked`."},
		{title: "Events", on: "on", words: WarningEvents(), intro: "These Events are Warnings. So is every [finding](#findings)."},
		{title: "Normal Events", words: NormalEvents(), intro: "You can ignore these."},
		{title: "Findings", words: rowsOf(Obstacle, Warning),
			intro: "A finding is a problem of a policy on a NodePool that is known before anything moves. `tasuki plan` shows all findings with their numbers. " +
				"A finding is also an Event on the NodePool, and a condition of the policy: `Sound`, `ThroughputSufficient` or `LeadSufficient`. " +
				"Findings about the state of the moment, such as `NoWindowBeforeExpiry`, have no condition.\n\n" +
				"**Before you change the template of a NodePool**, also `expireAfter` or `terminationGracePeriod`, read about " +
				"[drift](images.md#what-karpenter-does-by-itself). Karpenter then replaces all existing nodes, at any hour."},
		{title: "Fatal findings", words: rowsOf(Fatal), intro: "No rotation starts in the NodePool, and the condition `Feasible` of the policy is False."},
		{title: "Conditions", on: "condition", words: Conditions()},
		{title: "Image pulls", words: ImageStates(), intro: "The kubelet says this about an image."},
	}
}

func anchorOf[S ~string](word S) string {
	return strings.ReplaceAll(strings.ToLower(string(word)), " ", "-")
}

var linkToPage = regexp.MustCompile(`\]\(([^#)])`)

// fromReference makes links that start in docs/nodes start in docs/nodes/reference.
func fromReference(text string) string { return linkToPage.ReplaceAllString(text, "](../$1") }

func TestReferenceOfReasons(t *testing.T) {
	page := "This page explains every word that tasuki uses in commands, Events, conditions and log lines. The [runbook](runbook.md) has the procedures.\n"
	anchored := map[string]bool{}
	for _, s := range sections() {
		page += "\n## " + s.title + "\n\n"
		if s.intro != "" {
			page += s.intro + "\n\n"
		}
		hasRemedies := slices.ContainsFunc(s.words, func(n Notice) bool { return n.Remedy != "" })
		columns := func(word, on, meaning, remedy string) []string {
			cells := []string{word}
			if s.on != "" {
				cells = append(cells, on)
			}
			if cells = append(cells, meaning); hasRemedies {
				cells = append(cells, remedy)
			}
			return cells
		}
		page += reference.Row(columns("word", s.on, "meaning", "what to do")...) + "|" + strings.Join(columns("---", "---", "---", "---"), "|") + "|\n"
		for _, n := range s.words {
			word := "`" + string(n.Code) + "`"
			if anchor := anchorOf(n.Code); !anchored[anchor] {
				anchored[anchor], word = true, fmt.Sprintf(`<a id=%q></a>%s`, anchor, word)
			}
			page += reference.Row(columns(word, n.On, n.Meaning, n.Remedy)...)
		}
	}
	reference.Keep(t, "nodes/reference/reasons.md", reference.Page("Reasons, Events and findings", "internal/nodes/decide/reason")+fromReference(page))
}

func TestReferenceOfAlerts(t *testing.T) {
	const source = "charts/tasuki/files/alerts.yaml"
	var file struct {
		Groups []struct {
			Rules []struct {
				Alert               string
				Labels, Annotations map[string]string
			}
		}
	}
	if err := yaml.Unmarshal([]byte(contents(t, source)), &file); err != nil {
		t.Fatal(err)
	}
	remedies := map[string]string{}
	for _, s := range slices.Backward(sections()) { // the first row of a word wins
		for _, n := range s.words {
			remedies[anchorOf(n.Code)] = strings.ReplaceAll(fromReference(n.Remedy), "](#", "](reasons.md#")
		}
	}
	variable := regexp.MustCompile(`\{\{ \$(?:labels\.)?(\w+) \}\}`)
	page := reference.Page("Alerts of tasuki-controller", source) +
		"The [runbook](../runbook.md#alerts) says which alerts can wait. The [rules](../../../" + source + ") have the expressions.\n\n" +
		reference.Row("alert", "severity", "meaning", "what to do") + "|---|---|---|---|\n"
	for _, g := range file.Groups {
		for _, r := range g.Rules {
			meaning := variable.ReplaceAllStringFunc(r.Annotations["summary"]+". "+r.Annotations["description"], func(v string) string {
				return strings.ToUpper(variable.FindStringSubmatch(v)[1])
			})
			url, anchor, _ := strings.Cut(r.Annotations["runbook_url"], "#")
			_, file, _ := strings.Cut(url, "docs/nodes/")
			remedy := remedies[anchor]
			if remedy == "" {
				remedy = "See [the manual](../" + file + "#" + anchor + ")."
			}
			page += reference.Row("`"+r.Alert+"`", r.Labels["severity"], meaning, remedy)
		}
	}
	reference.Keep(t, "nodes/reference/alerts.md", page)
}

// contents returns a file of the repository.
func contents(t *testing.T, name string) string {
	t.Helper()
	raw, err := os.ReadFile("../../../../" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(raw)
}
