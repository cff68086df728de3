package platform

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/interruption"
	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

var chartsFile = flag.String("charts.file", "", "absolute path of a `file` with the workloads of BenchmarkCharts, such as the output of helm template")

// mostChartsPrice is a multiple of the price with Karpenter's defaults.
const mostChartsPrice = 1.10

// BenchmarkCharts asks whether one window gathers held pods that are scattered. It installs the workloads of a file at a peak, and then plays the
// four days of BenchmarkDays, without Jobs. No node is old, so the first window has only Karpenter's consolidation.
//
// The bill counts from the start of that window to the start of the next. Each set-up has a lab of its own, so that the workloads need no node selector.
func BenchmarkCharts(b *testing.B) {
	tier.Declare(b, tier.Long)
	if *chartsFile == "" {
		b.Fatal("name a file with workloads: -charts.file=/path/to/workloads.yaml")
	}
	folder := cmp.Or(*daysResults, b.TempDir())
	kit.Must(b, os.MkdirAll(folder, 0o755))
	rules := contests["four"]
	rules.variant, rules.others = variant{stopTime: *stopTime, allowsSpot: *allowsSpot}, nil
	seed := chosenSeeds(b, rules)[0]
	all := map[setUp]*daysResult{}
	for _, s := range rules.setUps() {
		file := filepath.Join(folder, fmt.Sprintf("%s-%s-%s-seed%d.json", filepath.Base(*chartsFile), s, rules.variant, seed))
		b.Run(string(s), func(b *testing.B) {
			if loadResult(b, file) == nil {
				newChartsWeek(rules, seed, s).play(b).save(b, file)
			}
		})
		if result := loadResult(b, file); result != nil {
			all[s] = result.Of[s]
		}
	}
	if all[withTasuki] == nil || all[withDefaults] == nil {
		return // only one has been asked for
	}
	price, outside := all[withTasuki].Bill/all[withDefaults].Bill, all[withTasuki].gapsOutside()
	fmt.Printf("seed %d: %.3f times the price of the defaults; gaps outside the window: %d, against %d\n", seed, price, outside, all[withDefaults].gapsOutside())
	if price > mostChartsPrice || outside > 0 {
		b.Errorf("the goal is at most %.2f times the price, and no gap", mostChartsPrice)
	}
}

// chartsWeek has one cluster, whose workloads come from a file.
type chartsWeek struct {
	*week
	setUp setUp
	apps  []chartApp
}

// chartApp is a Deployment or a StatefulSet, as the file has it.
type chartApp struct {
	*unstructured.Unstructured
	replicas int64
}

func (a chartApp) workload() pods.Workload {
	return pods.Workload{Kind: a.GetKind(), Namespace: a.GetNamespace(), Name: a.GetName()}
}

func newChartsWeek(rules contest, seed uint64, s setUp) *chartsWeek {
	only := cluster{name: string(s), hasSmallNodes: true, allowsSpot: rules.allowsSpot}
	w := &week{rules: rules, seed: seed, clusters: []cluster{only}, images: map[string]string{only.name: "v1"}, result: newWeekResult(seed, s)}
	return &chartsWeek{week: w, setUp: s}
}

func (w *chartsWeek) play(t testing.TB) *weekResult {
	o := w.labOptions()
	o.WithoutTasuki = w.setUp != withTasuki
	c, err := kit.Start(o)
	kit.Must(t, err)
	defer func() { kit.Must(t, c.Close()) }()
	w.run = &run{TB: t, Cluster: c}
	w.prepare()

	w.playPart("installation at the peak", 0, func() { w.install(); w.scale(3) })
	w.playPart("evening", 0, func() { w.scale(1) })
	w.playPart("first window", 4, w.openWindow)
	if w.setUp == withTasuki {
		w.closeWindow()
	}
	for w.day = 1; w.day <= w.rules.days; w.day++ {
		var released sets.Set[pods.Workload]
		began := time.Now()
		w.playPart("peak", 12, func() { w.scale(3); released = w.release() })
		hours := 12.0
		if w.day == w.rules.days {
			hours -= 4 // the next window
		}
		w.playPart("evening", hours, func() { w.scale(1) })
		w.countGaps(began, released)
	}
	return w.result
}

// prepare leaves the window closed. The taint is what "tasuki plan" asks of the platform team, and keeps pods off a node that nobody pays for.
func (w *chartsWeek) prepare() {
	w.SetBootTime(w, nodeClass, bootTime/speed)
	w.Apply(w, w.clusters[0].nodePool("v1"))
	if w.setUp == withTasuki {
		w.patch(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: kit.SystemNode}}, `{"spec": {"taints": [{"key": "CriticalAddonsOnly", "effect": "NoSchedule"}]}}`)
		w.startController()
		w.adopt()
		w.setWindowEnd(24 * time.Hour)
	}
}

func (w *chartsWeek) install() {
	for _, o := range w.CreateFromFile(w, *chartsFile) {
		if replicas, isApp, _ := unstructured.NestedInt64(o.Object, "spec", "replicas"); isApp {
			w.apps = append(w.apps, chartApp{o, replicas})
			w.provideVolumes(o)
		}
	}
}

// provideVolumes gives each claim that a pod template names a volume in one zone.
func (w *chartsWeek) provideVolumes(app *unstructured.Unstructured) {
	volumes, _, _ := unstructured.NestedSlice(app.Object, "spec", "template", "spec", "volumes")
	for _, v := range volumes {
		name, isClaim, _ := unstructured.NestedString(v.(map[string]any), "persistentVolumeClaim", "claimName")
		if !isClaim {
			continue
		}
		pair := kit.Workload{Namespace: app.GetNamespace(), Name: name}.Volume(0, kit.ZoneA)
		pair[0].(*corev1.PersistentVolume).Spec.ClaimRef.Name = name
		pair[1].SetName(name)
		w.Apply(w, pair...)
	}
}

func (w *chartsWeek) scale(times int64) {
	for _, a := range w.apps {
		if a.replicas > 1 && a.GetKind() == "Deployment" {
			w.patch(a.DeepCopy(), `{"spec": {"replicas": %d}}`, times*a.replicas)
		}
	}
}

// release lets the workloads take turns, in an order that the seed draws.
func (w *chartsWeek) release() sets.Set[pods.Workload] {
	released := sets.New[pods.Workload]()
	for turn, n := range rand.New(rand.NewPCG(w.seed, 0)).Perm(len(w.apps)) {
		if (turn+w.day*w.rules.releaseFifths)%5 < w.rules.releaseFifths {
			w.patch(w.apps[n].DeepCopy(), `{"spec": {"template": {"metadata": {"annotations": {%q: "%d"}}}}}`, versionAnnotation, w.day)
			released.Insert(w.apps[n].workload())
		}
	}
	return released
}

func (w *chartsWeek) openWindow() {
	if w.setUp == withTasuki {
		w.setWindowEnd(4 * time.Hour)
		w.await(func() bool { return len(w.protectedNodes()) == 0 })
	}
}

func (w *chartsWeek) playPart(name string, hours float64, change func()) {
	began := time.Now()
	change()
	w.await(w.hasAllPods)
	w.awaitRest()
	w.await(w.hasAllPods)
	w.result.Of[w.setUp].Bill += w.costOf(w.clusters[0], began, hours)
	w.printf("%s: at rest after %.0f s; %s", name, time.Since(began).Seconds(), w.describeAllNodes())
}

func (w *chartsWeek) hasAllPods() bool {
	return !slices.ContainsFunc(w.apps, func(a chartApp) bool {
		now := a.DeepCopy()
		kit.Must(w, w.Client.Get(w.Context(), client.ObjectKeyFromObject(now), now))
		field := func(path ...string) int64 {
			n, _, _ := unstructured.NestedInt64(now.Object, path...)
			return n
		}
		wanted := field("spec", "replicas")
		return field("status", "observedGeneration") < now.GetGeneration() || field("status", "readyReplicas") != wanted || field("status", "replicas") != wanted
	})
}

// countGaps leaves out the workloads that have had a release, and counts all other gaps as those of drains.
func (w *chartsWeek) countGaps(from time.Time, released sets.Set[pods.Workload]) {
	for _, a := range w.apps {
		if released.Has(a.workload()) {
			continue
		}
		isOfApp := func(pod *corev1.Pod) bool {
			return pod.Labels[lab.SlowLabel] != "" && pods.ParentOf(pod) == a.workload()
		}
		for _, gap := range kit.PodsIn(w.History.Versions(), isOfApp).Gaps(from) {
			w.printf("%s had the gap %+v", a.workload(), gap)
			result := w.result.Of[w.setUp]
			result.Interruptions = append(result.Interruptions, counted{Kind: interruption.Gap, Workload: a.GetName(), Cause: byUnknown, Length: gap.Length})
		}
	}
}
