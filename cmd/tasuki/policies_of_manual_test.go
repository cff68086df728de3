package main

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
)

// policySpec is the spec of a RotationPolicy, or some of its fields.
type policySpec = map[string]any

// indentedBlock matches the code blocks of a page.
var indentedBlock = regexp.MustCompile(`(?m)(?:^ {4}.*\n)+`)

// specsIn returns the whole policies and the parts of policies that a page or a file of YAML shows.
func specsIn(t *testing.T, file string) (found []policySpec) {
	text := textOf(t, "../../"+file)
	blocks := strings.Split(text, "\n---\n")
	if path.Ext(file) == ".md" {
		blocks = indentedBlock.FindAllString(text, -1)
	}
	for _, block := range blocks {
		var shown struct {
			Kind     string
			Spec     policySpec
			Policies map[string]policySpec
		}
		var fields policySpec
		if yaml.Unmarshal([]byte(block), &shown) != nil || yaml.Unmarshal([]byte(block), &fields) != nil {
			continue
		}
		switch {
		case shown.Kind == "RotationPolicy", shown.Kind == "" && hasFieldOfPolicy(shown.Spec):
			found = append(found, shown.Spec)
		case hasFieldOfPolicy(fields):
			found = append(found, fields)
		}
		for _, spec := range shown.Policies {
			found = append(found, spec)
		}
	}
	return found
}

// hasFieldOfPolicy ignores wrong fields beside a right one, so that the plan gets to refuse them.
func hasFieldOfPolicy(fields policySpec) bool {
	for name, value := range fields {
		text, _ := json.Marshal(policySpec{name: value})
		if yaml.UnmarshalStrict(text, &v1alpha1.RotationPolicySpec{}) == nil {
			return true
		}
	}
	return false
}

// planOfDatabaseAndReport returns the check of a database and a CronJob under a policy. The edits change the NodePool and its nodes.
func planOfDatabaseAndReport(t *testing.T, spec policySpec, chart string, edits ...string) (code int, out string) {
	spec = maps.Clone(spec)
	spec["nodePoolSelector"] = policySpec{"names": []string{"api"}}
	policy, err := json.Marshal(policySpec{"apiVersion": "noderotation.io/v1alpha1", "kind": "RotationPolicy", "metadata": policySpec{"name": "api"}, "spec": spec})
	if err != nil {
		t.Fatal(err)
	}
	// The oldest node of the example would expire before the first Sunday, and no policy with a weekly window could replace it.
	nodes := edited(t, textOf(t, "../../examples/nodeclaims.yaml"), "2026-11-20", "2026-11-23")
	objects := edited(t, caseFile(t, "jobs/database-and-report")+"---\n"+nodes, edits...) + "\n---\n" + string(policy) + chart
	code, out, notes := runOnText(t, objects, "plan", "--fail-on-gaps", "-o", "json")
	return code, out + notes
}

// guideWith returns the policy of the guide, in which some fields are replaced.
func guideWith(t *testing.T, fields policySpec) policySpec {
	spec := specsIn(t, "docs/nodes/guide.md")[0]
	maps.Copy(spec, fields)
	return spec
}

// stepsForAMonthlyWindow are those that docs/nodes/windows.md lists for the NodePool.
var stepsForAMonthlyWindow = []string{
	"expireAfter: 336h", "expireAfter: Never",
	"{workload: api}}\nspec:", "{workload: api}}\nspec:\n  disruption: {consolidateAfter: 0s, budgets: [{nodes: 10%}, {nodes: '0', reasons: [Drifted]}]}",
}

const jobFinishes = `"finishes": true`

// The README promises that the database stays until the window, and that the Job finishes. A page that shows only some fields adds them to
// the policy of the guide.
func TestPoliciesOfTheManualKeepThePromises(t *testing.T) {
	// These are for pools without such workloads.
	isForOtherWorkloads := map[string]bool{"docs/addresses/gateway.md": true, "examples/playground.yaml": true}
	var files []string
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md", "docs/*/reference/*.md", "examples/*.yaml"} {
		matches, err := fs.Glob(os.DirFS("../.."), pattern)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, matches...)
	}
	checked := map[string]int{}
	for _, file := range files {
		for _, spec := range specsIn(t, file) {
			if isForOtherWorkloads[file] {
				continue
			}
			checked[file]++
			if spec["nodePoolSelector"] == nil {
				spec = guideWith(t, spec)
			}
			var edits []string
			if strings.Contains(fmt.Sprint(spec["maintenanceWindows"]), "weeks") {
				spec["ageThreshold"] = "480h"
				edits = stepsForAMonthlyWindow
			}
			code, out := planOfDatabaseAndReport(t, spec, chartWith(), edits...)
			if code != exitOK || !strings.Contains(out, jobFinishes) {
				t.Errorf("%s: exit code %d, and the Job finishes: %t, with %v", file, code, strings.Contains(out, jobFinishes), spec)
			}
		}
	}
	for _, file := range []string{"docs/nodes/guide.md", "docs/nodes/applications.md", "docs/nodes/install.md", "docs/nodes/windows.md", "docs/nodes/workloads.md", "examples/policy.yaml"} {
		if checked[file] == 0 {
			t.Errorf("no policy is found in %s", file)
		}
	}
}

// N-500
func TestMoveInWindowIncludesFinishJobs(t *testing.T) {
	onlyMovesPods := edited(t, chartWith(), `, noderotation.io/gentle-drains: "true"`, "")
	for name, c := range map[string]struct {
		fields      policySpec
		chart, want string
		finishes    bool
	}{
		"the guide":        {nil, chartWith(), `"enabled": true,\s+"limitSeconds": 3600`, true},
		"only a limit":     {policySpec{"finishJobs": policySpec{"limit": "2h"}}, chartWith(), `"enabled": true,\s+"limitSeconds": 7200`, true},
		"switched off":     {policySpec{"finishJobs": policySpec{"enabled": false}}, chartWith(), `"enabled": false`, false},
		"no moveInWindow":  {policySpec{"moveInWindow": policySpec{"enabled": false}}, chartWith(), `"enabled": false`, false},
		"no gentle drains": {nil, onlyMovesPods, `"enabled": false`, false},
	} {
		t.Run(name, func(t *testing.T) {
			_, out := planOfDatabaseAndReport(t, guideWith(t, c.fields), c.chart)
			if strings.Contains(out, jobFinishes) != c.finishes || !regexp.MustCompile(c.want).MatchString(out) {
				t.Errorf("want %q, and that the Job finishes: %t:\n%s", c.want, c.finishes, out)
			}
		})
	}
}
