package groups

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// The README's helm install has one value. Without a policy, it keeps every single replica up while Karpenter replaces all nodes. A first policy
// then rotates a node.
func TestOneValueProtectsANodePool(t *testing.T) {
	tier.Declare(t, tier.Long)
	c := startCluster(t, true)
	services := c.fillPool(t)
	c.Apply(t, poolWithImage("v2"))
	c.awaitImage(t, "v2")
	c.expectNoGaps(t, services)

	u := c.User(t)
	u.Init(poolName, kit.NeedsPerson)
	u.ApplyPolicy()
	t.Log(u.Run("bin/tasuki rotate nodepool " + poolName))
	var past []history.Entry
	isRotation := func(e history.Entry) bool { return e.Outcome == history.Success }
	hasRotated := func() bool {
		kit.Must(t, json.Unmarshal([]byte(u.Run("bin/tasuki history -o json "+poolName)), &past))
		return slices.ContainsFunc(past, isRotation)
	}
	if !kit.Wait(kit.Patience, hasRotated) {
		t.Fatalf("no rotation has succeeded: %+v\n%s", past, u.Run("bin/tasuki status"))
	}
	t.Log(u.Run("bin/tasuki history " + poolName))
	c.expectNoGaps(t, services)
}

// policyOfRelease is that of the guide of 582d1acf, without moveInWindow, which would delay the drift. Nothing is due in its window.
const policyOfRelease = `
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: ` + poolName + `}
spec:
  nodePoolSelector: {names: [` + poolName + `]}
  maintenanceWindows: [{timezone: Asia/Tokyo, days: [Wed, Sat], start: "02:00", end: "06:00"}]
`

// The controller of the last release begins hand-overs, and the new one has to end them.
func TestUpgradeInTheMiddleOfADrain(t *testing.T) {
	tier.Declare(t, tier.Long)
	installed := kit.New(t, kit.Options{Lab: lab.Options{PodReadyDelay: 40 * time.Second}, WithoutTasuki: true}) // the upgrade fits into one start
	givePodsAddresses(t, installed.Client)
	c := cluster{installed, recordEndpoints(t, installed.Client)}
	release := c.InstallRelease(t, "582d1acf")
	kit.Must(t, c.Lab.Apply(t.Context(), []byte(policyOfRelease)))
	services := c.fillPool(t)

	c.Apply(t, poolWithImage("v2"))
	var begun []string
	if !kit.Wait(kit.Patience, func() bool { begun = c.handedOver(t); return len(begun) > 0 }) {
		t.Fatal("the old controller hands no pod over")
	}
	release.Upgrade(t)
	inherited := c.handedOver(t)
	t.Logf("the old controller has stopped while %d pods were handed over", len(inherited))
	if !slices.ContainsFunc(begun, func(pod string) bool { return slices.Contains(inherited, pod) }) {
		t.Errorf("the hand-overs of %v have ended before the upgrade did", begun)
	}

	c.awaitImage(t, "v2")
	c.expectNoGaps(t, services)
	if !kit.Wait(kit.Patience, func() bool { return len(c.handedOver(t)) == 0 }) {
		t.Errorf("these pods stay handed over: %v", c.handedOver(t))
	}
	if status := c.User(t).Run("bin/tasuki status"); !strings.Contains(status, "Gentle drains work") {
		t.Errorf("after the upgrade, the status is:\n%s", status)
	}
}

const poolName = "apps"

// poolWithImage returns a NodePool with Karpenter's defaults. Its terminationGracePeriod lets drift take a node whose budget is closed.
func poolWithImage(image string) *karpv1.NodePool {
	pool := kit.Pool(poolName, kit.WithImage(image), kit.Require(corev1.LabelTopologyZone),
		kit.Require(corev1.LabelInstanceTypeStable, "c-4x-amd64-linux", "c-8x-amd64-linux"))
	pool.Spec.Template.Spec.TerminationGracePeriod = &metav1.Duration{Duration: time.Hour}
	return pool
}

// fillPool starts the workloads on nodes with the image v1, and returns the Services of the single replicas.
func (c cluster) fillPool(t *testing.T) (services []string) {
	c.Apply(t, poolWithImage("v1"))
	c.applyWorkloads(t)
	services = c.exposeSingles(t)
	c.awaitWorkloads(t)
	return services
}

// awaitImage returns when Karpenter has replaced all nodes that have another image.
func (c cluster) awaitImage(t *testing.T, image string) {
	t.Helper()
	countOld := func() int {
		var all corev1.NodeList
		kit.Must(t, c.Client.List(t.Context(), &all, client.MatchingLabels{karpv1.NodePoolLabelKey: poolName}))
		return len(slices.DeleteFunc(all.Items, func(n corev1.Node) bool { return n.Labels[kit.ImageLabel] == image }))
	}
	began, atFirst := time.Now(), countOld()
	for left := atFirst; left > 0; left = countOld() {
		if !kit.Wait(2*kit.Patience, func() bool { return countOld() < left }) {
			t.Fatalf("Karpenter does not replace the last %d of %d nodes", left, atFirst)
		}
	}
	t.Logf("Karpenter has replaced %d nodes in %.0f s", atFirst, time.Since(began).Seconds())
}

// handedOver returns the names of the pods that are handed over, and still run.
func (c cluster) handedOver(t *testing.T) (names []string) {
	var all corev1.PodList
	kit.Must(t, c.Client.List(t.Context(), &all))
	for _, pod := range all.Items {
		if pods.IsHandedOver(&pod) && pod.DeletionTimestamp == nil {
			names = append(names, pod.Namespace+"/"+pod.Name)
		}
	}
	return names
}
