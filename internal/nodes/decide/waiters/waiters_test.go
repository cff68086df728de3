package waiters

import (
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/known"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/place"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/view"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/workload"
)

var noon = time.Date(2026, 6, 10, 12, 0, 0, 0, time.UTC)

// scene is the node "old" ten minutes into its drain. The Jobs "backup" and "report" run there, and the first one mounts the claim "data".
type scene struct {
	// pod is of a StatefulSet with one replica, and has had no node for three minutes.
	pod         *corev1.Pod
	others      []*corev1.Pod
	volumes     pods.Volumes
	isPromised  bool
	isLaunching bool
}

var data = types.NamespacedName{Namespace: "shop", Name: "data"}

func newPod(name, kind, node string) *corev1.Pod {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, Labels: map[string]string{"app": name}}}
	pod.Spec.NodeName = node
	setOwner(pod, kind)
	return pod
}

func setOwner(pod *corev1.Pod, kind string) {
	pod.OwnerReferences = []metav1.OwnerReference{{Kind: kind, Name: pod.Name, Controller: new(true)}}
	if kind == "Job" {
		pod.Spec.RestartPolicy = corev1.RestartPolicyNever
	}
}

func mountData(pod *corev1.Pod) {
	pod.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: data.Name}}}}
}

type change func(*scene)

func pendingFor(d time.Duration) change {
	return func(s *scene) {
		since := metav1.NewTime(noon.Add(-d))
		s.pod.CreationTimestamp = since
		s.pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable, LastTransitionTime: since}}
	}
}

func ownedBy(kind string) change { return func(s *scene) { setOwner(s.pod, kind) } }

func on(node string) change {
	return func(s *scene) { s.pod.Spec.NodeName, s.pod.Status.Conditions = node, nil }
}

func selects(key, value string) change {
	return func(s *scene) { s.pod.Spec.NodeSelector = map[string]string{key: value} }
}

func joins(app string) change {
	term := corev1.PodAffinityTerm{TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}}
	return func(s *scene) {
		s.pod.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{term}}}
	}
}

func beside(pod *corev1.Pod) change { return func(s *scene) { s.others = append(s.others, pod) } }

// needsData takes nil for a volume that cannot be read.
func needsData(volume *pods.Volume) change {
	return func(s *scene) {
		mountData(s.pod)
		if volume != nil {
			s.volumes = pods.Volumes{data: *volume}
		}
	}
}

func (s *scene) podsWhere(match func(*corev1.Pod) bool) (found []*corev1.Pod) {
	for _, pod := range append(slices.Clip(s.others), s.pod) {
		if match(pod) {
			found = append(found, pod)
		}
	}
	return found
}

func node(name string) place.Node {
	return place.Node{Name: name, Labels: map[string]string{corev1.LabelHostname: name, "disks.example.com/node": name, "pool": "apps"}}
}

func (s *scene) drain() Drain {
	c := &view.Cluster{}
	c.Pods = known.Complete(func(n view.PodsOn) *pods.OnNode {
		return pods.NewOnNode(s.podsWhere(func(pod *corev1.Pod) bool { return pod.Spec.NodeName == string(n) }), nil)
	})
	c.Unschedulable = known.Complete(func(view.UnschedulablePods) []*corev1.Pod { return c.Pods.Get("", nil).Pods })
	c.Unstarted = known.Complete(func(view.UnstartedIn) []*corev1.Pod { return s.podsWhere(pods.MayWaitForVolume) })
	c.Peers = known.Complete(func(place.PeersIn) []*corev1.Pod { return s.others })
	c.Volumes = known.Complete(func(place.AllVolumes) pods.Volumes { return s.volumes })
	c.EveryNode = known.Complete(func(view.EveryNode) []view.Node {
		return []view.Node{{Node: node("new")}, {Node: node("old"), IsDrained: true}}
	})
	c.Launches = known.Complete(func(view.AllLaunches) (l pods.Launches) {
		if s.isPromised {
			l.Promised = map[types.NamespacedName]time.Time{pods.KeyOf(s.pod): noon}
		}
		return l
	})
	c.Workloads = known.Complete(func(w view.WorkloadNamed) *workload.State {
		state := &workload.State{}
		for _, pod := range s.podsWhere(func(pod *corev1.Pod) bool { return pods.BelongsTo(pod, w.Workload) }) {
			state.Pods, state.Replicas = append(state.Pods, workload.PodFrom(pod)), state.Replicas+1
		}
		return state
	})
	return Drain{Node: node("old"), Began: noon.Add(-10 * time.Minute), IsPoolLaunching: s.isLaunching, Cluster: c}
}

// N-506, N-507
func TestWhichJobsYield(t *testing.T) {
	both, backup := []string{"backup", "report"}, []string{"backup"}
	promised, launching := func(s *scene) { s.isPromised = true }, func(s *scene) { s.isLaunching = true }
	serving := newPod("wiki", "StatefulSet", "new")
	serving.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	critical := newPod("cache", "StatefulSet", "old")
	critical.Spec.PriorityClassName = "system-cluster-critical"
	failsToPull := func(s *scene) {
		s.pod.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ImagePullBackOff"}}}}
	}
	onDisk := corev1.NodeSelectorRequirement{Key: "disks.example.com/node", Operator: corev1.NodeSelectorOpIn, Values: []string{"old"}}
	local := &pods.Volume{Affinity: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{onDisk}}}}}
	forOne, forMany, step := &pods.Volume{OneNode: true}, &pods.Volume{}, ownedBy("Job")
	disk := &pods.Volume{IsAttached: true}
	jobBeganLater := func(s *scene) { s.others[1].Status.StartTime = &metav1.Time{Time: noon.Add(-20 * time.Minute)} }
	boundFor := func(d time.Duration) change {
		return func(s *scene) {
			s.pod.Spec.NodeName, s.pod.Status = "new", corev1.PodStatus{StartTime: &metav1.Time{Time: noon.Add(-d)}}
		}
	}
	// A runner of Actions Runner Controller lends its ephemeral volume to the pods of its workflow.
	borrowsVolume := func(s *scene) {
		s.others[0].Spec.Volumes = []corev1.Volume{{Name: "work", VolumeSource: corev1.VolumeSource{Ephemeral: &corev1.EphemeralVolumeSource{}}}}
		mountData(s.pod)
		s.pod.Spec.Volumes[0].PersistentVolumeClaim.ClaimName = "backup-work"
	}
	for name, c := range map[string]struct {
		changes []change
		want    []string
	}{
		"a workload is down without a node":  {nil, both},
		"but not yet for two minutes":        {[]change{pendingFor(119 * time.Second)}, nil},
		"but since before the drain":         {[]change{pendingFor(time.Hour)}, nil},
		"but another replica serves":         {[]change{beside(serving)}, nil},
		"but it is of another pool":          {[]change{selects("pool", "gpus")}, nil},
		"but its new node starts":            {[]change{promised, launching}, nil},
		"and the cloud refuses its new node": {[]change{promised}, both},
		"and the new node is for other pods": {[]change{launching}, both},
		"it only starts slowly":              {[]change{on("new")}, nil},

		"a Job waits for any node":         {[]change{step}, nil},
		"a pod names the node":             {[]change{step, selects(corev1.LabelHostname, "old")}, both},
		"since before a Job began":         {[]change{step, selects(corev1.LabelHostname, "old"), pendingFor(time.Hour), jobBeganLater}, backup},
		"that of a DaemonSet does":         {[]change{ownedBy("DaemonSet"), selects(corev1.LabelHostname, "old")}, nil},
		"a pod names another node":         {[]change{step, selects(corev1.LabelHostname, "new")}, nil},
		"a pod has a local volume":         {[]change{step, needsData(local)}, both},
		"a step has to join a Job":         {[]change{step, joins("backup")}, backup},
		"which also runs on another node":  {[]change{step, joins("backup"), beside(newPod("backup", "Job", "new"))}, nil},
		"a step joins a DaemonSet":         {[]change{step, joins("agent"), beside(newPod("agent", "DaemonSet", "old"))}, nil},
		"a step joins a pod that may go":   {[]change{step, joins("cache"), beside(newPod("cache", "StatefulSet", "old"))}, nil},
		"a step joins one of a late round": {[]change{step, joins("cache"), beside(critical)}, both},

		"a database shares the volume":     {[]change{on("old"), needsData(forOne)}, backup},
		"it has just moved":                {[]change{pendingFor(0), on("new"), needsData(forOne)}, backup},
		"many nodes can attach the volume": {[]change{on("new"), needsData(forMany)}, nil},
		"a disk only says so":              {[]change{boundFor(Patience), needsData(disk)}, backup},
		"and the pod has just got a node":  {[]change{boundFor(time.Minute), needsData(disk)}, nil},
		"a share leaves only a slow pull":  {[]change{boundFor(time.Hour), needsData(forMany)}, nil},
		"a step needs an ephemeral volume": {[]change{step, on("new"), borrowsVolume}, backup},
		"the volume is unread at first":    {[]change{pendingFor(time.Minute), on("new"), needsData(nil)}, nil},
		"and after two minutes":            {[]change{on("new"), needsData(nil)}, backup},
		"the pod has got to its image":     {[]change{on("new"), needsData(nil), failsToPull}, nil},
		"a step needs the volume at first": {[]change{step, pendingFor(time.Minute), on("new"), needsData(forOne)}, nil},
		"and still after two minutes":      {[]change{step, on("new"), needsData(forOne)}, backup},
		"two Jobs share it on the node":    {[]change{step, on("old"), needsData(forOne)}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			jobs := []*corev1.Pod{newPod("backup", "Job", "old"), newPod("report", "Job", "old")}
			mountData(jobs[0])
			s := &scene{pod: newPod("wiki", "StatefulSet", ""), others: slices.Clone(jobs)}
			for _, change := range append([]change{pendingFor(3 * time.Minute)}, c.changes...) {
				change(s)
			}
			var got []string
			waiting := s.drain().Waiters(noon)
			for _, job := range jobs {
				if _, yields := waiting.Against(job); yields {
					got = append(got, job.Name)
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%v yield, want %v", got, c.want)
			}
		})
	}
}
