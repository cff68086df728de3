package workload

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

var noon = time.Date(2026, 6, 10, 12, 0, 0, 0, time.UTC)

func readyPod() *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: "shop", Name: "web-1", Labels: map[string]string{"pod-template-hash": "abc"}, CreationTimestamp: metav1.NewTime(noon.Add(-time.Hour)),
			OwnerReferences: []metav1.OwnerReference{{Kind: "ReplicaSet", Name: "web-abc", Controller: new(true)}},
		},
		Spec:   corev1.PodSpec{NodeName: "old"},
		Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
	}
}

// scene is a single replica under the policy of the README, and the cluster around it.
type scene struct {
	Drain
	pod        *corev1.Pod
	others     []*corev1.Pod
	deployment State
	replicas   []Pod
	budgets    []pods.Budget
	quotas     pods.Quotas
	claims     pods.Claims
	dryRun     ObstacleCode
	hasHook    bool
	successor  pods.Successor
}

func (c *scene) Workload(pods.Workload, bool) *State       { return &c.deployment }
func (c *scene) ReplicasOf(*corev1.Pod) []Pod              { return c.replicas }
func (c *scene) QuotasIn(string) pods.Quotas               { return c.quotas }
func (c *scene) ClaimsFor(*corev1.Pod) pods.Claims         { return c.claims }
func (c *scene) SuccessorOf(*corev1.Pod) pods.Successor    { return c.successor }
func (c *scene) TryHandOver(*corev1.Pod, *State) Obstacle  { return Obstacle{Code: c.dryRun} }
func (c *scene) Stranded() map[types.NamespacedName]string { return nil }
func (c *scene) FitsBeside(*corev1.Pod) bool               { return true }
func (c *scene) LeavesWithNode(*corev1.Pod) bool           { return false }
func (c *scene) HasHookFrom(string) bool                   { return c.hasHook }

func newScene(changes ...func(*scene)) *scene {
	c := &scene{pod: readyPod(), deployment: State{Replicas: 1}, replicas: []Pod{PodFrom(readyPod())}}
	c.Drain = Drain{Surges: true, Paces: true, HandsOver: true, MayHandOver: true}
	for _, change := range changes {
		change(c)
	}
	c.On = pods.NewOnNode(append([]*corev1.Pod{c.pod}, c.others...), c.budgets)
	return c
}

// N-182, N-323
func TestFateOfAPod(t *testing.T) {
	budgetWants := func(n int) func(*scene) {
		return func(c *scene) {
			c.budgets = append(c.budgets, pods.Budget{Namespace: "shop", Pods: []string{"web-1"}, Healthy: 1, Expected: 1, Desired: n})
		}
	}
	fullQuota := func(c *scene) {
		one := corev1.ResourceList{corev1.ResourcePods: resource.MustParse("1")}
		c.quotas = pods.Quotas{{ObjectMeta: metav1.ObjectMeta{Name: "pods"}, Spec: corev1.ResourceQuotaSpec{Hard: one}, Status: corev1.ResourceQuotaStatus{Used: one}}}
	}
	noPace, notAsked := func(c *scene) { c.Paces = false }, func(c *scene) { c.HandsOver = false }
	two := func(c *scene) { c.deployment.Replicas, c.replicas = 2, append(c.replicas, c.replicas[0]) }
	tolerant := func(c *scene) { c.pod.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}} }
	handedOver := func(c *scene) { c.pod.OwnerReferences = pods.OwnersAfterHandOver(c.pod, "uid") }
	unready := func(c *scene) { c.pod.Status.Conditions = nil }
	volume := func(c *scene) {
		c.pod.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{}}}}
	}
	hostAffinity := func(c *scene) {
		c.pod.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{
			{TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}}},
		}}}
	}
	beside := func(kind string) func(*scene) {
		return func(c *scene) {
			db := readyPod()
			db.Name, db.Labels["app"], db.OwnerReferences[0].Kind, db.OwnerReferences[0].Name = "db-1", "db", kind, "db-abc"
			c.others = append(c.others, db)
			hostAffinity(c)
		}
	}
	recreates := func(c *scene) { c.deployment.NoSecondPod = Recreates }
	refused := func(c *scene) { c.successor.Refusal = "no PriorityClass" }
	admitted := func(c *scene) { c.successor = pods.Admitted(c.pod) }
	statefulSet := func(c *scene) { c.pod.OwnerReferences[0].Kind = "StatefulSet" }
	overdrawn := func(c *scene) {
		fullQuota(c)
		c.quotas[0].Status.Used = corev1.ResourceList{corev1.ResourcePods: resource.MustParse("2")}
	}
	outgrowsQuota := func(c *scene) {
		cpus := func(n string) corev1.ResourceList {
			return corev1.ResourceList{corev1.ResourceRequestsCPU: resource.MustParse(n)}
		}
		c.successor.Excess = &pods.Excess{Quota: "cpus", Requested: cpus("3"), Used: cpus("0"), Hard: cpus("2")}
	}
	notComputed := func(c *scene) {
		c.budgets = []pods.Budget{{Namespace: "shop", Pods: []string{"web-1"}, Expected: 1, WhyNotComputed: "SyncFailed"}}
	}
	forces, hook := func(c *scene) { c.Forces = true }, func(c *scene) { c.hasHook = true }
	besideProtected := func(restart corev1.RestartPolicy) func(*scene) {
		return func(c *scene) {
			other := readyPod()
			other.Name, other.OwnerReferences[0].Name, other.Spec.RestartPolicy = "other-1", "other-abc", restart
			other.Annotations = map[string]string{"karpenter.sh/do-not-disrupt": "true"}
			c.others = append(c.others, other)
		}
	}
	jobBesidePodOfNode := func(c *scene) {
		other := readyPod()
		other.Name, other.OwnerReferences[0].Name, other.Annotations = "other-1", "other-abc", map[string]string{pods.CreatedOnNode: "true"}
		c.pod.Spec.RestartPolicy = corev1.RestartPolicyNever
		c.others = append(c.others, other)
	}
	window := func(isLast bool) func(*scene) {
		return func(c *scene) { c.IsLastWindow = func(time.Time) bool { return isLast } }
	}
	last, earlier := window(true), window(false)
	replica := func(other Pod) func(*scene) {
		return func(c *scene) {
			c.deployment.Replicas, c.replicas = 2, append(c.replicas, other)
			c.deployment.SetPods(c.replicas)
		}
	}
	here, elsewhere, drained := replica(Pod{Ready: true, Node: Node{Name: "old"}}), replica(Pod{Ready: true}), replica(Pod{Ready: true, Node: Node{Leaving: true}})
	starting, crashing := replica(Pod{Since: noon, Revision: "v2"}), replica(Pod{Since: noon, Revision: "v2", Health: pods.Crashing})
	noNode, updates := func(c *scene) { c.successor.NoNode = "spot" }, func(c *scene) { c.successor.NewRevision = "v2" }
	for name, want := range map[string]struct {
		in         *scene
		route      Route
		cause, gap ObstacleCode
	}{
		"a single replica":                    {newScene(), HandedOver, NoObstacle, NoObstacle},
		"a budget that a successor opens":     {newScene(budgetWants(1)), HandedOver, NoObstacle, NoObstacle},
		"a budget that wants two":             {newScene(budgetWants(2)), HeldUp, BudgetStaysClosed, NoObstacle},
		"two budgets":                         {newScene(budgetWants(1), budgetWants(1)), HeldUp, BudgetStaysClosed, NoObstacle},
		"a full quota":                        {newScene(fullQuota), Paced, QuotaFull, QuotaFull},
		"a full quota and a budget":           {newScene(fullQuota, budgetWants(1)), HeldUp, QuotaFull, NoObstacle},
		"nobody asks":                         {newScene(notAsked, noPace), Evicted, NotAsked, NotAsked},
		"only its owner asks":                 {newScene(notAsked, func(c *scene) { c.deployment.WantsHandOver = true }), HandedOver, NoObstacle, NoObstacle},
		"no right":                            {newScene(func(c *scene) { c.MayHandOver = false }), Paced, NoRight, NoRight},
		"no surge":                            {newScene(noPace, func(c *scene) { c.Surges = false }), Evicted, NoSpareNode, NoSpareNode},
		"Recreate":                            {newScene(func(c *scene) { c.deployment.NoSecondPod = Recreates }), Paced, Recreates, Recreates},
		"a volume":                            {newScene(volume), Paced, HasVolume, HasVolume},
		"an Argo Rollout":                     {newScene(func(c *scene) { c.pod.Labels = nil }), Paced, NoDeployment, NoDeployment},
		"do-not-disrupt":                      {newScene(func(c *scene) { c.pod.Annotations = map[string]string{"karpenter.sh/do-not-disrupt": "true"} }), HeldUp, Protected, NoObstacle},
		"a refused hand-over":                 {newScene(func(c *scene) { c.dryRun = HandOverRefused }), Paced, HandOverRefused, HandOverRefused},
		"a refused pod and a full quota":      {newScene(fullQuota, func(c *scene) { c.dryRun = PodRefused }), HeldUp, PodRefused, NoObstacle},
		"it tolerates everything":             {newScene(tolerant), HandedOver, NoObstacle, ToleratesCordon},
		"the same with a volume and a budget": {newScene(tolerant, volume, budgetWants(1)), LeftToKarpenter, HasVolume, HasVolume},
		"it needs its own kind":               {newScene(hostAffinity, func(c *scene) { c.pod.Labels["app"] = "db" }), LeftToKarpenter, NoPlaceBeside, NoPlaceBeside},
		"its neighbour has left":              {newScene(hostAffinity), HandedOver, NoObstacle, NoObstacle},
		"its neighbour is on every node":      {newScene(beside("DaemonSet")), HandedOver, NoObstacle, NoObstacle},
		"its neighbour is handed over":        {newScene(beside("ReplicaSet")), HandedOver, NoObstacle, NoObstacle},
		"its neighbour is paced":              {newScene(beside("StatefulSet")), HandedOver, NeighbourGoesFirst, NoObstacle},
		"the same with a budget":              {newScene(beside("StatefulSet"), budgetWants(1)), HeldUp, NeighbourGoesFirst, NoObstacle},
		"its neighbour is drained":            {newScene(beside("StatefulSet"), noPace), Evicted, NoPlaceBeside, NoPlaceBeside},
		"a forced single replica":             {newScene(recreates, budgetWants(1), forces), HeldUp, Recreates, Recreates},
		"two forced replicas":                 {newScene(two, budgetWants(2), forces), HeldUp, NotSingle, AllOnOneNode},
		"a hook opens its budget":             {newScene(recreates, budgetWants(1), hook), LeftToKarpenter, Recreates, Recreates},
		"its node is never replaced":          {newScene(recreates, besideProtected(corev1.RestartPolicyAlways)), Paced, Recreates, NoObstacle},
		"its node waits for a job":            {newScene(recreates, besideProtected(corev1.RestartPolicyNever)), Paced, Recreates, Recreates},
		"a refused successor":                 {newScene(refused), HeldUp, PodRefused, NoObstacle},
		"the same for a StatefulSet":          {newScene(refused, statefulSet), HeldUp, PodRefused, NoObstacle},
		"the same for two replicas":           {newScene(refused, two), HeldUp, PodRefused, NoObstacle},
		"the same without a surge":            {newScene(refused, noPace, func(c *scene) { c.Surges = false }), HeldUp, PodRefused, NoObstacle},
		"the same, and it has long been down": {newScene(refused, unready), Paced, NotSingle, NoObstacle},
		"the same for a job":                  {newScene(refused, func(c *scene) { c.pod.Spec.RestartPolicy = corev1.RestartPolicyNever }), LeftToKarpenter, NotSingle, NoObstacle},
		"a job beside a pod of the node":      {newScene(jobBesidePodOfNode), Paced, NotSingle, NoObstacle},
		"only changes of the pod are refused": {newScene(admitted, func(c *scene) { c.dryRun = PodRefused }), Paced, HandOverRefused, HandOverRefused},
		"an overdrawn quota":                  {newScene(overdrawn), HeldUp, QuotaOverdrawn, NoObstacle},
		"the same with Recreate":              {newScene(overdrawn, recreates), HeldUp, QuotaOverdrawn, NoObstacle},
		"a successor outgrows the quota":      {newScene(outgrowsQuota), HeldUp, QuotaOverdrawn, NoObstacle},
		"a budget that is not computed":       {newScene(notComputed), HeldUp, BudgetStaysClosed, NoObstacle},
		"the same with a hook":                {newScene(notComputed, hook), HeldUp, BudgetStaysClosed, NoObstacle},
		"two replicas":                        {newScene(two), Paced, NotSingle, NoObstacle},
		"two replicas without a pace":         {newScene(two, noPace), Evicted, NotSingle, AllOnOneNode},
		"two that tolerate everything":        {newScene(two, tolerant, budgetWants(1)), LeftToKarpenter, NotSingle, EndsWithNode},
		"a guess before the last window":      {newScene(refused, earlier), HeldUp, PodRefused, NoObstacle},
		"a guess in the last window":          {newScene(refused, last), HandedOver, NoObstacle, NoObstacle},
		"a guess about its node":              {newScene(noNode, last), HandedOver, NoObstacle, NoObstacle},
		"a guess, and no second pod":          {newScene(noNode, last, recreates), HeldUp, NoNodeForIt, NoObstacle},
		"a guess, and a replica elsewhere":    {newScene(refused, last, elsewhere, noPace), HeldUp, PodRefused, NoObstacle},
		"a guess, and a replica that leaves":  {newScene(refused, last, drained), HeldUp, PodRefused, NoObstacle},
		"a guess, and replicas take turns":    {newScene(refused, last, here), HeldUp, PodRefused, NoObstacle},
		"a guess, and they go together":       {newScene(refused, last, here, noPace), HeldUp, PodRefused, NoObstacle},
		"a guess, and a replica starts":       {newScene(refused, last, starting), HeldUp, PodRefused, NoObstacle},
		"a guess, and a replica crashes":      {newScene(refused, last, crashing), HeldUp, PodRefused, NoObstacle},
		"a guess that has cost a pod":         {newScene(refused, last, here, func(c *scene) { c.deployment.Replicas = 3 }), HeldUp, PodRefused, NoObstacle},
		"a quota is no guess":                 {newScene(overdrawn, last), HeldUp, QuotaOverdrawn, NoObstacle},
		"an update starts":                    {newScene(statefulSet, updates, starting), Paced, AwaitsReplica, NoObstacle},
		"an update crashes":                   {newScene(statefulSet, updates, crashing, last), HeldUp, UpdateFails, NoObstacle},
		"a pod that is down":                  {newScene(unready), Paced, NotSingle, NoObstacle},
		"a move under way goes on":            {newScene(handedOver, two, unready, fullQuota), HandedOver, NoObstacle, NoObstacle},
		"a move that is given up":             {newScene(handedOver, func(c *scene) { c.GivenUp = map[string]string{"Deployment shop/web": "a lock"} }), Paced, GivenUp, GivenUp},
	} {
		all := want.in.Fates(want.in, noon)
		got, gap := all[0], GapCause{}
		for _, g := range all.Gaps(want.in) {
			if g.Workload == workloadOf(got.Pod) {
				gap = g
			}
		}
		if got.Route != want.route || got.Code != want.cause || gap.Code != want.gap || gap.Code != NoObstacle && gap.Why() == "" {
			t.Errorf("%s: route %d, obstacle %+v and gap %+v; want route %d, cause %d and gap %d", name, got.Route, got.Obstacle, gap, want.route, want.cause, want.gap)
		}
		blockers := want.in.Blockers(want.in, noon)
		if !slices.Equal(blockers, all.Blockers()) || (len(blockers) > 0) != (len(all.Along(HeldUp)) > 0 || got.Code == AwaitsReplica) {
			t.Errorf("%s: the short way finds the blockers %v, and the list has %v", name, blockers, all.Blockers())
		}
	}
}

// The last ready pod never goes back to a ReplicaSet that would delete it (N-183).
func TestEndOfAMove(t *testing.T) {
	with := func(others ...Pod) *State { return &State{Replicas: 1, Pods: append(others, PodFrom(readyPod()))} }
	starting, ready := Pod{Name: "web-2", Revision: "new"}, Pod{Name: "web-2", Revision: "new", Ready: true}
	for name, c := range map[string]struct {
		deployment, set *State
		want            Action
	}{
		"nothing has changed":            {with(), &State{Replicas: 1}, GiveBack},
		"scaled to 0":                    {&State{}, &State{}, GiveBack},
		"a release hangs":                {with(starting), &State{}, Wait},
		"a release has ended":            {with(ready), &State{}, GiveBack},
		"its ReplicaSet is gone":         {with(ready), nil, Evict},
		"the same, and it is the last":   {with(starting), nil, Wait},
		"the other one is an older move": {with(Pod{Name: "web-0", Ready: true, IsHandedOver: true}), &State{}, Wait},
	} {
		if got := (Move{readyPod(), c.deployment, c.set, noon}).End(); got != c.want {
			t.Errorf("%s: action %d, want %d", name, got, c.want)
		}
	}
}
