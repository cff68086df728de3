package input

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/api/v1alpha1"
	"github.com/tasuki-io/tasuki/internal/nodes/cluster"
)

// missingKinds reads a kind of Karpenter or tasuki that the cluster does not serve as an empty list, and keeps the error. Only one goroutine may
// use it.
type missingKinds struct {
	client.Reader
	ofClaims, ofPools, ofPolicies error
}

func (m *missingKinds) List(ctx context.Context, into client.ObjectList, which ...client.ListOption) error {
	err := m.Reader.List(ctx, into, which...)
	if !meta.IsNoMatchError(err) {
		return err
	}
	switch into.(type) {
	case *karpv1.NodeClaimList:
		m.ofClaims = err
	case *karpv1.NodePoolList:
		m.ofPools = err
	case *v1alpha1.RotationPolicyList:
		m.ofPolicies = err
	default:
		return m.firstOr(err)
	}
	return nil
}

func (m *missingKinds) firstOr(other error) error {
	for _, err := range []error{m.ofClaims, m.ofPools, m.ofPolicies} {
		if err != nil {
			return err
		}
	}
	return other
}

// check returns an error unless the cluster has all kinds, or has no Karpenter and no policy that expects one.
func (m *missingKinds) check(read cluster.Lists) error {
	switch {
	case m.ofClaims == nil || m.ofPools == nil:
		return m.firstOr(nil)
	case len(read.Policies) > 0:
		return fmt.Errorf("RotationPolicy %s needs Karpenter: %w", read.Policies[0].Name, m.ofPools)
	}
	return nil
}
