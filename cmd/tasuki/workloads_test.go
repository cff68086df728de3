package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/input"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/manifest"
)

// app returns a workload named app. The three texts are further fields of its spec, of its template's metadata, and of its pods.
func app(kind string, replicas int, more ...string) string {
	more = append(more, "", "", "")
	return fmt.Sprintf(`
---
{apiVersion: apps/v1, kind: %s, metadata: {name: app}, spec: {replicas: %d, selector: {matchLabels: {app: app}},
  template: {metadata: {labels: {app: app}, %s}, spec: {containers: [{name: c}], %s}}, %s}}
`, kind, replicas, more[1], more[2], more[0])
}

// withoutTurns returns replicas that need a budget, because their owner has opted out of gentle drains.
func withoutTurns(replicas int) string {
	return app("Deployment", replicas, "", `annotations: {noderotation.io/restart-single-replica: "false"}`)
}

// unheld returns single replicas that need the label, because its value "false" keeps any policy from holding them.
func unheld(objects string) string {
	return strings.ReplaceAll(objects, "metadata: {labels: {", `metadata: {labels: {noderotation.io/move-in-window: "false", `)
}

func objectOfApp(version, kind, spec string) string {
	return fmt.Sprintf("\n---\n{apiVersion: %s, kind: %s, metadata: {name: app}, spec: {%s}}\n", version, kind, spec)
}

func budgetOfApp(limit string) string {
	return objectOfApp("policy/v1", "PodDisruptionBudget", "selector: {matchLabels: {app: app}}, "+limit)
}

func renamed(objects, name string) string {
	return strings.ReplaceAll(objects, ": app}", ": "+name+"}")
}

// remediesIn returns a line for each workload of a plan or a status in JSON: its name, its causes and its remedies.
func remediesIn(t *testing.T, out string) string {
	t.Helper()
	var plans []struct{ OutsideWindow exposure.Verdict }
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&plans); err != nil {
		t.Fatal(out)
	}
	var lines []string
	for _, w := range plans[0].OutsideWindow.Workloads {
		line := path.Base(w.Name) + ":"
		for _, d := range w.Drains {
			line += " " + string(d.Cause)
		}
		for _, r := range w.Remedies {
			line += " +" + string(r.Action)
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

// readmePlatform returns a NodePool, one node, and a policy whose status shows the README's installation.
func readmePlatform(t *testing.T, edits ...string) string {
	pool, _, _ := strings.Cut(caseFile(t, "without_gentle_drains"), "---\napiVersion: apps/v1")
	const condition = "  conditions: [{type: " + v1alpha1.ConditionGentleDrains + `, status: "True", reason: Reached, message: "", lastTransitionTime: "2027-01-26T00:00:00Z"}]` + "\n"
	return edited(t, pool+condition, edits...)
}

const (
	byKarpenter = " consolidation drift"
	apartByHost = "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: app}}}]}}"
)

// N-340, N-341
func TestRemediesOfWorkloads(t *testing.T) {
	single, pair, database := app("Deployment", 1), app("Deployment", 2), app("StatefulSet", 1)
	labelled := edited(t, database, "{labels: {", `{labels: {noderotation.io/move-in-window: "true", `)
	guard := budgetOfApp("maxUnavailable: 1")
	scaled := func(version, limits string) string {
		return objectOfApp(version, "HorizontalPodAutoscaler", "scaleTargetRef: {kind: Deployment, name: app}, "+limits)
	}
	closed := func(budget string) string {
		return readmePlatform(t, "30s}", `30s, budgets: [{nodes: "0", `+budget+`}]}`, "Wed, Sat", "Mon, Tue, Wed, Thu, Fri, Sat, Sun")
	}
	const byDay = `reasons: [Drifted, Underutilized], schedule: "0 6 * * *", duration: `
	withoutPolicy := func(pool string) string { return edited(t, pool, "[web]", "[other]") }
	spot := readmePlatform(t, "requirements: []", "requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [spot, on-demand]}]")
	for name, c := range map[string]struct{ objects, want string }{
		"one replica":                 {single, ""},
		"Recreate":                    {readmePlatform(t) + app("Deployment", 1, "strategy: {type: Recreate}"), byKarpenter + " +setMoveInWindow"},
		"a volume":                    {readmePlatform(t) + app("Deployment", 1, "", "", "volumes: [{name: v, persistentVolumeClaim: {claimName: v}}]"), byKarpenter + " +setMoveInWindow"},
		"the label":                   {labelled, ""},
		"no budget":                   {pair, ""},
		"nor turns":                   {withoutTurns(2), byKarpenter + " +addBudget"},
		"a budget":                    {withoutTurns(2) + guard, ""},
		"a budget in default":         {withoutTurns(2) + edited(t, guard, "{name: app}", "{name: app, namespace: default}"), ""},
		"a budget elsewhere":          {withoutTurns(2) + edited(t, guard, "{name: app}", "{name: app, namespace: other}"), byKarpenter + " +addBudget"},
		"a budget for all":            {pair + budgetOfApp("maxUnavailable: 51%"), byKarpenter + " +narrowBudget"},
		"a shared budget":             {pair + edited(t, pair, "name: app", "name: b") + budgetOfApp("minAvailable: 2"), byKarpenter + " +narrowBudget\nb:" + byKarpenter + " +narrowBudget"},
		"a closed budget":             {pair + budgetOfApp("minAvailable: 2"), " expiry +allowEviction +addLabel"},
		"a successor opens it":        {single + budgetOfApp("minAvailable: 1"), ""},
		"no successor opens it":       {database + budgetOfApp("minAvailable: 1"), " expiry +allowEviction"},
		"do-not-disrupt":              {app("Deployment", 1, "", `annotations: {karpenter.sh/do-not-disrupt: "true"}`), " expiry +allowEviction +addLabel"},
		"every taint":                 {app("Deployment", 2, "", "", "tolerations: [{operator: Exists}]") + guard, byKarpenter + " +addLabel"},
		"an autoscaler":               {withoutTurns(1) + scaled("autoscaling/v1", "maxReplicas: 4"), byKarpenter + " +addBudget"},
		"that, and a budget":          {withoutTurns(1) + scaled("autoscaling/v2", "maxReplicas: 4") + guard, ""},
		"a budget for the peak":       {app("Deployment", 9) + scaled("autoscaling/v2", "minReplicas: 2, maxReplicas: 9") + budgetOfApp("maxUnavailable: 2"), byKarpenter + " +narrowBudget"},
		"a pod without its NodeClaim": {unheld(database) + "---\n{apiVersion: v1, kind: Pod, metadata: {name: app-0, labels: {noderotation.io/move-in-window: 'false'}, ownerReferences: [{kind: StatefulSet, name: app, controller: true}]}, spec: {nodeName: a}}", byKarpenter + " +addLabel"},
		"KEDA":                        {withoutTurns(1) + objectOfApp("keda.sh/v1alpha1", "ScaledObject", "scaleTargetRef: {name: app}"), byKarpenter + " +addBudget"},

		"alone in its zone": {unheld(edited(t, app("Deployment", 1, "", "", "nodeSelector: {zone: a}, "+apartByHost), "kubernetes.io/hostname", "zone")), byKarpenter + " +addLabel"},
		"alone on its node": {app("Deployment", 1, "", "", "nodeSelector: {zone: a}, "+apartByHost), ""},
		"nothing rotates":   {regexp.MustCompile(`expireAfter: \w+`).ReplaceAllString(readmePlatform(t), "expireAfter: 24h") + labelled, " expiry +saveNode"},

		"WhenEmpty":              {readmePlatform(t, "OrUnderutilized", "") + database, " drift +setMoveInWindow"},
		"that, and no hold":      {readmePlatform(t, "OrUnderutilized", "") + unheld(database), " drift +leaveImages +setFinishInWindow"},
		"Never, and no drift":    {edited(t, closed("reasons: [Drifted]"), "30s", "Never") + database, ""},
		"no consolidateAfter":    {readmePlatform(t, ", consolidateAfter: 30s", "") + database, byKarpenter + " +setMoveInWindow"},
		"confined to the window": {closed(byDay+"20h") + database, ""},
		"an hour too short":      {closed(byDay+"19h") + database, byKarpenter + " +setMoveInWindow"},
		"confined, no policy":    {withoutPolicy(closed(byDay+"20h")) + database, " expiry +addPolicy"},
		"a pause, no policy":     {withoutPolicy(closed(byDay+"1h")) + database, byKarpenter + " expiry +addPolicy"},
		"no hand-overs":          {readmePlatform(t, "Replicas: {enabled: true", "Replicas: {enabled: false") + single, byKarpenter + " +setRestartSingleReplicas"},
		"a broken webhook":       {readmePlatform(t, `"True", reason: Reached, message: ""`, `"False", reason: NotReached, message: gone`) + single, byKarpenter + " +repairWebhook"},
		"a short grace period":   {readmePlatform(t, "Period: 1h", "Period: 30s") + pair + guard, byKarpenter + " +raiseGracePeriod"},
		"spot":                   {spot + single, " spot +useOnDemand"},
		"spot is refused":        {spot + app("Deployment", 1, "", "", "nodeSelector: {karpenter.sh/capacity-type: on-demand}"), ""},
		"a pair on spot":         {spot + pair + guard, " spot +spreadReplicas"},
		"that pair apart":        {spot + app("Deployment", 2, "", "", apartByHost) + guard, ""},
	} {
		_, out := runCase(t, c.objects, "plan -o json")
		if got := remediesIn(t, out); got != "app:"+c.want {
			t.Errorf("%s: got %q, want %q", name, got, "app:"+c.want)
		}
	}
}

func TestReportedGaps(t *testing.T) {
	file := func(name string, edits ...string) string { return caseFile(t, name, edits...) }
	preview := regexp.MustCompile(`status:\n  observed.*\n.*\n`).ReplaceAllString(file("without_gentle_drains"), "")
	const hasty = "before a load balancer has.*minReadySeconds.*Deployment default/door: Service default/door"
	inner := file("load_balancer", "target-type: ip", "target-type: instance")
	ingress := edited(t, objectOfApp("networking.k8s.io/v1", "Ingress", "rules: [{http: {paths: [{backend: {service: {name: door}}}]}}]"),
		"{name: app}", "{name: app, annotations: {alb.ingress.kubernetes.io/target-type: ip}}")
	chart := edited(t, app("Deployment", 2, "", `annotations: {noderotation.io/moves-pods: "true", noderotation.io/gentle-drains: "true"}`), "{labels: {", "{labels: {app.kubernetes.io/name: tasuki, ")
	checkPlans(t, map[string]planCase{
		"replicas that share a node come first": {file("four_without_budget"), 0, `shop/web: no budget;.*shop/api: no budget, but.*shop/auth: no budget, but.*shop/cache: no budget, but`, "whenever replicas"},
		"no gentle drains":                      {file("without_gentle_drains"), 0, `\nDrains can interrupt 2 of 2.*Set controller.gentleDrains of the chart. Or add the output of helm template[^\n]*\s+Deployment store/cart: one replica; by consolidation`, "No findings"},
		"a preview":                             {preview, 0, `gentleDrains of the chart. Or add the output of helm template[^\n]*\s+Deployment store/cart: .*until the window.\s+Deployment store/wiki: [^\n]*\n\n.*wiki: its strategy is Recreate`, `wiki[^\n]*movePods`},
		"workloads in Git":                      {file("cache_and_front"), 0, `gentleDrains of the chart. Or add the output of helm template[^\n]*\s+Deployment default/front.*moveInWindow.*StatefulSet default/cache.*Assumed`, "Not judged"},
		"the chart in Git":                      {file("office") + chart, 0, "interrupt none of 3", "Set controller"},
		"a Rollout":                             {app("Deployment", 1) + objectOfApp("argoproj.io/v1alpha1", "Rollout", "replicas: 1"), 0, "It is not known.*Not judged: 1.*Rollout default/app", "none of"},
		"a blocked node":                        {file("vault"), 0, "would block their node.*PodDisruptionBudget default/archive allows no eviction", ""},
		"no pool for it":                        {file("office", "nodepool: office", "nodepool: other"), 0, "Not counted: 2 workloads that no NodePool takes", "none of 2"},
		"the newest image":                      {file("newest_image"), 0, `drift will come before most rotations.*reasons: \[Age, Drift\].*reasons: \[Drifted\]`, "No findings"},
		"a pinned image":                        {file("newest_image", "@latest", "@v20261101"), 0, "No findings", ""},
		"no drift":                              {file("newest_image", "30s}", `30s, budgets: [{nodes: "0", reasons: [Drifted]}]}`), 0, "No findings", ""},
		"a zonal disk":                          {file("zonal_disk"), 0, `\AEvery node`, "no such node"},
		"a disk in a removed zone":              {file("zonal_disk", "requirements: []", "requirements: [{key: topology.kubernetes.io/zone, operator: In, values: [zone-a]}]"), 3, "no such node", ""},
		"pod targets":                           {file("load_balancer"), 0, hasty, ""},
		"an Ingress":                            {inner + ingress, 0, hasty, ""},
		"a binding":                             {inner + objectOfApp("elbv2.k8s.aws/v1beta1", "TargetGroupBinding", "targetType: ip, serviceRef: {name: door}"), 0, hasty, ""},
		"instance targets":                      {inner, 0, "none of 1", "load balancer"},
		"minReadySeconds":                       {file("load_balancer", "replicas: 3", "replicas: 3\n  minReadySeconds: 180"), 0, "none of 1", "load balancer"},
		"injected gates":                        {file("load_balancer") + "---\n{apiVersion: v1, kind: Namespace, metadata: {name: default, labels: {elbv2.k8s.aws/pod-readiness-gate-inject: enabled}}}", 0, "none of 1", "load balancer"},
		"a Service with a mistake":              {file("load_balancer", "type: external", "type: 1"), 0, "Not checked: load balancers, because of a mistake", ""},
	})
}

func TestAdviceNamesEveryWorkload(t *testing.T) {
	_, out := runCase(t, caseFile(t, "four_without_budget"), "plan -o json")
	if !matches(`any hour: Deployment shop/web, Deployment shop/api, Deployment shop/auth, Deployment shop/cache"`, out) {
		t.Error(out)
	}
}

func TestFailOnGaps(t *testing.T) {
	for name, c := range map[string]planCase{
		"a gap":                {objects: withoutTurns(2), code: exitPlanGaps},
		"none":                 {objects: app("Deployment", 1), code: exitOK},
		"no workload":          {objects: readmePlatform(t), code: exitPlanGaps},
		"an unread autoscaler": {objects: app("Deployment", 1) + objectOfApp("autoscaling/v2", "HorizontalPodAutoscaler", "maxReplicas: many"), code: exitPlanGaps},
		"a node expires, too":  {objects: caseFile(t, "single_replica"), code: exitPlanLoses},
	} {
		for _, format := range []string{"table", "json", "html"} {
			if code, out := runCase(t, c.objects, "plan --fail-on-gaps -o "+format); code != c.code {
				t.Errorf("%s as %s: exit code %d, want %d:\n%.1000s", name, format, code, c.code, out)
			}
		}
	}
}

func TestAnEmptyPipeIsAnError(t *testing.T) {
	for _, line := range []string{"plan", "plan -f testdata/cases/office.yaml"} {
		for _, nothing := range []string{"", pulled, "---\n# Source: shop/templates/web.yaml\n"} {
			if code, out := runCase(t, nothing, line); code != exitPlanInput || !matches("stdin is empty", out) {
				t.Errorf("%s: exit code %d:\n%s", line, code, out)
			}
		}
	}
}

// BenchmarkWorkloads fails if the whole plan of 5,000 workloads takes more than twice as long as reading them.
func BenchmarkWorkloads(b *testing.B) {
	kinds := []string{app("Deployment", 1), withoutTurns(2), app("Deployment", 3) + budgetOfApp("maxUnavailable: 1"), unheld(app("StatefulSet", 1))}
	var text []byte
	for i := range 5000 {
		text = append(text, renamed(kinds[i%len(kinds)], fmt.Sprint("app", i))...)
	}
	reader := input.ManifestReader()
	var reading, planning time.Duration
	for b.Loop() {
		began := time.Now()
		if _, err := reader.ReadFiles([]manifest.File{{Text: text}}); err != nil {
			b.Fatal(err)
		}
		reading += time.Since(began)

		var out strings.Builder
		began = time.Now()
		run(b.Context(), []string{"plan", "-f", "-"}, bytes.NewReader(text), &out, &out)
		planning += time.Since(began)
		if !strings.HasPrefix(out.String(), "Drains can interrupt 2500 of 5000") {
			b.Fatalf("%.500s", &out)
		}
	}
	b.ReportMetric(planning.Seconds()/reading.Seconds(), "plan/read")
	if planning > 2*reading {
		b.Errorf("the plans took %s, and reading alone %s", planning, reading)
	}
}
