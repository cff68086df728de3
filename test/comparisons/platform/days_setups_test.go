package platform

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// setUp is one of the ways in which the same workloads are run. It is also the name of their namespace and their NodePool.
type setUp string

const (
	withDefaults setUp = "defaults"  // of Karpenter
	withSchedule setUp = "budget"    // it stops consolidation and drift outside the window
	withTwoPools setUp = "two-pools" // single replicas run in a pool with that budget, all others have PodDisruptionBudgets, and Jobs are protected
	withTasuki   setUp = "tasuki"    // after the README, with no edit to any workload

	withoutFinishJobs setUp = "no-finish-jobs" // the same, but the policy switches that field off
)

func (s setUp) hasTasuki() bool { return s == withTasuki || s == withoutFinishJobs }

// governedPools returns the names of the NodePools that have a policy, which are also those of their namespaces.
func (w *week) governedPools() (names []string) {
	for _, c := range w.clusters {
		if c.setUp().hasTasuki() {
			names = append(names, c.name)
		}
	}
	return names
}

func (c cluster) setUp() setUp { return setUp(c.name) }

// allPools returns the names of the NodePools.
func (w *week) allPools() (names []string) {
	for _, c := range w.clusters {
		names = append(names, c.pools()...)
	}
	return names
}

// scheduledPools returns those that have the budget.
func (w *week) scheduledPools() (names []string) {
	for _, c := range w.clusters {
		if c.setUp() == withSchedule || c.setUp() == withTwoPools {
			names = append(names, cmp.Or(c.stablePool, c.name))
		}
	}
	return names
}

// scheduleBudgets lets the budgets close after this time, because a lab cannot move the clock. They are open for the four hours before.
func (w *week) scheduleBudgets(closesAfter time.Duration) {
	const budgets = `[{"nodes": "10%%"}, {"nodes": "0", "reasons": ["Underutilized", "Drifted"], "schedule": "%d %d * * *", "duration": "20h"}]`
	closes := time.Now().UTC().Add(closesAfter)
	for _, name := range w.scheduledPools() {
		w.patch(kit.Pool(name), `{"spec": {"disruption": {"budgets": `+budgets+`}}}`, closes.Minute(), closes.Hour())
	}
}

// addBudgets gives a PodDisruptionBudget to each workload with several replicas.
func (w *week) addBudgets(c cluster) {
	for _, app := range c.workloads {
		if !app.isSingle() && !app.hasBudget {
			w.Apply(w, c.build(app).Budget(1))
		}
	}
}

// keepWebhookFromRivals leaves the other set-ups without gentle drains, which need no policy.
func (w *week) keepWebhookFromRivals() {
	selector, err := json.Marshal(map[string]any{"key": "kubernetes.io/metadata.name", "operator": "In", "values": append(w.governedPools(), lab.ControllerNamespace)})
	kit.Must(w, err)
	patch := `[{"op": "add", "path": "/webhooks/0/namespaceSelector", "value": {"matchExpressions": [` + string(selector) + `]}}]`
	kit.Must(w, w.Client.Patch(w.Context(), kit.Webhook(), client.RawPatch(types.JSONPatchType, []byte(patch))))
}

// refuseSeats is the only way to run without seats and bars, because they have no setting.
func (w *week) refuseSeats() {
	const (
		policy = `{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: no-seats}, spec: {validations: [{expression: "false"}],
			matchConstraints: {objectSelector: {matchLabels: {%s: %s}}, resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]}}}`
		binding = `{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: no-seats},
			spec: {policyName: no-seats, validationActions: [Deny]}}`
	)
	kit.Must(w, w.Lab.Apply(w.Context(), fmt.Appendf(nil, policy, pods.LabelPlaceholder, pods.SeatLabelValue), []byte(binding)))
	w.AwaitPolicies(w)
}

// adopt applies the policy of the README to each NodePool of tasuki. It leaves the window open.
func (w *week) adopt() {
	u := w.User(w)
	for _, name := range w.governedPools() {
		u.Init(name)
		u.ApplyPolicy()
		if setUp(name) == withoutFinishJobs {
			w.patch(&v1alpha1.RotationPolicy{ObjectMeta: metav1.ObjectMeta{Name: name}}, `{"spec": {"finishJobs": {"enabled": false}}}`)
		}
	}
	w.setWindowEnd(4 * time.Hour)
	w.await(func() bool {
		return strings.Contains(u.Run("bin/tasuki status", kit.PersonNeeded), "Gentle drains work")
	})
}

// expectCleanPlan fails the week if "tasuki plan" does not promise what the week is about to measure. A spot notice can interrupt any workload.
func (w *week) expectCleanPlan() {
	var plans []struct{ OutsideWindow exposure.Verdict }
	kit.Must(w, json.Unmarshal([]byte(w.User(w).Run("bin/tasuki plan -o json "+strings.Join(w.governedPools(), " "), kit.PersonNeeded)), &plans))
	for _, p := range plans {
		w.printf("%s", p.OutsideWindow.Text)
		for _, one := range p.OutsideWindow.Workloads {
			if one.IsExposed() && !w.rules.allowsSpot {
				w.Errorf("the plan has advice left: %+v", one)
			}
		}
	}
}
