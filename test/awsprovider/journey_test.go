//go:build awsprovider

// Package awsprovider follows the README with AWS's own provider for Karpenter, in its KWOK mode. That has the real instance types,
// labels, pod limits and EC2NodeClass. A node takes 30 seconds to boot. Run it with "make test-aws".
package awsprovider

import (
	"encoding/json"
	"errors"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/history"
	"github.com/tasuki-io/tasuki/internal/test/lab"
)

// providerVersion is a tag of github.com/aws/karpenter-provider-aws.
const providerVersion = "v1.14.0"

// These values come from testdata/cluster.yaml.
const (
	replicas    = 26
	familyLabel = "karpenter.k8s.aws/instance-family"
	family      = "r6i"
)

// errCannotRun is the reason to skip everything, or nil.
var errCannotRun error

func TestMain(m *testing.M) {
	_, noMoto := exec.LookPath("moto_server")
	_, noKubectl := exec.LookPath("kubectl")
	if errCannotRun = errors.Join(noMoto, noKubectl); errCannotRun == nil {
		errCannotRun = lab.EnterNetworkNamespace(lab.Options{AWSProvider: providerVersion, Progress: os.Stderr})
	}
	m.Run()
}

func TestJourney(t *testing.T) {
	u := newUser(t)
	objects, err := os.ReadFile("testdata/cluster.yaml")
	must(t, err)
	must(t, u.lab.Apply(t.Context(), objects))
	first := u.waitForWorkloads(oldRelease)
	if kind, pods := first.Labels[corev1.LabelInstanceTypeStable], first.Status.Allocatable.Pods().Value(); kind != "r6i.large" || pods != 29 {
		t.Fatalf("the first node is a %s for %d pods, want an r6i.large for 29", kind, pods)
	}

	u.run("echo y | "+strings.Replace(u.readme("bin/tasuki try"), "NODEPOOL", "default --timeout 5m", 1), "The trial has passed")
	if claim := u.waitForWorkloads(oldRelease); claim.Name != first.Name {
		t.Fatalf("the trial has moved the workloads from NodeClaim %s to %s", first.Name, claim.Name)
	}

	u.run(u.readme("bin/tasuki init"))
	u.run(u.readme("bin/tasuki plan")+" --all", first.Name, "surge") // its exit code is the verdict
	u.run(u.readme("kubectl apply"))
	u.run("kubectl wait rotationpolicies --all --for condition=Ready --timeout 1m")
	u.run(u.readme("bin/tasuki status")+" --all", "default")

	u.run("bin/tasuki rotate --now " + first.Status.NodeName)
	second := u.waitForReplacement(first, oldRelease)

	// This follows docs/nodes/images.md. The window opens only when the node has drifted.
	u.run(`kubectl patch nodepool default --type merge -p '{"spec": {"disruption": {"budgets": [{"nodes": "10%"}, {"nodes": "0", "reasons": ["Drifted"]}]}}}'`)
	u.run(`kubectl patch ec2nodeclass default --type merge -p '{"spec": {"amiSelectorTerms": [{"alias": "al2023@` + newRelease + `"}]}}'`)
	u.run("kubectl wait nodeclaim "+second.Name+" --for condition=Drifted --timeout 5m; kubectl get nodeclaim "+second.Name+
		` -o jsonpath='{.status.conditions[?(@.type=="Drifted")].reason}'`, "AMIDrift")
	u.run(`kubectl patch $(kubectl get rotationpolicies -o name) --type merge -p '{"spec": {"reasons": ["Age", "Drift"], "surge": {"cooldownAfter": "0s"}}}'`)
	u.run(`bin/tasuki init default --window "daily 0-24" --timezone UTC > policy.yaml`)
	u.run(u.readme("bin/tasuki plan")+" --all", second.Name)
	u.run(u.readme("kubectl apply"))
	third := u.waitForReplacement(second, newRelease)

	u.run("bin/tasuki history; kubectl get nodeclaims -o wide")
	u.checkPods(first.Status.NodeName, second.Status.NodeName, third.Status.NodeName)
}

// waitForWorkloads waits until one node has all replicas, ready, and no other NodeClaim is left. The node has to have the family
// that the cache selects, and the image of a release.
func (u user) waitForWorkloads(release string) *karpv1.NodeClaim {
	u.Helper()
	var claims karpv1.NodeClaimList
	u.waitUntil("one node has all replicas", func() bool {
		var pods corev1.PodList
		must(u.T, errors.Join(u.client.List(u.Context(), &claims), u.client.List(u.Context(), &pods, client.InNamespace("default"))))
		return len(claims.Items) == 1 && claims.Items[0].StatusConditions().IsTrue(karpv1.ConditionTypeInitialized) && len(pods.Items) == replicas &&
			!slices.ContainsFunc(pods.Items, func(p corev1.Pod) bool { return !lab.IsReady(&p) || p.Spec.NodeName != claims.Items[0].Status.NodeName })
	})
	claim := &claims.Items[0]
	if claim.Labels[familyLabel] != family || claim.Status.ImageID != images[release] {
		u.Errorf("NodeClaim %s has the family %s and the image %s, want %s and %s", claim.Name, claim.Labels[familyLabel], claim.Status.ImageID, family, images[release])
	}
	return claim
}

// waitForReplacement waits until tasuki has replaced a node at its first attempt, and returns the successor.
func (u user) waitForReplacement(old *karpv1.NodeClaim, release string) *karpv1.NodeClaim {
	u.Helper()
	var attempt history.Entry
	u.waitUntil("the rotation of NodeClaim "+old.Name+" has ended", func() bool {
		out, err := u.try("bin/tasuki history default -o json")
		var entries []history.Entry
		if err != nil || json.Unmarshal([]byte(out), &entries) != nil {
			u.Fatalf("tasuki history ends with %v and prints:\n%s", err, out)
		}
		if i := slices.IndexFunc(entries, func(e history.Entry) bool { return e.NodeClaim == old.Name }); i >= 0 {
			attempt = entries[i]
		}
		return attempt.Outcome != "" && attempt.Outcome != history.Running
	})
	if attempt.Outcome != history.Success {
		u.Fatalf("the rotation has failed: %+v", attempt)
	}
	writes, err := u.lab.Writes("")
	must(u.T, err)
	if i := slices.IndexFunc(writes, func(w lab.Write) bool { return w.Verb == "delete" && w.Resource == "nodeclaims" && w.Name == old.Name }); i < 0 {
		u.Errorf("nobody has deleted NodeClaim %s", old.Name)
	} else if writes[i].User != lab.ControllerUser {
		u.Errorf("%s has deleted NodeClaim %s before tasuki", writes[i].User, old.Name)
	}
	claim := u.waitForWorkloads(release)
	if claim.Status.NodeName != attempt.Successor {
		u.Errorf("the replicas run on node %s, but the history names the successor %s", claim.Status.NodeName, attempt.Successor)
	}
	return claim
}

// checkPods checks that each replica has run once on each of these nodes and nowhere else, and that none has waited for the launch
// of a node but the first.
func (u user) checkPods(nodes ...string) {
	must(u.T, u.history.Gap())
	registered := map[string]int64{} // revisions, by name
	for v, node := range lab.VersionsOf(u.history, func(n *corev1.Node) bool { return n.Labels[karpv1.NodeRegisteredLabelKey] == "true" }) {
		if registered[node.Name] == 0 {
			registered[node.Name] = v.Revision
		}
	}
	created, places := map[string]int64{}, map[string]string{}
	for v, pod := range lab.VersionsOf(u.history, func(p *corev1.Pod) bool { return p.Namespace == "default" }) {
		if created[pod.Name] == 0 {
			created[pod.Name] = v.Revision
		}
		places[pod.Name] = pod.Spec.NodeName
	}
	got, want := map[string]int{}, map[string]int{}
	for pod, node := range places {
		if got[node]++; node != nodes[0] && created[pod] < registered[node] {
			u.Errorf("pod %s was Pending before its node %s had registered", pod, node)
		}
	}
	for _, node := range nodes {
		want[node] = replicas
	}
	if !maps.Equal(got, want) {
		u.Errorf("the nodes have had these numbers of replicas: %v, want %v", got, want)
	}
}
