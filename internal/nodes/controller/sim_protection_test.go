package controller

import (
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/record"
)

// protectionEnds finds a node that is still protected although no rotation is under way, the window has closed and no freeze lasts (N-312).
func (l *simLaws) protectionEnds(pool client.Object, p *simPass) {
	s, v := l.sim, simView{pool: pool.(*karpv1.NodePool)}
	v.rule(s.api.objects[simPolicies])
	_, _, open := v.spec.occurrence(p.started) // a pass can take long
	_, _, opens := v.spec.occurrence(s.api.now)
	isRequested := slices.ContainsFunc(s.claims(pool.GetName()), func(c *karpv1.NodeClaim) bool {
		return annotation(c, record.AnnotationRequested) == record.RequestNow
	})
	if len(poolPerRotation(pool)) > 0 || v.policy != nil && (open || opens || isRequested || annotation(pool, record.AnnotationNotRecovered) != "") {
		return
	}
	for _, n := range s.api.objects[simNodes] {
		isOurs := annotation(n, record.AnnotationDoNotDisrupt) != "" && l.protect[n.GetName()] == "controller"
		if poolOf(n) == pool.GetName() && (isOurs || annotation(n, record.AnnotationKeptFor) != "") {
			l.breaks("no protection without a plan", "node %s has %v", n.GetName(), n.GetAnnotations())
		}
	}
}

// freezeKeepsPods finds a write that leaves the node whose attempt has frozen the pool to consolidation, although it still has pods (N-311).
func (l *simLaws) freezeKeepsPods(w simWrite, pool string, p *simPass) {
	s := l.sim
	if w.Kind != simNodes {
		return
	}
	node, why := w.After.GetName(), annotation(s.api.get(simPools, pool), record.AnnotationNotRecovered)
	c := s.api.get(simClaims, simClaimName(node))
	if why == "" || annotation(c, record.AnnotationLastError) != why || c.GetDeletionTimestamp() != nil || annotation(w.Before, record.AnnotationDoNotDisrupt) == "" {
		return
	}
	s.saw("the node of a freeze")
	seen, _ := seenOf(p, simPools, pool).(*karpv1.NodePool)
	if annotation(w.After, record.AnnotationDoNotDisrupt) != "" || seen != nil && viewOf(p, seen).policy == nil {
		return
	}
	for _, pod := range s.pods(node) {
		if !isPlaceholder(pod) && !isFurniture(pod) && pod.CreationTimestamp.Time.Before(p.started) {
			l.breaks("a freeze keeps the old pods", "node %s loses its protection, and runs %s", node, pod.Name)
		}
	}
}
