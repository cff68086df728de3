package journey

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// pullPrivateImages rotates a node after the registry has begun to ask for a password, and adds a pull secret to the chart when the status
// says so. It opens the images of the placeholder and of the service, but not that of its init container. The rotation is left before its drain.
// All placeholders have one image, so it is locked only when the other rotations are over.
func (u user) pullPrivateImages(otherRotations *sync.WaitGroup) {
	u.run(`for n in default node-rotation-system; do
		kubectl -n $n create secret docker-registry login --docker-server registry.example.com --docker-username u --docker-password open; done`)
	u.must(u.lab.PushImage(u.Context(), lab.Image{Repository: "locked", Programs: []string{"true"}, Entrypoint: []string{"true"}}))
	u.lab.SetPullRule("shop", lab.PullRule{Password: "open"})
	u.deploy(service{Name: "shop", Replicas: 1, InitImage: "locked", PullSecret: "login", PrePull: "{enabled: true}"})
	node := u.waitForPods("shop", 1)[0].Spec.NodeName
	u.lab.SetPullRule("locked", lab.PullRule{Password: "another"})
	otherRotations.Wait()
	u.lab.SetPullRule("tasuki:next", lab.PullRule{Password: "open"})

	u.rotateWithHook(node)
	u.waitForStatus("401 Unauthorized") // the kubelet says this about the placeholder
	u.run("helm upgrade tasuki charts/tasuki -n node-rotation-system --reset-then-reuse-values --set 'imagePullSecrets[0].name=login'")
	u.waitForStatus("1 of 2 images")
	u.waitForHook(node)
	warnings := u.run("kubectl get events -A --field-selector type=Warning,reason=ImageNotPulled")
	if !strings.Contains(warnings, "example.com/locked") || !strings.Contains(warnings, "401") || strings.Contains(warnings, "example.com/shop") {
		u.Errorf("the warnings must name only the locked image, with the answer of the registry:\n%s", warnings)
	}
	u.expect("kubectl -n node-rotation-system get events --field-selector reason=Pulled", `Successfully pulled image "registry.example.com/shop`)
	pulls := 0
	for _, pod := range lab.VersionsOf(u.history, func(p *corev1.Pod) bool { return p.Labels["noderotation.io/placeholder"] == "pull" }) {
		for _, c := range pod.Status.ContainerStatuses {
			pulls++
			if c.State.Running != nil || c.State.Terminated != nil && slices.Contains([]string{"Completed", "Error"}, c.State.Terminated.Reason) {
				u.Errorf("a program of image %s ran in pod %s: %s", c.Image, pod.Name, &c.State)
			}
		}
	}
	if pulls == 0 {
		u.Error("no pod has pulled an image")
	}
}

func (u user) waitForStatus(text string) {
	u.Helper()
	u.waitUntil("tasuki status says "+text, func() bool {
		time.Sleep(time.Second)
		status, _ := u.try("tasuki status --all")
		return strings.Contains(status, text)
	})
}

// BenchmarkPrePull replaces the nodes of three single replicas at the same time, while the registry needs 30 seconds for an image.
// It reports how long a client gets no answer: with Karpenter's drift, with tasuki, and with tasuki and prePull.
func BenchmarkPrePull(b *testing.B) {
	if b.N != 1 {
		b.Fatal("use -benchtime 1x, and -count for more runs")
	}
	u := newUser(b)
	u.install("--set", kit.NoGentleDrains)
	services := []service{
		{Name: "drift", Replicas: 1},
		{Name: "surge", Replicas: 1, PrePull: "{enabled: false}"},
		{Name: "prepull", Replicas: 1, PrePull: "{enabled: true}"},
	}
	for _, s := range services {
		u.deploy(s)
	}
	nodes, clients := map[string]string{}, map[string]func() traffic{}
	for _, s := range services {
		nodes[s.Name] = u.waitForPods(s.Name, 1)[0].Spec.NodeName
		clients[s.Name] = u.startClient(u.urlOf(s.Name))
		u.lab.SetPullRule(s.Name, lab.PullRule{Delay: 30 * time.Second})
	}
	u.run(`kubectl patch nodepool drift --type merge -p '{"spec": {"template": {"metadata": {"labels": {"image": "new"}}}}}'`)
	u.run("tasuki rotate --now " + nodes["surge"] + "; tasuki rotate --now " + nodes["prepull"])
	away := map[string]float64{}
	for name, node := range nodes {
		u.waitUntil("node "+node+" is gone", func() bool { return u.node(node).Name == "" })
		u.waitForPods(name, 1)
		u.waitForAnswer(u.urlOf(name))
		away[name] = clients[name]().longestGap.Seconds()
		b.ReportMetric(away[name], name+"-s")
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(away["prepull"]/away["drift"], "prepull/drift")
	if away["prepull"] > away["drift"]/3 {
		b.Errorf("with prePull, the replica was away more than a third as long as with drift: %v", away)
	}
}
