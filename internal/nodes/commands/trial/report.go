package trial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/build"
	"github.com/tasuki-io/tasuki/internal/cli"
	"github.com/tasuki-io/tasuki/internal/human"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/placeholder"
)

const (
	newIssueURL    = "https://github.com/tasuki-io/tasuki/issues/new?template=try.yml"
	mostEvents     = 60
	longestMessage = 400
)

// PrintReport prints the versions, the times of the steps and the Events, without what identifies the user or the cluster.
func (t *Trial) PrintReport(ctx context.Context, kubernetesVersion string) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r := newRedactor(t.privateNames())
	class := t.scratch.pool.Spec.Template.Spec.NodeClassRef
	fmt.Fprintf(t.out, "\nHere is a report, with account IDs, addresses and secrets removed by patterns. Please read it, and paste it into an issue, whatever the result:\n%s\n\n", newIssueURL)
	fmt.Fprintln(t.out, "----- report of tasuki try -----")
	table := t.newReportTable()
	for _, row := range [][2]string{
		{"tasuki", build.Version()},
		{"controller", r.redact(cmp.Or(cluster.TagOf(t.installation.controllerImage), "unknown"))},
		{"Kubernetes", cmp.Or(kubernetesVersion, "unknown")},
		{"Karpenter", r.redact(t.karpenterVersion(ctx))},
		{"node class", class.Kind + "." + class.Group},
		{"nodes", t.world.describeNodes()},
	} {
		fmt.Fprintf(table, "%s\t%s\n", row[0], row[1])
	}
	if t.unreadyDaemons > 0 {
		fmt.Fprintf(table, "DaemonSets\t%d not Ready on a new node: see the note above the report\n", t.unreadyDaemons)
	}
	_ = table.Flush() // nobody reads the output any more
	t.printEvents(ctx, r)
	t.printSteps(r)
	fmt.Fprintln(t.out, "----- end of the report -----")
}

// printSteps comes last, so that the cause of a failure is on the last screen.
func (t *Trial) printSteps(r redactor) {
	table := t.newReportTable()
	fmt.Fprintln(table, "\nSTEP\tTIME\tRESULT")
	for _, s := range t.steps {
		result := "passed"
		if s.err != nil {
			result = "failed: " + r.redact(withoutRemedy(s.err))
		}
		fmt.Fprintf(table, "%s\t%s\t%s\n", s.name, s.took.Round(time.Second), result)
	}
	_ = table.Flush()
}

// newReportTable ignores the width of the terminal. People paste the report elsewhere, and its reader needs every column.
func (t *Trial) newReportTable() cli.Table { return cli.NewTable(cli.Unfolded(t.out)) }

// HiddenCauses returns the causes of failures of which the report hides or cuts a part that the user may need. The names of the scratch nodes are
// no such part.
func (t *Trial) HiddenCauses() (causes []string) {
	r := newRedactor(t.privateNames())
	for _, s := range t.failedSteps() {
		whole := withoutRemedy(s.err)
		harmless := whole
		for name, substitute := range t.nodeNames() {
			harmless = strings.ReplaceAll(harmless, name, substitute)
		}
		if r.redact(whole) != harmless {
			causes = append(causes, whole)
		}
	}
	return causes
}

// Remedies returns the error with which the command ends. It follows the report, which has the causes, and people copy both.
func (t *Trial) Remedies() error {
	var all []error
	for _, s := range t.failedSteps() {
		all = append(all, errors.New(strings.TrimSpace(fmt.Sprintf("the step %q has failed, as the end of the report shows.\n%s", s.name, remedyOf(s.err)))))
	}
	return errors.Join(all...)
}

func (t *Trial) failedSteps() []stepResult {
	return slices.DeleteFunc(slices.Clone(t.steps), func(s stepResult) bool { return s.err == nil })
}

func withoutRemedy(err error) string { return strings.TrimSuffix(err.Error(), "\n"+remedyOf(err)) }

// includes reports whether an Event is of the time of the step. The clock of the cluster may differ a little.
func (s stepResult) includes(e corev1.Event) bool {
	const skew = 5 * time.Second
	return timeOf(e).After(s.began.Add(-skew)) && timeOf(e).Before(s.began.Add(s.took+skew))
}

// isRoutine reports whether an Event would only make the report longer. The report keeps Warnings, the Events of the controller, and the
// milestones of each node.
func isRoutine(e corev1.Event) bool {
	on := e.InvolvedObject
	if e.Type == corev1.EventTypeWarning { // the scheduler complains until a node has started, and further placeholders never start (N-240)
		return cmp.Or(e.ReportingController, e.Source.Component) == corev1.DefaultSchedulerName || strings.HasPrefix(on.Name, placeholder.FurtherPrefix)
	}
	if on.Kind == "NodeClaim" && slices.Contains([]string{karpv1.ConditionTypeLaunched, karpv1.ConditionTypeRegistered, karpv1.ConditionTypeInitialized}, e.Reason) {
		return false
	}
	return on.Kind != "NodePool" || cluster.IsFromKarpenter(&e) || strings.HasPrefix(e.Message, transition)
}

// transition begins Karpenter's Events about conditions. Their reason says the same.
const transition = "Status condition transitioned"

func (t *Trial) printEvents(ctx context.Context, r redactor) {
	var events []corev1.Event
	for _, namespace := range slices.Compact([]string{metav1.NamespaceDefault, t.installation.namespace}) {
		events = append(events, t.readEvents(ctx, namespace, "")...)
	}
	events = slices.DeleteFunc(events, isRoutine)
	if failed := t.failedSteps(); len(failed) > 0 {
		events = slices.DeleteFunc(events, func(e corev1.Event) bool {
			return e.Type == corev1.EventTypeNormal && !slices.ContainsFunc(failed, func(s stepResult) bool { return s.includes(e) })
		})
	} else {
		events = slices.DeleteFunc(events, func(e corev1.Event) bool { return e.Reason == "FailedDraining" }) // Karpenter says so in each drain
		fmt.Fprintln(t.out, "\nThe Event RotationFailed is expected: it is the rollback that the trial forces.")
	}
	if len(events) == 0 {
		return
	}
	slices.SortStableFunc(events, byTime)
	first := timeOf(events[0])
	if len(events) > mostEvents {
		fmt.Fprintf(t.out, "\nThe first %d Events are left out.\n", len(events)-mostEvents)
		events = events[len(events)-mostEvents:]
	}
	table := t.newReportTable()
	fmt.Fprintln(table, "\nAFTER\tEVENT\tOBJECT\tMESSAGE")
	for _, e := range events {
		if e.Type == corev1.EventTypeNormal && strings.HasPrefix(e.Message, transition) {
			e.Message = ""
		}
		if e.Reason == "FailedScheduling" {
			e.Message = aboutPool(e.Message, t.name)
		}
		object := e.InvolvedObject.Kind + " " + r.redact(e.InvolvedObject.Name)
		fmt.Fprintf(table, "%s\t%s %s\t%s\t%s\n", timeOf(e).Sub(first).Round(time.Second), e.Type, r.redact(e.Reason), object, r.redact(e.Message))
	}
	_ = table.Flush()
}

// privateNames returns the names that the trial knows and that no pattern would find, each with its substitute.
func (t *Trial) privateNames() map[string]string {
	names := t.nodeNames()
	for _, claim := range t.world.pastClaims() {
		names[claim.Status.ProviderID] = "<instance>"
	}
	for _, image := range []string{t.installation.controllerImage, t.installation.pauseImage} {
		if image != defaultPauseImage {
			names[image] = "<image>"
		}
	}
	for _, secret := range t.installation.pullSecrets {
		names[`"`+secret.Name+`"`] = `"<secret>"`
	}
	return names
}

// nodeNames returns the names of the scratch nodes, each with its substitute.
func (t *Trial) nodeNames() map[string]string {
	names := map[string]string{}
	for i, claim := range t.world.pastClaims() {
		if claim.Status.NodeName != "" {
			names[claim.Status.NodeName] = fmt.Sprintf("node-%d", i+1)
		}
	}
	return names
}

// pastClaims returns all NodeClaims that the scratch pool has had, the oldest first.
func (w *world) pastClaims() (claims []*karpv1.NodeClaim) {
	for _, o := range inOrder(w.past) {
		if c, ok := o.(*karpv1.NodeClaim); ok {
			claims = append(claims, c)
		}
	}
	slices.SortStableFunc(claims, func(a, b *karpv1.NodeClaim) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	return claims
}

// describeNodes also counts an instance that never joined the cluster, because it is on the bill.
func (w *world) describeNodes() string {
	var kinds []string
	launched := len(slices.DeleteFunc(w.pastClaims(), func(c *karpv1.NodeClaim) bool { return c.Status.ProviderID == "" }))
	for _, o := range w.past {
		if n, ok := o.(*corev1.Node); ok {
			kinds = append(kinds, strings.Join(strings.Fields(strings.Join([]string{
				n.Labels[corev1.LabelInstanceTypeStable], n.Labels[karpv1.CapacityTypeLabelKey], n.Status.NodeInfo.OSImage, n.Status.NodeInfo.KubeletVersion,
			}, " ")), " "))
		}
	}
	slices.Sort(kinds)
	launched = max(launched, len(kinds))
	return strings.TrimSuffix(fmt.Sprintf("%d launched: %s", launched, human.Line(strings.Join(slices.Compact(kinds), "; "))), ": ")
}

func (t *Trial) karpenterVersion(ctx context.Context) string {
	var found corev1.PodList
	if err := t.client.List(ctx, &found, client.MatchingLabels{cluster.LabelName: "karpenter"}); err != nil || len(found.Items) == 0 {
		return "has no pod in this cluster"
	}
	return cmp.Or(cluster.VersionOf(&found.Items[0]), "unknown")
}
