// Package quiet follows the README in a cluster with one NodePool and nothing else going on, on each version of Kubernetes.
//
// Other tests share their labs, and the events of their pools make the scheduler try a waiting pod again. Here nothing does.
package quiet

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// versions are those that the manual names as tested. A tag other than the pinned one takes minutes to compile.
var versions = []struct {
	name string
	tier tier.Tier
}{
	{"1.30", tier.CI},
	{"1.31", tier.Long},
	{"1.32", tier.Long},
	{"1.33", tier.Long},
	{"1.34", tier.CI},
	{"v1.35.12", tier.Long},
	{"v1.36.3", tier.Long},
	{lab.PinnedKubernetes, tier.Long},
}

func TestMain(m *testing.M) { kit.Main(m) }

func TestReadme(t *testing.T) {
	tier.Declare(t, tier.CI)
	if chosen := os.Getenv(lab.KubernetesVariable); chosen != "" {
		followReadme(t, chosen)
		return
	}
	for _, v := range versions {
		t.Run(v.name, func(t *testing.T) {
			tier.Declare(t, v.tier)
			t.Parallel()
			followReadme(t, v.name)
		})
	}
}

// cluster has one NodePool, which is named like the namespace of its workloads.
type cluster struct {
	*kit.Cluster
	t    *testing.T
	user *kit.User
	past kit.Record

	deployed time.Time // when the first pods of all workloads were ready
}

func followReadme(t *testing.T, version string) {
	options := kit.Options{WithoutTasuki: true, Values: []string{kit.GentleDrains}, Lab: lab.Options{KubernetesVersion: version, PodReadyDelay: 3 * time.Second}}
	c := &cluster{Cluster: kit.New(t, options), t: t}
	c.user = c.User(t)
	c.deploy()

	c.expect(c.user.Run("bin/tasuki plan"), "Karpenter can interrupt")

	kit.Must(t, c.InstallTasuki(t.Context()))

	trial := c.user.Run(strings.Replace(c.user.Readme("bin/tasuki try"), "NODEPOOL", pool, 1) + " --yes")
	c.expect(trial, "The trial has passed", strings.TrimPrefix(version, "v"))

	c.user.InitWithWindow("", openWindow())
	c.user.Run(c.user.Readme("bin/tasuki plan"))
	c.user.ApplyPolicy()
	c.await("the status of the policy", func() bool {
		return strings.Contains(c.user.Run(c.user.Readme("bin/tasuki status")), "Gentle drains work")
	})

	c.await("the all-clear", func() bool { return strings.Contains(c.user.Run("bin/tasuki plan"), "Drains can interrupt none") })
	c.Upgrade(t)

	began := time.Now()
	c.replaceEveryNode()
	for _, w := range workloads {
		if gaps := c.past.App(pool, w.Name).Gaps(began); len(gaps) > 0 {
			t.Errorf("%s had the gaps %+v", w.Name, gaps)
		}
	}
	for _, wait := range c.waitsBesideRoom() {
		t.Error(wait)
	}
}

// openWindow returns a daily window that is open for the next hours. The README's time zone has no summer time.
func openWindow() string {
	hour := time.Now().In(time.FixedZone("Asia/Tokyo", 9*60*60)).Hour()
	return fmt.Sprintf("daily %02d:00-%02d:00", hour, (hour+6)%24)
}

func (c *cluster) expect(output string, parts ...string) {
	c.t.Helper()
	for _, part := range parts {
		if !strings.Contains(output, part) {
			c.t.Fatalf("the output lacks %q:\n%s", part, output)
		}
	}
}

func (c *cluster) await(what string, holds func() bool) {
	c.t.Helper()
	if !c.Await(&c.past, kit.Patience, holds) {
		c.t.Fatalf("%s does not come. The waits are %q, and explain says:\n%s", what, c.waitsBesideRoom(), c.user.Run("bin/tasuki explain "+pool+" || true"))
	}
}

func (c *cluster) awaitReady(some []workload) {
	c.t.Helper()
	c.await("the start of the pods", func() bool {
		return !slices.ContainsFunc(some, func(w workload) bool { return c.past.App(pool, w.Name).Ready() != w.Replicas })
	})
}

// deploy creates the workloads that prefer separate hosts last. Karpenter would launch a node for each replica, but the scheduler uses those that exist.
func (c *cluster) deploy() {
	daemon := kit.Workload{Namespace: pool, Name: "logs", Milli: 50, Mebibytes: 32}
	c.Apply(c.t, kit.Namespace(pool), daemon.DaemonSet(), kit.Pool(pool, kit.Require(corev1.LabelInstanceTypeStable, "c-4x-amd64-linux")))
	c.createVolumes()
	for _, some := range [][]workload{workloads[:1], workloads[1:]} {
		for _, w := range some {
			c.Apply(c.t, w.objects()...)
		}
		c.awaitReady(some)
	}
	c.deployed = time.Now()
	if len(c.past.Claims) != 2 {
		c.t.Fatalf("the pool has %d nodes, want two, so that replicas share them", len(c.past.Claims))
	}
}

// createVolumes returns when all PersistentVolumeClaims are bound.
// A pod that comes earlier is unschedulable at first. Karpenter then launches a node for it, because the pod prefers a host of its own.
func (c *cluster) createVolumes() {
	for _, w := range workloads {
		c.Apply(c.t, w.volumes()...)
	}
	isUnbound := func(claim corev1.PersistentVolumeClaim) bool { return claim.Status.Phase != corev1.ClaimBound }
	c.await("the binding of the volumes", func() bool {
		var claims corev1.PersistentVolumeClaimList
		kit.Must(c.t, c.Client.List(c.t.Context(), &claims, client.InNamespace(pool)))
		return !slices.ContainsFunc(claims.Items, isUnbound)
	})
}

// replaceEveryNode returns when the old nodes are gone, and the last rotation has ended. No attempt may fail.
func (c *cluster) replaceEveryNode() {
	old := sets.KeySet(c.past.Claims)
	c.user.Run("bin/tasuki rotate nodepool " + pool)
	for left := len(old) - 1; left >= 0; left-- {
		c.await("the replacement of a node", func() bool {
			var np karpv1.NodePool
			kit.Must(c.t, c.Client.Get(c.t.Context(), client.ObjectKey{Name: pool}, &np))
			for _, claim := range c.past.Claims {
				if why := claim.Annotations[record.AnnotationLastError]; why != "" {
					c.t.Fatalf("the attempt on %s has failed: %s", claim.Name, why)
				}
			}
			hasEnded := left > 0 || len(record.ActiveClaims(np.Annotations)) == 0
			return hasEnded && len(old.Intersection(sets.KeySet(c.past.Claims))) <= left
		})
	}
	c.awaitReady(workloads)
}
