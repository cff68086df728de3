package cluster

import (
	"github.com/tasuki-io/tasuki/internal/nodes/decide/gentle"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/record"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/rotation"
)

// The webhook and the plan both learn here what a NodePool means for gentle drains.

// GentleInput returns the input of a gentle drain on a node of the snapshot, whose GentlePool the caller passes. A Reading of the snapshot
// completes the input.
func GentleInput(s *rotation.Snapshot, pool gentle.NodePool, node string) gentle.Input {
	in := gentle.Input{Node: s.Nodes[node].View(), MayHandOver: s.MayHandOver, Cluster: &s.Cluster}
	in.Node.Name = node // files can have a NodeClaim without its Node
	if claim := s.ClaimOnNode(node); claim != nil {
		in.Owner = &gentle.Owner{Claim: gentleClaim(claim), Pool: pool, Jobs: s.WaitForJobs(claim), Rules: rotation.DrainedClaim{Pool: s, Claim: claim}}
	}
	return in
}

// GentlePool returns the NodePool of a snapshot with its present nodes.
func GentlePool(s *rotation.Snapshot) gentle.NodePool {
	pool := gentleSettings(s.NodePool, s.Governance)
	for i := range s.NodeClaims {
		c := &s.NodeClaims[i]
		pool.Claims = append(pool.Claims, gentleClaim(c))
		pool.NodeLabels = append(pool.NodeLabels, s.Nodes[c.NodeName].Labels)
	}
	return pool
}

// gentleSettings returns a NodePool without its nodes.
func gentleSettings(of rotation.NodePool, g rotation.Governance) gentle.NodePool {
	pool := gentle.NodePool{Requirements: of.Requirements, IsStatic: of.Static}
	p := g.ForGentleDrains()
	if p == nil {
		return pool
	}
	pool.IsExempt = !p.HandsOver
	pool.HasNoSurge = !p.Way().Surges
	measured := record.MeasuredDurations(of.Annotations)
	pool.LaunchTime = new(p.UsualDurations(measured, nil).Surge)
	pool.IsLaunchTimeKnown = p.ProvisioningEstimate != nil || measured.Surge > 0
	return pool
}

func gentleClaim(c *rotation.NodeClaim) gentle.Claim {
	return gentle.Claim{
		Name: c.Name, Labels: c.Labels, Created: c.Created, Ready: c.Ready, ReadySince: c.ReadySince,
		Disrupted: c.Disrupted, Deleting: c.Deleting, ForcedAt: c.ForcedAt, RebootsAt: c.RebootsAt,
		ExpireAfter: c.ExpireAfter, GracePeriod: c.GracePeriod, IsRotated: c.RotationState() == record.StateDraining,
	}
}
