package config

import (
	"path/filepath"
	"strings"
	"testing"
)

const (
	sharedStore = "apiVersion: mobility.tasuki.io/v1alpha1\nkind: ClaimsStore\nmetadata: {name: c}\nspec: {s3: {bucket: claims, region: eu-west-1}}\n"
	openPolicy  = "apiVersion: mobility.tasuki.io/v1alpha1\nkind: ProviderActionPolicy\nmetadata: {name: p}\nspec: {enabled: true, dryRunOnly: false}\n"
)

func poolWith(name, network, line string) string {
	return strings.NewReplacer("shop", name, "10.0.1", network).Replace(wholePool) + "  " + line + "\n"
}

func readText(t *testing.T, documents ...string) Reading {
	name := filepath.Join(t.TempDir(), "m.yaml")
	writeFile(t, name, strings.Join(documents, "---\n"))
	return Read(name)
}

//
func TestExplicitStopCountsInRefusedFiles(t *testing.T) {
	const automatic, observe = "mode: automatic", "mode: observe"
	shop := func(line string) string { return poolWith("shop", "10.0.1", line) }
	api := func(line string) string { return poolWith("api", "10.0.2", line) }
	both := []string{sharedStore, shop(automatic), api(automatic)}
	withPolicy := []string{sharedStore, shop(""), api(""), openPolicy}
	for what, c := range map[string]struct {
		inForce, refused []string
		goOn             string // the pools that may still change
	}{
		"one pool":                     {both, []string{shop(observe), api(automatic)}, "api"},
		"in quotes":                    {both, []string{shop(`mode: "observe"`), api(automatic)}, "api"},
		"the field is missing":         {both, []string{shop(""), api("")}, "api shop"},
		"the value is cut off":         {both, []string{shop("mode: obs"), api("mode:")}, "api shop"},
		"beside an unknown field":      {both, []string{shop(observe + "\n  colour: red"), api(automatic)}, "api"},
		"before broken YAML":           {both, []string{api(automatic), shop(observe), "{["}, "api"},
		"after broken YAML":            {both, []string{api(automatic) + " x: 1\n", shop(observe)}, "api"},
		"another pool is cut off":      {both, []string{shop(observe), "apiVersion: mobility.tasuki.io/v1alpha1\nkin"}, "api"},
		"a copy with the same address": {both, []string{shop(automatic), api(automatic), poolWith("copy", "10.0.1", observe)}, "api shop"},
		"under a new name":             {both, []string{poolWith("www", "10.0.1", observe), api(automatic)}, "api"},
		"the removal of a pool waits":  {both, []string{shop(observe)}, ""},
		"cut off after an old stop":    {[]string{sharedStore, shop(observe), api(automatic)}, []string{shop(observe)}, "api"},
		"nothing starts":               {[]string{sharedStore, shop(observe), api(observe)}, both, ""},
		"the policy is disabled":       {withPolicy, []string{strings.Replace(openPolicy, "true", "false", 1)}, ""},
		"the policy lacks the field":   {withPolicy, []string{strings.Replace(openPolicy, "enabled: true, ", "", 1)}, "api shop"},
		"the policy gives way to mode": {withPolicy, []string{shop(observe), api(observe)}, ""},
	} {
		inForce, _, err := readText(t, c.inForce...).Parse()
		if err != nil {
			t.Fatal(err)
		}
		goOn := func(c *Config) (names []string) {
			for _, p := range c.Pools {
				if c.Policy.AllowsChanges(p.Name) {
					names = append(names, p.Name)
				}
			}
			return names
		}
		before := strings.Join(goOn(inForce), " ")
		stopped, isChanged := inForce.StoppedBy(readText(t, c.refused...))
		if got := strings.Join(goOn(stopped), " "); got != c.goOn || isChanged != (got != before) {
			t.Errorf("%s: the pools %q go on, want %q; changed: %t", what, got, c.goOn, isChanged)
		}
	}
}
