package main

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

// yearlyHolidays returns two pools with a window every night. The policy of "web" has the holidays of docs/nodes/windows.md. The pools have
// so many nodes that each window starts a rotation.
func yearlyHolidays(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/nodes/windows.md")
	if err != nil {
		t.Fatal(err)
	}
	recipe := func(heading string) string {
		_, section, _ := strings.Cut(string(page), "# "+heading+"\n")
		block := regexp.MustCompile(`(?m)(^    .*\n)+`).FindString(section)
		if block == "" {
			t.Fatalf("docs/nodes/windows.md has no example under %q", heading)
		}
		return block
	}
	policy := func(name, spec string) string {
		return "apiVersion: noderotation.io/v1alpha1\nkind: RotationPolicy\nmetadata: {name: " + name + "}\nspec:\n" +
			"    nodePoolSelector: {names: [" + name + "]}\n" + spec + "---\n"
	}
	var ages []int
	for age := 0; age < 12*24; age += 12 {
		ages = append(ages, age)
	}
	const template = "expireAfter: 336h, terminationGracePeriod: 1h"
	return poolWithNodes("api", wideBudget, template, ages) + policy("api", recipe("Every night")) +
		poolWithNodes("web", wideBudget, template, ages) + policy("web", recipe("Every night")+recipe("Holidays in every year"))
}

// In two years, no rotation starts on the holidays, and rotations start on the days before and after them. This holds for the policy with the
// list and for another one (N-160, N-161).
func TestRecipeForHolidaysInEveryYear(t *testing.T) {
	code, out, errs := runOnText(t, yearlyHolidays(t), "plan", "--days", "400", "-o", "json") // until 2028-01-05
	if code != 0 {
		t.Fatalf("exit code %d, want 0 because no node is lost: %s", code, errs)
	}
	var plans []struct {
		NodePool string
		Forecast []struct{ Occurrence time.Time }
	}
	if err := json.Unmarshal([]byte(out), &plans); err != nil || len(plans) != 2 {
		t.Fatalf("got %d plans: %v", len(plans), err)
	}
	tokyo := time.FixedZone("JST", 9*60*60)
	for _, plan := range plans {
		rotates := map[string]bool{}
		for _, rotation := range plan.Forecast {
			rotates[rotation.Occurrence.In(tokyo).Format(time.DateOnly)] = true
		}
		for _, year := range []int{2026, 2027} {
			for i, want := range []bool{true, false, false, false, false, false, true} { // 29 December to 4 January
				if day := time.Date(year, 12, 29+i, 0, 0, 0, 0, tokyo).Format(time.DateOnly); rotates[day] != want {
					t.Errorf("NodePool %s rotates on %s: %t, want %t", plan.NodePool, day, rotates[day], want)
				}
			}
		}
	}
}

// Holidays that are too long are reported years before they begin (N-164).
func TestPlanChecksHolidaysOfLaterYears(t *testing.T) {
	objects := strings.Replace(yearlyHolidays(t), "to: 2029-01-03", "to: 2029-01-20", 1)
	if code, out, _ := runOnText(t, objects, "plan"); code != 3 || !strings.Contains(out, "GapLongerThanLife") {
		t.Errorf("exit code %d, want 3 and the finding GapLongerThanLife:\n%s", code, out)
	}
}
