package controller

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/record"
)

// From simRestartWorlds to simFurnishedWorlds, and likewise after those, each pool also runs a Deployment with one replica (N-180). The policy asks for the restart
// in blue and green, and the owner in red. That of blue has a PodDisruptionBudget that never allows an eviction.
const simRestartWorlds = 5_000_000

const simHash = appsv1.DefaultDeploymentUniqueLabelKey

// simDeployment is the template of a Deployment with one replica. Its status follows from its pods.
type simDeployment struct {
	revision    int
	restartedAt string
}

func isSingle(p *corev1.Pod) bool { return p.Labels[simHash] != "" }

func (s *sim) singleHash(pool string) string { return pool + strconv.Itoa(s.singles[pool].revision) }

// singlePods returns the pod with the present template, or nil, and those with older ones.
func (s *sim) singlePods(pool string) (current *corev1.Pod, old []*corev1.Pod) {
	for _, o := range s.api.objects[simPods] {
		switch p := o.(*corev1.Pod); {
		case !isSingle(p) || poolOf(p) != pool || p.DeletionTimestamp != nil:
		case p.Labels[simHash] == s.singleHash(pool):
			current = p
		default:
			old = append(old, p)
		}
	}
	return current, old
}

// createSingle creates a pod from the present template.
func (s *sim) createSingle(pool string) *corev1.Pod {
	s.replicas++
	set := "single-" + pool + "-" + s.singleHash(pool)
	p := pod(fmt.Sprintf("single-%s-%d", pool, s.replicas), "", "1")
	p.Labels = map[string]string{"single": pool, simHash: s.singleHash(pool)}
	p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: set, UID: types.UID(set), Controller: new(true)}}
	p.Spec.NodeSelector = map[string]string{karpv1.NodePoolLabelKey: pool}
	_ = s.api.create("workload", simPods, p)
	return p
}

// deployment returns the Deployment of a pool as the API server shows it now.
func (s *sim) deployment(pool string) appsv1.Deployment {
	d := appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "single-" + pool, UID: "single"}}
	if pool == "red" {
		d.Annotations = map[string]string{record.AnnotationRestart: "true"}
	}
	d.Spec.Replicas, d.Spec.Selector = new(int32(1)), &metav1.LabelSelector{MatchLabels: map[string]string{"single": pool}}
	d.Spec.Template.Annotations = map[string]string{record.AnnotationKubectlRestart: s.singles[pool].restartedAt}
	current, all := s.singlePods(pool)
	if current != nil {
		all, d.Status.UpdatedReplicas = append(all, current), 1
	}
	for _, p := range all {
		if d.Status.Replicas++; p.Status.Phase == corev1.PodRunning {
			d.Status.ReadyReplicas++
		}
	}
	d.ResourceVersion = fmt.Sprint(s.singles[pool].revision, d.Status.Replicas, d.Status.ReadyReplicas)
	return d
}

// budgets returns the PodDisruptionBudgets of the world.
func (s *sim) budgets() []policyv1.PodDisruptionBudget {
	if s.singles == nil {
		return nil
	}
	d := s.deployment("blue")
	ready := d.Status.ReadyReplicas
	return []policyv1.PodDisruptionBudget{{
		ObjectMeta: d.ObjectMeta, Spec: policyv1.PodDisruptionBudgetSpec{Selector: d.Spec.Selector},
		Status: policyv1.PodDisruptionBudgetStatus{CurrentHealthy: ready, DesiredHealthy: 1, DisruptionsAllowed: max(0, ready-1)},
	}}
}

// addDeploymentMoves adds the next steps of rolling updates: the new pod comes, and an old one goes if it is not needed.
func (s *sim) addDeploymentMoves(add adder) {
	for _, pool := range simPoolNames[:len(s.singles)] {
		current, old := s.singlePods(pool)
		if current == nil {
			add(s.api.now, 20, "deployment", "create", pool)
		}
		for _, p := range old {
			if p.Status.Phase != corev1.PodRunning || current != nil && current.Status.Phase == corev1.PodRunning {
				add(s.api.now, 20, "deployment", "retire", p.Name)
			}
		}
	}
}

func (s *sim) deploymentDoes(verb, on string) (possible bool) {
	s.addDeploymentMoves(func(_ time.Time, _ int, words ...string) { possible = possible || words[1] == verb && words[2] == on })
	if possible && verb == "create" {
		s.createSingle(on)
	} else if possible {
		s.api.remove("workload", simPods, s.api.get(simPods, on), false)
	}
	return possible
}

// patchDeployment applies the controller's patch of a template.
func (s *sim) patchDeployment(name string, body []byte) error {
	var patch appsv1.Deployment
	if err := json.Unmarshal(body, &patch); err != nil {
		return err
	}
	pool := strings.TrimPrefix(name, "single-")
	if patch.ResourceVersion != "" && patch.ResourceVersion != s.deployment(pool).ResourceVersion {
		return apierrors.NewConflict(appsv1.Resource("deployments"), name, errors.New("the object has been modified"))
	}
	at := patch.Spec.Template.Annotations[record.AnnotationKubectlRestart]
	s.laws.restart(pool, at)
	s.singles[pool] = simDeployment{s.singles[pool].revision + 1, at}
	s.api.rv++
	return nil
}

// restart judges the restart of the Deployment of a pool.
func (l *simLaws) restart(pool, at string) {
	l.made("restartDeployment")
	l.sim.running.writes++
	l.pools[pool].writes++
	if !l.restarts[pool+" "+at] {
		l.breaks("one restart in an attempt", "the Deployment of %s is restarted for %s: no attempt has recorded that, or it was done before", pool, at)
	}
	delete(l.restarts, pool+" "+at)
}

// beginRestart judges the record of a restart.
func (l *simLaws) beginRestart(c client.Object, pool string) {
	l.restarts[pool+" "+annotation(c, record.AnnotationRestartedAt)] = true
	l.pools[pool].restarts++
	if !l.ready[c.GetName()] {
		l.breaks("no restart without its surge", "no surge of NodeClaim %s was ever ready", c.GetName())
	}
}

// singleStaysUp judges a drain with a surge by the pods that its pass was told of, and that still run.
func (l *simLaws) singleStaysUp(c *karpv1.NodeClaim, told []*corev1.Pod) {
	if annotation(c, record.AnnotationRestartedAt) != "" {
		l.sim.saw("drained after a restart")
	}
	for _, p := range told {
		if isSingle(p) && p.Status.Phase == corev1.PodRunning && p.DeletionTimestamp == nil && l.sim.api.get(simPods, p.Name) == client.Object(p) {
			l.breaks("a single replica stays up", "NodeClaim %s is drained while it runs %s", c.Name, p.Name)
		}
	}
}

// staysCordoned finds an old node that takes pods while its Deployments are restarted. The new pod could start on it.
func (l *simLaws) staysCordoned(pool string) {
	for _, c := range l.sim.claims(pool) {
		restarts := annotation(c, record.AnnotationState) == record.StatePending && annotation(c, record.AnnotationRestartedAt) != ""
		if n := l.sim.node(c.Status.NodeName); restarts && c.DeletionTimestamp == nil && n != nil && !n.Spec.Unschedulable {
			l.breaks("the old node stays cordoned", "node %s takes pods during a restart", n.Name)
		}
	}
}
