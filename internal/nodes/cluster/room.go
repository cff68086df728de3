package cluster

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/rotation"
)

// observeRoom adds what shows whether the pods of the inspected nodes can run elsewhere (N-53 to N-56).
func (r *Observer) observeRoom(ctx context.Context, s *rotation.Snapshot, now time.Time) error {
	if err := r.observeVolumes(ctx, s); err != nil {
		return err
	}
	searches := s.Searches(now)
	if len(searches) == 0 {
		return nil
	}
	s.Room = &rotation.Room{
		Pods: map[string][]*corev1.Pod{}, Peers: map[string][]*corev1.Pod{},
		AttachLimits: map[string]map[string]int{}, DaemonSets: map[types.NamespacedName]*corev1.PodSpec{},
		Devices: map[string][]rotation.Devices{}, Asked: map[[2]string]bool{},
	}
	var nodes corev1.NodeList
	if err := r.Cache.List(ctx, &nodes, client.UnsafeDisableDeepCopy); err != nil {
		return err
	}
	for i := range nodes.Items {
		if n := &nodes.Items[i]; n.Labels[karpv1.NodePoolLabelKey] != s.NodePool.Name {
			s.Room.Nodes = append(s.Room.Nodes, NodeFrom(n))
		}
	}
	lacksPeers := func(q rotation.Search) bool { return !s.Room.KnowsPeers(q.Moving) }
	for seen := map[types.NamespacedName]bool{}; ; {
		if slices.ContainsFunc(searches, lacksPeers) { // the peers can show that no new node would take a pod
			if err := r.observePeers(ctx, s.Room, searches, seen); err != nil {
				return err
			}
			searches = s.Searches(now)
			continue
		}
		for _, q := range searches {
			if err := r.observeSearch(ctx, s, q); err != nil {
				return err
			}
		}
		if s.FindStranded(); len(s.Stranded) == 0 {
			return nil
		}
		if searches = s.Searches(now); !slices.ContainsFunc(searches, lacksPeers) { // another node may go first now
			return nil
		}
	}
}

// observeSearch adds the nodes that may take the pods of a search.
func (r *Observer) observeSearch(ctx context.Context, s *rotation.Snapshot, q rotation.Search) error {
	for _, node := range q.Surges {
		if err := r.observeHost(ctx, s, node); err != nil {
			return err
		}
	}
	if len(q.Surges) > 0 {
		if err := errors.Join(r.observeDaemonSets(ctx, s, q), r.observeDevices(ctx, s, q)); err != nil {
			return err
		}
	}
	for _, node := range q.Alternatives() {
		if err := r.observeHost(ctx, s, node); err != nil {
			return err
		}
	}
	return nil
}

// withoutRight returns nil if a right is missing, and notes what cannot be checked then. Older charts do not grant these rights (N-58).
func withoutRight(s *rotation.Snapshot, err error, unchecked string) error {
	if !apierrors.IsForbidden(err) {
		return err
	}
	if !slices.Contains(s.Unchecked, unchecked) {
		s.Unchecked = append(s.Unchecked, unchecked)
	}
	return nil
}

// keep remembers an object that a command has read, for the page of a plan.
func (r *Observer) keep(kind string, o client.Object) {
	if r.Keep != nil {
		r.Keep(kind, o)
	}
}

// observeVolumes reads the PersistentVolumes once, as soon as an inspected pod has a claim.
func (r *Observer) observeVolumes(ctx context.Context, s *rotation.Snapshot) error {
	needed := false
	for _, onNode := range s.Pods {
		needed = needed || slices.ContainsFunc(onNode, func(pod *corev1.Pod) bool { return len(pods.ClaimsOf(pod)) > 0 })
	}
	if !needed || s.Volumes != nil {
		return nil
	}
	s.Volumes = pods.Volumes{}
	for next := ""; ; {
		var page corev1.PersistentVolumeList
		err := r.Live.List(ctx, &page, client.Limit(pageSize), client.Continue(next))
		for i := range page.Items {
			// A released volume still names its claim, and a new claim can have the same name.
			if v := &page.Items[i]; v.Spec.ClaimRef != nil && cmp.Or(v.Status.Phase, corev1.VolumeBound) == corev1.VolumeBound {
				s.Volumes[types.NamespacedName{Namespace: v.Spec.ClaimRef.Namespace, Name: v.Spec.ClaimRef.Name}] = pods.VolumeFrom(v)
				r.keep("PersistentVolume", v)
			}
		}
		if next = page.Continue; next == "" || err != nil {
			return withoutRight(s, err, "where the volumes of pods are (list persistentvolumes)")
		}
	}
}

// observePeers adds the pods on other nodes on which the affinity or the spread of a moving pod depends.
func (r *Observer) observePeers(ctx context.Context, room *rotation.Room, searches []rotation.Search, seen map[types.NamespacedName]bool) error {
	add := func(pod *corev1.Pod) {
		if key := client.ObjectKeyFromObject(pod); !seen[key] && !pods.HasFinished(pod) {
			seen[key] = true
			room.Peers[pod.Spec.NodeName] = append(room.Peers[pod.Spec.NodeName], &corev1.Pod{
				ObjectMeta: metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name, Labels: pod.Labels, DeletionTimestamp: pod.DeletionTimestamp},
				Spec:       corev1.PodSpec{Affinity: pod.Spec.Affinity},
			})
		}
	}
	for _, q := range searches {
		for _, pod := range q.Moving {
			for _, peers := range pods.PeersOf(pod) {
				if !room.Asked[peers.Key()] {
					room.Asked[peers.Key()] = true
					if err := r.eachPod(ctx, add, client.InNamespace(peers.Namespace), client.MatchingLabelsSelector{Selector: peers.Selector}); err != nil {
						return err
					}
				}
			}
		}
	}
	return nil
}

// observeHost adds the pods of a node that may take others, and how many volumes it can have.
func (r *Observer) observeHost(ctx context.Context, s *rotation.Snapshot, node string) (err error) {
	if s.Pods[node] == nil && s.Room.Pods[node] == nil {
		s.Room.Pods[node], err = ListPodsOnNode(ctx, r.Live, node)
	}
	if err != nil || len(s.Volumes) == 0 || s.Room.AttachLimits[node] != nil {
		return err
	}
	var drivers storagev1.CSINode
	_, err = GetObject(ctx, r.Live, client.ObjectKey{Name: node}, &drivers)
	s.Room.AttachLimits[node] = map[string]int{}
	for _, d := range drivers.Spec.Drivers {
		if d.Allocatable != nil && d.Allocatable.Count != nil {
			s.Room.AttachLimits[node][d.Name] = int(*d.Allocatable.Count)
		}
	}
	return withoutRight(s, err, "how many volumes a node can have (get csinodes)")
}

// observeDaemonSets adds the templates of the DaemonSets on the old node.
func (r *Observer) observeDaemonSets(ctx context.Context, s *rotation.Snapshot, q rotation.Search) error {
	for _, pod := range s.Pods[q.Old] {
		of, _ := pods.WorkloadOf(pod)
		key := client.ObjectKey{Namespace: of.Namespace, Name: of.Name}
		if of.Kind != "DaemonSet" || s.Room.DaemonSets[key] != nil {
			continue
		}
		var set appsv1.DaemonSet
		found, err := GetObject(ctx, r.Live, key, &set)
		if err != nil {
			return withoutRight(s, err, "which DaemonSets have no pod on a new node (get daemonsets)")
		}
		if found && set.DeletionTimestamp == nil {
			s.Room.DaemonSets[key] = &set.Spec.Template.Spec
		}
	}
	return nil
}
