package cluster

import (
	"context"
	"encoding/json"
	"maps"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
	"github.com/tasuki-io/tasuki/internal/nodes/workload"
)

// DryRuns asks admission about hand-overs, and turns its words into codes (N-184). It changes nothing in the cluster.
type DryRuns struct {
	Client client.Client

	tried   atomic.Int64
	mu      sync.Mutex
	answers map[string]dryRun // by the namespace and name of the pod
}

type dryRun struct {
	workload.Obstacle
	until time.Time
}

// How long an answer stands. The real write shows a new refusal, but only a dry run shows the end of one.
const consentLasts, refusalLasts = 10 * time.Minute, time.Minute

func (d *DryRuns) recall(pod string, now time.Time) (workload.Obstacle, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.answers[pod].Obstacle, now.Before(d.answers[pod].until)
}

func (d *DryRuns) remember(pod string, o workload.Obstacle, now time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.answers == nil {
		d.answers = map[string]dryRun{}
	}
	maps.DeleteFunc(d.answers, func(_ string, a dryRun) bool { return !now.Before(a.until) })
	if d.answers[pod] = (dryRun{o, now.Add(consentLasts)}); o.Cause != workload.NoCause {
		d.answers[pod] = dryRun{o, now.Add(refusalLasts)}
	}
}

// Learn lets the refusal of a real hand-over replace the answer of its dry run. d may be nil.
func (d *DryRuns) Learn(ctx context.Context, step rotation.Step, refusal error, now time.Time) {
	if d != nil {
		d.remember(step.On.Name, d.judgeRefusal(ctx, PodNamed(step.On), refusal), now)
	}
}

// mostDryRuns is how many pods a command tries, because a person waits for it.
const mostDryRuns = 500

func (r *Reading) readDryRuns(ctx context.Context, asked []rotation.DryRunOf) error {
	found, reads := make([]workload.Obstacle, len(asked)), []func(context.Context) error{}
	for i, key := range asked {
		if r.DryRuns == nil || r.ForCommand && r.DryRuns.tried.Add(1) > mostDryRuns {
			break
		}
		reads = append(reads, func(ctx context.Context) (err error) {
			found[i], err = r.dryRun(ctx, key)
			return err
		})
	}
	if err := r.readTogether(ctx, reads...); err != nil {
		return err
	}
	for i, key := range asked {
		r.s.Reads.DryRuns.Set(key, found[i])
	}
	return nil
}

// dryRun tries the hand-over. A command also tries the successor: the controller may create no pod in the namespaces of others.
func (r *Reading) dryRun(ctx context.Context, key rotation.DryRunOf) (workload.Obstacle, error) {
	o, isKnown := r.DryRuns.recall(key.Pod.String(), r.now)
	if isKnown {
		return o, nil
	}
	var pod corev1.Pod
	if found, err := GetObject(ctx, r.Live, key.Pod, &pod); !found || pods.IsHandedOver(&pod) {
		return workload.Obstacle{}, unlessForbidden(err)
	}
	if o = (workload.Obstacle{}); r.ForCommand {
		o = r.trySuccessor(ctx, &pod)
	}
	if o.Cause == workload.NoCause {
		o = r.tryHandOver(ctx, &pod, key.Deployment)
	}
	r.DryRuns.remember(key.Pod.String(), o, r.now)
	return o, nil
}

func (r *Reading) tryHandOver(ctx context.Context, pod *corev1.Pod, deployment string) workload.Obstacle {
	step, want := rotation.HandOverStep(pod, deployment, r.now), pod.DeepCopy()
	want.OwnerReferences = step.Owners
	metav1.SetMetaDataAnnotation(&want.ObjectMeta, pods.HandedOverAt, step.Set[pods.HandedOverAt])
	got := want.DeepCopy()
	err := r.DryRuns.Client.Patch(ctx, got, OwnersPatch(step), client.DryRunAll, FieldOwner)
	if err != nil && r.ForCommand && lacksRight(err) {
		return workload.Obstacle{}
	}
	if err != nil {
		return r.DryRuns.judgeRefusal(ctx, pod, err)
	}
	// The admission policy of movePods would refuse any other change, but it does not look at the dry run of a person.
	isExact := maps.Equal(got.Labels, want.Labels) && maps.Equal(got.Annotations, want.Annotations) && equality.Semantic.DeepEqual(got.Spec, want.Spec)
	if !pods.IsHandedOver(got) || !isExact && r.ForCommand && r.s.MayHandOverIn(rotation.AllNamespaces) {
		return changedByWebhook
	}
	return workload.Obstacle{}
}

var changedByWebhook = workload.Obstacle{Cause: workload.HandOverRefused, Detail: "a mutating webhook or policy changes the pod, too"}

// ownPolicy is the name of the chart's admission policy.
const ownPolicy = "'tasuki-restarts-only'"

// judgeRefusal finds out what admission objects to. If it also refuses a write that changes nothing, it objects to the pod. But a platform that
// refuses the eviction, too, only guards its own namespaces (N-292).
func (d *DryRuns) judgeRefusal(ctx context.Context, pod *corev1.Pod, err error) workload.Obstacle {
	switch {
	case !IsRefusal(err), apierrors.IsNotFound(err), LacksDryRun(err):
		return workload.Obstacle{}
	case strings.Contains(err.Error(), ownPolicy):
		return changedByWebhook
	case apierrors.IsInvalid(err) && !IsDenial(err): // a webhook has set a field that only a new pod can get
		return changedByWebhook
	}
	o := workload.Obstacle{Cause: workload.HandOverRefused, Detail: err.Error()}
	if unchanged := d.Client.Patch(ctx, pod.DeepCopy(), client.RawPatch(types.MergePatchType, []byte("{}")), client.DryRunAll); !IsRefusal(unchanged) || lacksRight(unchanged) {
		return o
	}
	asking, cancel := context.WithTimeout(ctx, 5*time.Second) // the client would wait for a budget
	defer cancel()
	eviction := &policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name}, DeleteOptions: &metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}}}
	if !IsDenial(d.Client.SubResource("eviction").Create(asking, pod, eviction, client.DryRunAll)) {
		o.Cause = workload.PodRefused
	}
	return o
}

// trySuccessor creates the pod that the ReplicaSet would create.
func (r *Reading) trySuccessor(ctx context.Context, pod *corev1.Pod) workload.Obstacle {
	var set appsv1.ReplicaSet
	owner, _ := pods.ReplicaSetOf(pod)
	if found, _ := GetObject(ctx, r.Live, client.ObjectKey{Namespace: pod.Namespace, Name: owner.Name}, &set); !found {
		return workload.Obstacle{}
	}
	owner.BlockOwnerDeletion = nil // it would need one more right
	next := &corev1.Pod{ObjectMeta: set.Spec.Template.ObjectMeta, Spec: set.Spec.Template.Spec}
	next.Namespace, next.Name, next.GenerateName, next.OwnerReferences = pod.Namespace, "", set.Name+"-", []metav1.OwnerReference{owner}
	err := r.DryRuns.Client.Create(ctx, next, client.DryRunAll)
	if !IsRefusal(err) || lacksRight(err) || LacksDryRun(err) {
		return workload.Obstacle{}
	}
	return refusalOfPod(err.Error())
}

var (
	nameOfPod  = regexp.MustCompile(`^pods "[^"]*" is forbidden: `)
	quotaNamed = regexp.MustCompile(`exceeded quota: ([^,]+)`)
)

// refusalOfPod turns what the API server has said to a new pod into a code. It has none for a full quota.
func refusalOfPod(message string) workload.Obstacle {
	if quota := quotaNamed.FindStringSubmatch(message); quota != nil {
		return workload.Obstacle{Cause: workload.QuotaFull, Detail: quota[1]}
	}
	return workload.Obstacle{Cause: workload.PodRefused, Detail: nameOfPod.ReplaceAllString(message, "")}
}

// FieldOwner is the field manager of a hand-over.
const FieldOwner = client.FieldOwner("tasuki-controller")

// PodNamed returns a pod with the namespace and the name of the object.
func PodNamed(on rotation.Object) *corev1.Pod {
	pod := &corev1.Pod{}
	pod.Namespace, pod.Name, _ = strings.Cut(on.Name, "/")
	return pod
}

// OwnersPatch returns the patch that hands a pod over or gives it back. The API server refuses it for any other version of the pod.
func OwnersPatch(step rotation.Step) client.Patch {
	annotations := map[string]*string{pods.HandedOverAt: nil}
	for key, value := range step.Set {
		annotations[key] = &value
	}
	body, _ := json.Marshal(map[string]any{"metadata": map[string]any{ // strings and references always can be
		"uid": step.On.UID, "resourceVersion": step.On.Version, "annotations": annotations, "ownerReferences": step.Owners,
	}})
	return client.RawPatch(types.MergePatchType, body)
}
