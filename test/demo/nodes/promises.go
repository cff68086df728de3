package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/test/lab"
)

const (
	activeRotation = "noderotation.io/active-rotation"
	lastRotationAt = "noderotation.io/last-rotation-at"
	surgeFor       = "noderotation.io/surge-for"

	mostWrites = 13 + 2*(replicas-1) // of the controller in one rotation; each further placeholder adds two (N-94)
)

// state is what the versions of all objects add up to.
type state struct {
	candidate     string // the NodeClaim that is replaced
	rotationEnded bool
	succeeded     bool

	nodes         map[string]string // by NodeClaim, of all that existed at any time
	readyPods     int               // of the workload
	mostAway      int               // pods of the workload that were not ready at the same time, during the rotation
	surgeReady    bool              // the placeholder ran on another node
	deletedEarly  bool              // the candidate was deleted before that
	marks         map[string]string
	readyWorkload map[types.UID]bool
}

// summarize replays the versions in the order in which the API server wrote them.
func summarize(versions []lab.Version) state {
	versions = slices.Clone(versions)
	slices.SortStableFunc(versions, func(a, b lab.Version) int { return cmp.Compare(a.Revision, b.Revision) })
	s := state{nodes: map[string]string{}, marks: map[string]string{}, readyWorkload: map[types.UID]bool{}}
	for _, v := range versions {
		switch o := v.Object.(type) {
		case *karpv1.NodePool:
			anchor := o.Annotations[activeRotation]
			if s.candidate == "" {
				s.candidate = anchor
			}
			s.rotationEnded = s.candidate != "" && anchor == ""
			s.succeeded = o.Annotations[lastRotationAt] != ""
		case *karpv1.NodeClaim:
			s.nodes[o.Name] = o.Status.NodeName
			s.deletedEarly = s.deletedEarly || o.Name == s.candidate && o.DeletionTimestamp != nil && !s.surgeReady
			s.recordMarks("NodeClaim "+o.Name, v.Deleted, o.Annotations, false)
		case *corev1.Node:
			s.recordMarks("Node "+o.Name, v.Deleted, o.Annotations, o.Spec.Unschedulable)
		case *corev1.Pod:
			if isPlaceholder(o) {
				s.surgeReady = s.surgeReady || o.Status.Phase == corev1.PodRunning && o.Spec.NodeName != s.nodes[s.candidate]
				s.recordMarks("placeholder "+o.Name, v.Deleted, o.Annotations, false)
			} else if isWorkload(o) {
				s.recordPod(o, v.Deleted)
			}
		}
	}
	return s
}

func (s *state) recordMarks(object string, deleted bool, annotations map[string]string, cordoned bool) {
	delete(s.marks, object)
	if !deleted && (annotations[surgeFor] != "" || cordoned) {
		s.marks[object] = fmt.Sprintf("%s=%s, cordoned: %t", surgeFor, annotations[surgeFor], cordoned)
	}
}

func (s *state) recordPod(pod *corev1.Pod, deleted bool) {
	if s.readyWorkload[pod.UID] = !deleted && lab.IsReady(pod); !s.readyWorkload[pod.UID] {
		delete(s.readyWorkload, pod.UID)
	}
	s.readyPods = len(s.readyWorkload)
	if s.candidate != "" {
		s.mostAway = max(s.mostAway, replicas-s.readyPods)
	}
}

func isWorkload(pod *corev1.Pod) bool { return pod.Labels["app"] == "web" }

func isPlaceholder(pod *corev1.Pod) bool { return strings.HasPrefix(pod.Name, "noderotation-surge-") }

// brokenPromises returns which promises of a rotation were broken, after it has ended.
func brokenPromises(versions []lab.Version, writes []lab.Write) []string {
	s := summarize(versions)
	writes = slices.DeleteFunc(slices.Clone(writes), func(w lab.Write) bool { return !w.IsPartOfRotation() })
	var broken []string
	for _, promise := range []struct {
		kept bool
		text string
	}{
		{s.rotationEnded && s.succeeded, fmt.Sprintf("the rotation of NodeClaim %q did not succeed", s.candidate)},
		{!s.deletedEarly, "the old node was drained before its replacement was ready"},
		{len(s.nodes) == 2, fmt.Sprintf("one new NodeClaim is enough, but there were %d in total", len(s.nodes))},
		{s.mostAway <= 1, fmt.Sprintf("%d of %d pods were away at the same time", s.mostAway, replicas)},
		{s.readyPods == replicas, fmt.Sprintf("%d of %d pods are ready after the rotation", s.readyPods, replicas)},
		{len(writes) <= mostWrites, fmt.Sprintf("the controller made %d API writes instead of at most %d", len(writes), mostWrites)},
		{len(s.marks) == 0, fmt.Sprintf("marks were left behind: %v", s.marks)},
	} {
		if !promise.kept {
			broken = append(broken, promise.text)
		}
	}
	return broken
}
