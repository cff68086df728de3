package realcluster

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/test/lab"
)

// replicas says how many pods the manifests ask for, by their label "workload".
var replicas = map[string]int{
	"nginx": 1, "nginx-prestop": 1, "etcd": 3, "postgres-single": 1, "postgres-pair": 2,
	// It has two servers and three sentinels.
	"valkey": 5,
}

// AwaitWorkloads returns when CheckWorkloads has no complaint.
func (c *Cluster) AwaitWorkloads(ctx context.Context) error {
	return c.Await(ctx, "all workloads are ready", func() error { return c.CheckWorkloads(ctx) })
}

// CheckWorkloads returns an error unless each workload has exactly its pods, and all of them are ready.
func (c *Cluster) CheckWorkloads(ctx context.Context) error {
	var pods corev1.PodList
	if err := c.Client.List(ctx, &pods, client.HasLabels{"workload"}); err != nil {
		return err
	}
	ready := map[string]int{}
	for _, pod := range pods.Items {
		switch {
		case pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed:
			// An ended pod can outlast its node by a minute.
		case !lab.IsReady(&pod) || pod.DeletionTimestamp != nil:
			return fmt.Errorf("pod %s is not ready", pod.Name)
		case pod.Labels["cnpg.io/jobRole"] != "":
			return fmt.Errorf("pod %s still prepares an instance", pod.Name)
		default:
			ready[pod.Labels["workload"]]++
		}
	}
	for name, want := range replicas {
		if ready[name] != want {
			return fmt.Errorf("%s has %d ready pods, and needs %d", name, ready[name], want)
		}
	}
	return nil
}
