package inventory

import (
	"cmp"
	"path"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/exposure"
	"github.com/tasuki-io/tasuki/internal/nodes/commands/input"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

// mostNames is how many objects a sentence names.
const mostNames = 5

// addBasis says what the inventory has assumed, and what it could not read.
func (l *lister) addBasis() {
	related := l.objects.Related
	for _, topic := range []input.Topic{input.OfAutoscalers, input.OfOtherPods, input.OfVolumes, input.OfOperators} {
		l.Unchecked = append(l.Unchecked, related.DoubtAbout(topic)...)
	}
	if l.objects.Index.BudgetsError != nil {
		l.Unchecked = append(l.Unchecked, "Not checked: PodDisruptionBudgets, because you may not list them.")
	}
	var drafts []*Workload
	for _, w := range l.Workloads {
		switch {
		case !l.objects.FromFiles, len(w.Pods) > 0:
		case w.NeedsProof(), w.Outcome == exposure.NoReplicas && w.owner != nil:
			drafts = append(drafts, w)
		case w.Outcome == exposure.DaemonSet && w.Protection == ForEver: // no forecast has its pods
			l.Unchecked = append(l.Unchecked, w.Name+" would block each of its nodes until it expires. "+
				"First follow the other remedies, and protect your jobs, because it also keeps their nodes. Then remove karpenter.sh/do-not-disrupt from its pods.")
		}
	}
	if strays := l.straysOf(drafts); len(strays) > 0 {
		l.Unchecked = append(l.Unchecked, "Not checked: "+human.Some(strays, mostNames)+
			", because either it or its workload has no namespace. Before you follow a remedy, give both the same one, or run helm template with --namespace default.")
	}
	if slices.ContainsFunc(drafts, (*Workload).NeedsProof) {
		l.Assumed = slices.Insert(l.Assumed, 0, "Assumed: pods are as their templates say, no quota or webhook refuses them, and the input has all their budgets and autoscalers. No operator adds pods.")
	}
	if l.objects.FromFiles && slices.ContainsFunc(l.Workloads, (*Workload).keepsData) {
		l.Assumed = append(l.Assumed, "Assumed where the files have no status: the claims of databases are bound, their Clusters are Ready, and their operator runs.")
	}
	if kinds := l.declared.Unlisted; len(kinds) > 0 {
		l.Assumed = append(l.Assumed, "Assumed: each workload and each job has a pod, because you may not list the kind "+strings.Join(kinds, " or ")+" (examples/roles.yaml has the rights).")
	}
	if kinds := l.declared.Unread; len(kinds) > 0 {
		l.Assumed = append(l.Assumed, "Not checked: accept-gaps on objects of the kind "+human.Some(kinds, mostNames)+", because you may not get them.")
	}
	if related.AreNamespacesUnread() {
		l.Assumed = append(l.Assumed, "Not checked: accept-gaps on Namespaces, because the plan could not read them.")
	}
	l.Assumed = slices.Concat(l.Assumed, related.DoubtAbout(input.OfLoadBalancers), related.DoubtAbout(input.OfImages))
}

// straysOf names the objects that only a missing namespace keeps from their workload. Many charts write the namespace into only some
// of their objects. Helm installs them together, but the files do not say so.
func (l *lister) straysOf(drafts []*Workload) (names []string) {
	noteIf := func(object pods.Workload, fits func(*Workload) bool) {
		mayMeet := func(w *Workload) bool {
			isParted := w.key.Namespace != cmp.Or(object.Namespace, metav1.NamespaceDefault)
			return isParted && w.owner.HasNamespace != (object.Namespace != "") && fits(w)
		}
		if slices.ContainsFunc(drafts, mayMeet) {
			names = append(names, object.Kind+" "+path.Join(object.Namespace, object.Name))
		}
	}
	for _, b := range l.budgets {
		if len(b.selected) > 0 {
			continue
		}
		selects := func(w *Workload) bool { return w.NeedsProof() && slices.ContainsFunc(w.labelSets(), b.matches) }
		noteIf(pods.Workload{Kind: "PodDisruptionBudget", Namespace: b.Namespace, Name: b.Name}, selects)
	}
	for target, scaler := range l.objects.Related.Autoscalers {
		if l.owners[target] == nil {
			scales := func(w *Workload) bool {
				return w.Kind == target.Kind && w.key.Name == target.Name && (w.NeedsProof() || scaler.StartsFromZero)
			}
			noteIf(scaler.Workload, scales)
		}
	}
	for _, s := range l.objects.Services() {
		if !s.HasLocalTraffic || len(s.Selector) == 0 { // no proof depends on it
			continue
		}
		matches := func(set labels.Set) bool { return labels.ValidatedSetSelector(s.Selector).Matches(set) }
		selects := func(w *Workload) bool { return w.NeedsProof() && slices.ContainsFunc(w.labelSets(), matches) }
		noteIf(pods.Workload{Kind: "Service", Namespace: s.WrittenNamespace, Name: s.Name}, selects)
	}
	mayRunTwice := func(w *Workload) bool { return w.Fewest == 1 && w.NoSecondPod.Code == workload.NoObstacle }
	for _, q := range l.declared.Quotas {
		counts := func(w *Workload) bool { return w.NeedsProof() && mayRunTwice(w) && pods.Quotas{q}.Count(w.Sample) }
		noteIf(pods.Workload{Kind: "ResourceQuota", Namespace: q.Namespace, Name: q.Name}, counts)
	}
	slices.Sort(names)
	return names
}
