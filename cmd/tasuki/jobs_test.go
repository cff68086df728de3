package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

// poolForJobs has no nodes, so a plan takes Karpenter's default budget for ten rounds.
const poolForJobs = `
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: apps}
spec:
  template:
    spec:
      expireAfter: 480h
      nodeClassRef: {group: karpenter.kwok.sh, kind: KWOKNodeClass, name: default}
      requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [on-demand]}]
`

const policyForJobs = `---
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: apps}
spec:
  nodePoolSelector: {names: [apps]}
  maintenanceWindows: [{timezone: UTC, days: [Wed, Sat], start: "02:00", end: "06:00"}]
  finishJobs: {enabled: true}
status:
  observedGeneration: 1
  controller: {namespace: node-rotation-system, restartNamespaces: ["*"], mayEvict: true}
  conditions: [{type: GentleDrains, status: "True", reason: Reachable, message: "", lastTransitionTime: "2027-01-10T00:00:00Z"}]
`

func cronJobWith(ofPod, status string) string {
	return fmt.Sprintf(`---
apiVersion: batch/v1
kind: CronJob
metadata: {name: report, namespace: shop}
spec:
  schedule: "0 3 * * *"
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: report}], %s}}}}
status: {%s}
`, ofPod, status)
}

const earlierRun = `---
apiVersion: batch/v1
kind: Job
metadata:
  name: report-1
  namespace: shop
  ownerReferences: [{apiVersion: batch/v1, kind: CronJob, name: report, uid: "1", controller: true}]
spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: report}]}}}
status: {startTime: "2027-01-09T03:00:00Z", completionTime: "2027-01-09T06:00:00Z", succeeded: 1}
`

func karpenterOfVersion(version string) string {
	return `---
apiVersion: apps/v1
kind: Deployment
metadata: {name: karpenter, namespace: kube-system}
spec:
  replicas: 2
  selector: {matchLabels: {app.kubernetes.io/name: karpenter}}
  template:
    metadata: {labels: {app.kubernetes.io/name: karpenter}}
    spec: {containers: [{name: controller, image: "example.com/karpenter:` + version + `@sha256:00"}]}
`
}

// N-505
func TestPlanJudgesJobs(t *testing.T) {
	const finishes, longRun = `"finishes": true`, `lastScheduleTime: "2027-01-10T03:00:00Z", lastSuccessfulTime: "2027-01-10T05:30:00Z"`
	plain := poolForJobs + policyForJobs + cronJobWith("", "")
	shortGrace := strings.Replace(poolForJobs, "expireAfter: 480h", "expireAfter: 480h\n      terminationGracePeriod: 10m", 1)
	for name, c := range map[string]struct{ objects, want, not string }{
		"within the limit":   {plain, finishes, "outlastsLimit"},
		"its price":          {plain, `"limitSeconds": 3600,\s+"imageDelaySeconds": 36000`, ""},
		"before the field":   {strings.Replace(plain, "enabled: true", "enabled: false", 1), `"enabled": false,\s+"limitSeconds": 3600,\s+"imageDelaySeconds": 36000`, finishes},
		"a long deadline":    {poolForJobs + policyForJobs + cronJobWith("activeDeadlineSeconds: 7200", ""), "its deadline is 2h", finishes},
		"a long last run":    {poolForJobs + policyForJobs + cronJobWith("", longRun), "its last run took 2h 30m", finishes},
		"a raised limit":     {poolForJobs + strings.Replace(policyForJobs, "enabled: true", "enabled: true, limit: 3h", 1) + cronJobWith("", longRun), finishes, "outlastsLimit"},
		"a short drain":      {shortGrace + policyForJobs + cronJobWith("activeDeadlineSeconds: 1800", ""), "its deadline is 30m, and the node's terminationGracePeriod leaves 9m", finishes},
		"a long stop":        {shortGrace + policyForJobs + cronJobWith("terminationGracePeriodSeconds: 600", ""), "its terminationGracePeriodSeconds use up", finishes},
		"a long earlier run": {plain + earlierRun, "an earlier run took 3h", finishes},
		"many short pods":    {poolForJobs + policyForJobs + cronJobWith("activeDeadlineSeconds: 1800", longRun), finishes, "outlastsLimit"},
		"no spare node":      {strings.Replace(plain, "  finishJobs:", "  surge: {mode: Never}\n  finishJobs:", 1), `"noSurge": true`, finishes},
		"it tolerates all":   {poolForJobs + policyForJobs + cronJobWith("tolerations: [{operator: Exists}]", ""), `"outcome": "job"`, finishes},
		"no gentle drains":   {strings.Replace(plain, "  conditions:", "  # conditions:", 1), `"outcome": "job"`, finishes},
		"Karpenter 1.1":      {plain + karpenterOfVersion("1.1.3"), `"outcome": "job"`, finishes},
		"Karpenter 1.2":      {plain + karpenterOfVersion("1.2.0"), finishes, ""},
	} {
		t.Run(name, func(t *testing.T) {
			code, out, notes := runOnText(t, c.objects, "plan", "-o", "json")
			if code != 0 || !regexp.MustCompile(c.want).MatchString(out) || (c.not != "" && strings.Contains(out, c.not)) {
				t.Errorf("exit code %d; want %q without %q:\n%s%s", code, c.want, c.not, notes, out)
			}
		})
	}
}

func TestInitNamesJobsThatNeedLonger(t *testing.T) {
	objects := poolForJobs + cronJobWith("activeDeadlineSeconds: 7200", "")
	code, policy, notes := runOnText(t, objects, "init", "--move-pods", "--window", "Wed,Sat 02:00-06:00", "--timezone", "UTC")
	notes = strings.Join(strings.Fields(notes), " ")
	if code != 0 || !strings.Contains(policy, "finishJobs: {enabled: true, limit: 1h}") {
		t.Errorf("exit code %d, and the policy:\n%s", code, policy)
	}
	for _, want := range []string{"CronJob shop/report (its deadline is 2h)", "a new image could come 10h later"} {
		if !strings.Contains(notes, want) {
			t.Errorf("the notes lack %q: %s", want, notes)
		}
	}
}
