package main

import (
	"context"
	"errors"
	"maps"

	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
	"github.com/tasuki-io/tasuki/internal/nodes/controller"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// writeRequest annotates a NodeClaim. To judge a request takes seconds, and Karpenter writes whenever a pod comes or goes. So the request
// also holds for a newer version, unless that is being deleted or has other annotations of tasuki.
func writeRequest(ctx context.Context, to client.Client, judged rotation.NodeClaim, step rotation.Step) error {
	err := controller.WriteAnnotations(ctx, to, step)
	for tries := 0; tries < requestTries && errors.Is(err, controller.ErrChanged); tries++ {
		var object karpv1.NodeClaim
		if to.Get(ctx, client.ObjectKey{Name: judged.Name}, &object) != nil {
			return err
		}
		latest := cluster.NodeClaimFrom(&object)
		if latest.UID != judged.UID || !latest.Deleting.IsZero() || !maps.Equal(latest.Annotations, judged.Annotations) {
			return err
		}
		step.On = latest.Object
		err = controller.WriteAnnotations(ctx, to, step)
	}
	return err
}
