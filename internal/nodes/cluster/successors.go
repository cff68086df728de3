package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
)

// This file asks admission whether the pods of a node could come back (N-320).

// trial is the result of the dry run of a successor.
type trial struct {
	pods.Successor
	whyUntried string // empty if admission has answered, or there is nothing to try
}

// trialLasts is how long the consent to a successor stands. It is short, because only a new dry run shows a new refusal before pods leave.
const trialLasts = 2 * time.Minute

func (r *Reading) readSuccessors(ctx context.Context, asked []view.SuccessorOf) error {
	found, reads := make([]trial, len(asked)), []func(context.Context) error{}
	for i, key := range asked {
		switch {
		case r.DryRuns == nil:
		case r.ForCommand && r.DryRuns.triedSuccessors.Add(1) > mostDryRuns:
			found[i].whyUntried = fmt.Sprintf("a command tries only %d", mostDryRuns)
		default:
			reads = append(reads, func(ctx context.Context) (err error) {
				found[i], err = r.recallOrTry(ctx, key)
				return err
			})
		}
	}
	if err := r.readTogether(ctx, reads...); err != nil {
		return err
	}
	for i, key := range asked {
		r.into.Successors.Set(key, found[i].Successor)
		r.omitted.WhyUntried = cmp.Or(r.omitted.WhyUntried, found[i].whyUntried)
	}
	return nil
}

func (r *Reading) recallOrTry(ctx context.Context, key view.SuccessorOf) (trial, error) {
	t, isKnown := r.DryRuns.successors.recall(key, r.now)
	if isKnown {
		return t, nil
	}
	t, err := r.trySuccessor(ctx, key)
	if err != nil && r.ForCommand { // the rest of its answer is still worth having
		return trial{whyUntried: err.Error()}, nil
	}
	if err != nil {
		return trial{}, fmt.Errorf("try the successor of %s/%s: %w", key.Namespace, cmp.Or(key.Pod, key.ReplicaSet), err)
	}
	lasts := trialLasts
	if t.Refusal != "" || t.Excess != nil {
		lasts = refusalLasts
	}
	r.DryRuns.successors.remember(key, t, r.now, lasts)
	return t, nil
}

func (r *Reading) trySuccessor(ctx context.Context, key view.SuccessorOf) (trial, error) {
	next, err := draftSuccessor(ctx, r.Live, key)
	if lacksRight(err) {
		return trial{whyUntried: "the right to read their owners is missing"}, nil
	}
	if next.pod == nil && !next.isCopy {
		return trial{}, err
	}
	if next.pod == nil {
		return trial{whyUntried: fmt.Sprintf("the managedFields of pod %s/%s do not show what its creator wrote", key.Namespace, key.Pod)}, nil
	}
	t, err := askAdmission(ctx, r.DryRuns.creator(ctx, r.Namespace), next)
	t.NewRevision = next.newRevision
	if t.Excess != nil {
		t.whyUntried = fmt.Sprintf("ResourceQuota %s/%s is full, which hides what admission would change in a pod", key.Namespace, t.Excess.Quota)
	}
	return t, err
}

func askAdmission(ctx context.Context, creator client.Client, next draft) (trial, error) {
	admitted := next.pod.DeepCopy()
	err := creator.Create(ctx, admitted, client.DryRunAll)
	if err == nil {
		return trial{Successor: pods.Admitted(admitted)}, nil
	}
	if (IsDenial(err) || isFailedWebhook(err)) && next.realName != "" { // a webhook may read something from the name
		named := next.pod.DeepCopy()
		named.Name, named.GenerateName = next.realName, ""
		again := creator.Create(ctx, named, client.DryRunAll)
		if !isTimeout(again) {
			err = again
		}
	}
	switch {
	case err == nil, apierrors.IsAlreadyExists(err): // admission comes before that
		return trial{}, nil
	case lacksRight(err):
		return trial{whyUntried: "the right to create pods in a dry run is missing"}, nil
	case LacksDryRun(err), isTimeout(err):
		return trial{whyUntried: err.Error()}, nil
	case next.isCopy && apierrors.IsInvalid(err) && !IsDenial(err): // the fault is in the copy, because the running pod was valid
		return trial{whyUntried: err.Error()}, nil
	case !refusesEveryPod(err):
		return trial{}, err
	case IsDenial(err) && isGuarded(ctx, creator, next.pod.Namespace):
		return trial{}, nil
	}
	return trial{Successor: refusalOfPod(err.Error())}, nil
}

// refusesEveryPod tells the answers of admission from the faults of an API server. A webhook that is down also refuses the real successor.
func refusesEveryPod(err error) bool {
	if apierrors.IsInternalError(err) && !IsDenial(err) {
		return isFailedWebhook(err)
	}
	return IsRefusal(err)
}

func isFailedWebhook(err error) bool {
	return apierrors.IsInternalError(err) && strings.Contains(err.Error(), "failed calling webhook")
}

func isTimeout(err error) bool {
	return apierrors.IsTimeout(err) || apierrors.IsServerTimeout(err) || errors.Is(err, context.DeadlineExceeded)
}

// isGuarded reports whether a platform denies us every write in a namespace, as AKS Automatic does in its own (N-292). Then a refusal says nothing
// about the pod, and nobody could exempt us. Admission also answers for a pod that does not exist.
func isGuarded(ctx context.Context, c client.Client, namespace string) bool {
	return isEvictionDenied(ctx, c, &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "tasuki-dry-run"}})
}

// ForgetOldConsents makes the next decision try again the successors of the workloads whose last ready pod the plan ends. Nothing could undo
// that, so a consent of an earlier pass is not enough. It reports whether there was one.
func (r *Reading) ForgetOldConsents(plan []rotation.Step) (hasForgotten bool) {
	var ending []pods.Workload
	for _, st := range plan {
		ending = append(ending, st.Facts.LastPodsOf...)
	}
	if r.DryRuns == nil || len(ending) == 0 {
		return false
	}
	for key := range r.into.Successors.All() {
		mayBeOf := func(w pods.Workload) bool {
			return w.Namespace == key.Namespace && (key.Pod != "" || strings.HasPrefix(key.ReplicaSet, w.Name))
		}
		if slices.ContainsFunc(ending, mayBeOf) {
			r.DryRuns.successors.remember(key, trial{}, r.now, 0)
			r.into.Successors.Forget(key)
			hasForgotten = true
		}
	}
	r.s.Reads.Stranded.Reset()
	return hasForgotten
}
