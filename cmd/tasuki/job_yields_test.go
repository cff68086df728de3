package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// N-509
func TestPlanPromisesNoJobThatYields(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join("testdata", "waits", name+".yaml"))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	backup, slot := read("backup")+policyForJobs, read("only-slot")+policyForJobs
	held := edited(t, backup, "  finishJobs:", "  moveInWindow: {enabled: true}\n  finishJobs:")
	ofMember := edited(t, backup, "      volumes: [{name: data, persistentVolumeClaim: {claimName: wiki}}]\n---\napiVersion: batch", "  volumeClaimTemplates: [{metadata: {name: data}}]\n---\napiVersion: batch")
	const shares = "CronJob default/backup: it shares the ReadWriteOnce claim wiki with StatefulSet default/wiki, so "
	for name, c := range map[string]struct{ objects, want string }{
		"a backup of a held database": {held, shares + "a rotation begins after it"},
		"a backup of any other":       {backup, shares + "Karpenter's drains end it"},
		"the claim of a member":       {edited(t, ofMember, "claimName: wiki", "claimName: data-wiki-0"), "claim data-wiki-0 with StatefulSet default/wiki, and if that is ReadWriteOnce,"},
		"a volume for many nodes":     {strings.ReplaceAll(backup, "[ReadWriteOnce]", "[ReadWriteMany]"), ""},
		"a volume of its own":         {ofMember, ""},
		"a pipeline":                  {read("pipeline") + strings.ReplaceAll(policyForJobs, "apps", "ci"), "have to join it on its node, so a drain ends it"},
		"the only slot":               {slot, "Job models/evaluate: limits.nodes may leave its NodePool no spare node"},
		"a static pool without limit": {edited(t, slot, "  limits: {nodes: \"1\"}\n", ""), ""},
		"a reservation":               {edited(t, edited(t, slot, "  replicas: 1\n  limits: {nodes: \"1\"}\n", ""), "[on-demand]", "[reserved]"), "a full reservation may leave"},
	} {
		t.Run(name, func(t *testing.T) {
			_, asJSON, _ := runOnText(t, c.objects, "plan", "-o", "json")
			_, screen, notes := runOnText(t, c.objects, "plan")
			isPromised := strings.Contains(asJSON, `"finishes": true`)
			if isPromised != (c.want == "") || !strings.Contains(strings.Join(strings.Fields(screen), " "), c.want) {
				t.Errorf("the plan promises a Job: %t; want %q:\n%s%s", isPromised, c.want, notes, screen)
			}
		})
	}
}
