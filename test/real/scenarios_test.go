package real

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/test/internal/realcluster"
)

// scenario is a drain, or a drain beside a fault. It ends when the cluster is calm again.
type scenario struct {
	name string
	play func(*run)

	hasJobs, isInWindow, hasFault bool
	// losesWebhook is set if no replica of the controller answers for a while. The API server then lets evictions through, as without tasuki.
	losesWebhook bool
}

var (
	consolidation = scenario{name: "consolidation", play: (*run).consolidate, hasJobs: true}
	kubectlDrain  = scenario{name: "kubectl drain", play: (*run).drainByHand, hasJobs: true}
	window        = scenario{name: "window", play: (*run).replaceAllNodes, hasJobs: true, isInWindow: true}
	drift         = scenario{name: "drift", play: (*run).drift, hasJobs: true}
)

// allScenarios has the order in which a cluster plays them. A deleted claim cannot be restored, so it comes last.
var allScenarios = []scenario{
	consolidation, kubectlDrain, window, drift,
	{name: "registry refuses pulls", play: (*run).consolidateWithoutRegistry, hasFault: true},
	{name: "controller is killed", play: (*run).driftWithCrash, hasJobs: true, hasFault: true, losesWebhook: true},
	{name: "operator is down", play: (*run).passWindowWithoutOperator, isInWindow: true, hasFault: true},
	{name: "claim was deleted", play: (*run).passWindowWithDeletedClaim, isInWindow: true, hasFault: true},
}

// faultTime is how long a fault lasts after the first drain could meet it.
const faultTime = 90 * time.Second

func (r *run) patchNodePools(pools []string, operation string) {
	r.shell(fmt.Sprintf("kubectl patch nodepools %s --type json -p '[%s]'", strings.Join(pools, " "), operation))
}

func (r *run) patchPolicies(operation string) {
	r.shell(fmt.Sprintf("kubectl patch $(kubectl get rotationpolicies -o name) --type json -p '[%s]'", operation))
}

// allowCheaperNodes returns the nodes that consolidation must replace. The others have databases, which may keep them.
func (r *run) allowCheaperNodes() []string {
	old := r.nodesOf(realcluster.WebPool)
	allow := fmt.Sprintf(`{"op": "add", "path": "/spec/template/spec/requirements/0/values/-", "value": %q}`, r.cheaperTypes[0])
	r.cheaperTypes = r.cheaperTypes[1:]
	// Karpenter consolidates one node at a time. The first NodePool gets a head start, so that its Job is still running then.
	r.patchNodePools(allPools[:1], allow)
	time.Sleep(calmAfterDrains)
	r.patchNodePools(allPools[1:], allow)
	return old
}

func (r *run) consolidate() {
	r.awaitRemoval(r.allowCheaperNodes())
	r.awaitCalm(calmAfterConsolidation)
}

// changeTemplates returns the nodes that the drift must replace. The others have databases, which may keep them until the window.
func (r *run) changeTemplates() []string {
	old := r.nodesOf(realcluster.WebPool)
	r.patchNodePools(allPools, fmt.Sprintf(`{"op": "add", "path": "/spec/template/metadata", "value": {"labels": {"revision": "%d"}}}`, r.played))
	return old
}

func (r *run) drift() {
	r.awaitRemoval(r.changeTemplates())
	r.awaitCalm(calmAfterDrains)
}

// drainByHand drains a node of each NodePool: that of nginx, and those of the two primaries that have a standby.
// It leaves out the single PostgreSQL, whose budget would hold up kubectl for ever, with or without tasuki.
func (r *run) drainByHand() {
	var drains errgroup.Group
	for _, labels := range []client.MatchingLabels{
		{"workload": string(nginx)},
		{"workload": string(valkey), "redisfailovers-role": "master"},
		{"workload": string(postgresPair), "cnpg.io/instanceRole": "primary"},
	} {
		node := r.nodeOf(labels)
		drains.Go(func() error {
			const others = "workload!=postgres-single,job-name!=backup"
			_, err := r.cluster.Run(r.Context(), fmt.Sprintf("kubectl drain --ignore-daemonsets --delete-emptydir-data --pod-selector %s %s", others, node))
			return err
		})
	}
	r.must(drains.Wait())
	r.must(r.cluster.AwaitWorkloads(r.Context()))
	// The command fails if Karpenter removes an empty node at that moment.
	r.await("the nodes take pods again", func() error {
		_, err := r.cluster.Run(r.Context(), "kubectl uncordon -l "+karpv1.NodePoolLabelKey)
		return err
	})
	r.awaitCalm(calmAfterConsolidation)
}

// replaceAllNodes lets tasuki rotate each node. Karpenter alone replaces old nodes at their expiry, by deleting their NodeClaims.
func (r *run) replaceAllNodes() {
	old := r.nodesOf(allPools...)
	if r.setUp == karpenterAlone {
		r.shell("kubectl delete nodeclaims --all --wait=false")
	}
	closeWindow := r.openWindowFor(allPools...)
	r.awaitRemoval(old)
	r.awaitCalm(calmAfterDrains)
	closeWindow()
}

// openWindowFor makes the nodes of some NodePools due, and opens a window of four hours. Without tasuki, it does nothing.
func (r *run) openWindowFor(pools ...string) (closeWindow func()) {
	if r.setUp == karpenterAlone {
		return func() {}
	}
	for _, pool := range pools {
		r.shell("tasuki rotate nodepool " + pool)
	}
	start := time.Now().UTC()
	r.patchPolicies(fmt.Sprintf(`{"op": "add", "path": "/spec/maintenanceWindows/0", "value": {"timezone": "UTC", "days": [%q], "start": %q, "end": %q}}`,
		start.Format("Mon"), start.Format("15:04"), start.Add(4*time.Hour).Format("15:04")))
	return func() { r.patchPolicies(`{"op": "remove", "path": "/spec/maintenanceWindows/0"}`) }
}

func (r *run) consolidateWithoutRegistry() {
	setPassword := func(password string) {
		for _, repository := range realcluster.WorkloadRepositories {
			r.cluster.Lab.SetPullRule(repository, lab.PullRule{Password: password})
		}
	}
	setPassword("no pod has this one")
	old := r.allowCheaperNodes()
	r.awaitPod("a pod cannot pull its image", func(pod corev1.Pod) bool {
		statuses := pod.Status.ContainerStatuses
		return pod.Labels["workload"] == string(nginx) && len(statuses) > 0 && statuses[0].State.Waiting != nil && statuses[0].State.Waiting.Reason == "ImagePullBackOff"
	})
	time.Sleep(faultTime)
	setPassword("")
	r.awaitRemoval(old)
	r.awaitCalm(calmAfterConsolidation)
}

// driftWithCrash kills both replicas of the controller in the middle of the first hand-over. Their kubelet starts them again.
func (r *run) driftWithCrash() {
	old := r.changeTemplates()
	if r.setUp == withTasuki {
		r.awaitPod("a single replica is handed over", func(pod corev1.Pod) bool {
			owner := metav1.GetControllerOf(&pod)
			return owner != nil && owner.Kind == "Deployment"
		})
		r.must(lab.KillControllers())
	}
	r.awaitRemoval(old)
	r.awaitCalm(calmAfterDrains)
}

func (r *run) awaitPod(what string, matches func(corev1.Pod) bool) {
	r.await(what, func() error {
		var pods corev1.PodList
		r.must(r.cluster.Client.List(r.Context(), &pods, client.InNamespace(realcluster.Namespace)))
		if !slices.ContainsFunc(pods.Items, matches) {
			return errors.New("no such pod")
		}
		return nil
	})
}

// passWindow is the hardest comparison for tasuki: the nodes of the databases are due, but Karpenter alone leaves them alone for days.
func (r *run) passWindow() {
	closeWindow := r.openWindowFor(realcluster.DataPool)
	time.Sleep(faultTime)
	closeWindow()
}

func (r *run) passWindowWithoutOperator() {
	const operator = "kubectl -n cnpg-system "
	r.shell(operator + "scale deployment cnpg-controller-manager --replicas 0; " + operator + "wait pods --all --for delete")
	r.passWindow()
	r.shell(operator + "scale deployment cnpg-controller-manager --replicas 1")
	r.awaitCalm(calmAfterDrains)
}

func (r *run) passWindowWithDeletedClaim() {
	r.shell("kubectl -n shop delete pvc postgres-single-1 --wait=false")
	r.passWindow()
	r.awaitCalm(calmAfterDrains)
}
