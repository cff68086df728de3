package cases

import (
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// Each of these steps concerns the whole cluster. They take turns in one lab, so that CI has time for them.
func TestGentleDrainsAlone(t *testing.T) {
	tier.Declare(t, tier.CI)
	t.Parallel()
	c := startCluster(t, true, withGentleDrains)
	for _, step := range []struct {
		name string
		play func(*pool)
	}{
		{"idle", probesAreNotRejected},
		{"consolidation", consolidationDeletes},
		{"silent-port", portIsSilent},
		{"rewritten", evictionsAreRewritten},
		{"stopped", everythingIsStopped},
	} {
		t.Run(step.name, func(t *testing.T) { step.play(c.newPool(t, step.name)) })
	}
}

func probesAreNotRejected(p *pool) {
	p.Apply(p.t, kit.Pool(p.name))
	metrics := p.govern().Run("kubectl get --raw /metrics")
	if !strings.Contains(metrics, `name="evictions.noderotation.io"`) {
		p.t.Error("the API server has not called the webhook")
	}
	if counted := regexp.MustCompile(`apiserver_admission_webhook_rejection_count\{.*`).FindString(metrics); counted != "" {
		p.t.Errorf("the API server counts %s", counted)
	}
}

// The port never answers, as one behind a firewall. The caller gives each eviction ten seconds, as Cluster API does.
func portIsSilent(p *pool) {
	p.deploy(3, p.workload("web", 1).Deployment(), p.workload("queue", 2).Deployment())
	u := p.govern()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	kit.Must(p.t, err)
	defer silent.Close()
	kit.Must(p.t, p.SendEvictionsTo(p.t.Context(), silent.Addr().(*net.TCPAddr).Port))
	p.await("a status that names the port", func() bool { return strings.Contains(p.problemsOf(u, "status"), "port 9443") })
	u.Run(fmt.Sprint(p.drainCommand(), " --request-timeout=10s --timeout ", kit.Patience))
	p.awaitPods(3)
	p.expectNoTrace()
	kit.Must(p.t, p.SendEvictionsTo(p.t.Context(), p.WebhookPort))
}

func evictionsAreRewritten(p *pool) {
	kit.NeedsKubernetes(p.t, 36, "MutatingAdmissionPolicy")
	p.Apply(p.t, kit.Pool(p.name))
	u := p.govern()
	for _, o := range p.load(p.t, "drains/rewritten-evictions").objects {
		p.Apply(p.t, o)
		defer func() { kit.Must(p.t, p.Client.Delete(p.t.Context(), o)) }()
	}
	status := u.Run("bin/tasuki status --all " + p.name)
	if strings.Contains(status, "Gentle drains work") || !strings.Contains(status, "slow-exit") {
		p.t.Errorf("status has no reservation:\n%s", status)
	}
}

func everythingIsStopped(p *pool) {
	p.deploy(1, p.workload("web", 1).Deployment())
	u := p.govern()
	u.Run(u.Readme("kubectl delete validatingwebhookconfiguration"))
	time.Sleep(5 * time.Second) // the API server has a cache
	p.cordon(p.podOf("web").Spec.NodeName, true)
	kit.Must(p.t, p.evict(p.podOf("web"), metav1.DeleteOptions{}))
	said := u.Run("bin/tasuki status --all " + p.name)
	if !strings.Contains(said, "is gone") || !strings.Contains(said, "helm upgrade") || strings.Contains(said, "9443") {
		p.t.Errorf("status does not say how to restore the webhook:\n%s", said)
	}
}
