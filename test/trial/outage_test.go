package trial

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"sync/atomic"
	"testing"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/test/tier"
)

// tunnel is the user's way to the API server, as a VPN is.
type tunnel struct {
	*httptest.Server
	kubeconfig string
	down       atomic.Bool
}

func (c *cluster) openTunnel(t *testing.T) *tunnel {
	t.Helper()
	config, err := clientcmd.BuildConfigFromFlags("", c.kubeconfig)
	must(t, err)
	target, err := url.Parse(config.Host)
	must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport, err = rest.TransportFor(config)
	must(t, err)
	tun := &tunnel{kubeconfig: filepath.Join(t.TempDir(), "kubeconfig")}
	tun.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if tun.down.Load() {
			panic(http.ErrAbortHandler)
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(tun.Close)
	file, err := clientcmd.LoadFromFile(c.kubeconfig)
	must(t, err)
	for _, cluster := range file.Clusters {
		cluster.Server, cluster.CertificateAuthorityData = tun.URL, nil
	}
	must(t, clientcmd.WriteToFile(*file, tun.kubeconfig))
	return tun
}

// The connection breaks for longer than a step may take. The trial names the cause, and removes everything when it is back.
func TestAPIServerDoesNotAnswer(t *testing.T) {
	tier.Declare(t, tier.Long)
	c := useCluster(t)
	tun := c.openTunnel(t)
	run := c.try(t, "", "general-purpose", "--yes", "--timeout", "15s", "--kubeconfig", tun.kubeconfig)
	name := run.name()
	run.readUntil(`Deployment \S+ is created`)
	tun.down.Store(true)
	tun.CloseClientConnections()
	run.readUntil("The trial removes")
	eventually(t, "Karpenter has launched a node that the trial has not seen", func() bool {
		var claims karpv1.NodeClaimList
		must(t, c.client.List(t.Context(), &claims, client.MatchingLabels{karpv1.NodePoolLabelKey: name}))
		return len(claims.Items) == 1 && claims.Items[0].Status.ProviderID != ""
	})
	tun.down.Store(false)
	run.expect(1, "nothing of "+name+" is left", "nodes +1 launched", `failed: the API server does not answer`, "Check your connection")
}
