package platform

import (
	"cmp"
	"encoding/json"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// setUp is one of the ways in which the same clusters are run.
type setUp string

const (
	withDefaults setUp = "defaults"  // of Karpenter
	withSchedule setUp = "budget"    // it stops consolidation and drift outside the window
	withTwoPools setUp = "two-pools" // single replicas run in a pool with that budget, and all others have PodDisruptionBudgets
	withTasuki   setUp = "tasuki"    // after the README, and the advice of "tasuki plan"
	withAffinity setUp = "affinity"  // the same, but each labelled pod prefers a node that has another one
)

func (s setUp) hasTasuki() bool { return s == withTasuki || s == withAffinity }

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
		if w.setUp == withSchedule || w.setUp == withTwoPools {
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

// askPlan returns what "tasuki plan" says about each workload. The rivals have no tasuki installed.
func (w *week) askPlan() (judged map[types.NamespacedName]exposure.Workload) {
	var plans []struct{ OutsideWindow exposure.Verdict }
	kit.Must(w, json.Unmarshal([]byte(w.User(w).Run("bin/tasuki plan -o json")), &plans))
	judged = map[types.NamespacedName]exposure.Workload{}
	for _, p := range plans {
		w.printf("%s", p.OutsideWindow.Text)
		for _, one := range p.OutsideWindow.Workloads {
			namespace, name, _ := strings.Cut(strings.Fields(one.Name)[1], "/")
			judged[types.NamespacedName{Namespace: namespace, Name: name}] = one
		}
	}
	return judged
}

// adopt applies the policy of the README, and then the remedies of one plan. It leaves the window open.
func (w *week) adopt() {
	w.followReadme()
	w.setWindowEnd(24 * time.Hour)
	u := w.User(w)
	w.await(func() bool { return strings.Contains(u.Run("bin/tasuki status"), "Gentle drains work") })
	judged := w.askPlan()
	w.setWindowEnd(4 * time.Hour)
	for _, c := range w.clusters {
		for _, app := range c.workloads {
			for _, remedy := range judged[c.key(app)].Remedies {
				w.follow(remedy, c, app)
			}
		}
	}
}

// gathersLabelledPods is meant to let the labelled pods keep fewer nodes from consolidation.
const gathersLabelledPods = `{"affinity": {"podAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 100, "podAffinityTerm": {
	"topologyKey": "kubernetes.io/hostname", "namespaceSelector": {}, "labelSelector": {"matchLabels": {"noderotation.io/move-in-window": "true"}}}}]}}}`

func (w *week) follow(remedy exposure.Remedy, c cluster, app workload) {
	w.printf("%s: %s", c.key(app), remedy)
	switch remedy.Action {
	case exposure.AddLabel:
		podSpec := "{}"
		if w.setUp == withAffinity {
			podSpec = gathersLabelledPods
		}
		w.patch(c.owner(app), `{"spec": {"template": {"metadata": {"labels": {"noderotation.io/move-in-window": "true"}}, "spec": %s}}}`, podSpec)
	case exposure.AddBudget:
		w.Apply(w, c.build(app).Budget(1))
	default:
		w.Fatalf("after the README, %s should not need this: %s", c.key(app), remedy)
	}
}
