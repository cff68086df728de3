package report

import (
	"slices"

	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

// Many charts write the namespace into only some of their objects. Helm installs them together, but the files do not say so.

// mayMeet reports whether the command that installs two objects of files decides if they share a namespace.
func mayMeet(one, other string) bool { return (one == "") != (other == "") }

// noteIdleBudget takes a budget that selects no pod, as its file has it.
func (c *census) noteIdleBudget(b *policyv1.PodDisruptionBudget) {
	name := namespaceOf(b) + "/" + b.Name
	c.idleBudgets[namespaceOf(b)] = append(c.idleBudgets[namespaceOf(b)], name)
	selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
	if err != nil {
		return
	}
	for _, d := range c.objects.drafts {
		if mayMeet(b.Namespace, d.inFile.Namespace) && selector.Matches(labels.Set(d.pod.Labels)) {
			c.idleBudgets[d.pod.Namespace] = append(c.idleBudgets[d.pod.Namespace], name)
			c.strays = append(c.strays, nameInFile("PodDisruptionBudget", b))
			return
		}
	}
}

func (c *census) noteStrayAutoscalers() {
	type target struct{ kind, name string }
	namespaces, isDrafted := map[target][]string{}, map[pods.Workload]bool{}
	for _, d := range c.objects.drafts {
		key := target{d.inFile.Kind, d.inFile.Name}
		namespaces[key] = append(namespaces[key], d.inFile.Namespace)
		isDrafted[pods.WorkloadOrPod(d.pod)] = true
	}
	for w, s := range c.objects.related.scales {
		meets := func(namespace string) bool { return mayMeet(s.by.Namespace, namespace) }
		if !isDrafted[w] && len(c.podsOf[w]) == 0 && slices.ContainsFunc(namespaces[target{w.Kind, w.Name}], meets) {
			c.strays = append(c.strays, nameInFile(s.by.Kind, s.by))
		}
	}
}

func (c *census) doubtAboutStrays() []string {
	if len(c.strays) == 0 {
		return nil
	}
	names := human.Some(slices.Sorted(slices.Values(c.strays)), maxNamesInNote)
	return []string{notChecked + names + ", because either it or its workload has no namespace. Before you follow a remedy, give both the same one, or run helm template with --namespace default."}
}
