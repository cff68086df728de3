package journey

import (
	"fmt"
	"strings"
	"text/template"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/tasuki-io/tasuki/internal/test/lab"
)

// service is an nginx with a preStop sleep, in a NodePool of its own. Its image has no shell.
type service struct {
	Name       string
	Replicas   int
	InitImage  string // the repository of an init container
	PullSecret string
	PrePull    string // this field of its policy, in YAML; empty for no policy
	SharesPool string // with this service
	NoBudget   bool
	OnDemand   bool // else its NodePool launches spot nodes
}

func (u user) deploy(s service) {
	u.Helper()
	u.must(u.lab.PushImage(u.Context(), lab.Nginx(s.Name)))
	var manifest strings.Builder
	u.must(template.Must(template.ParseFiles("testdata/service.yaml.tmpl")).Execute(&manifest, s))
	u.apply(s.Name+".yaml", manifest.String())
}

// urlOf returns where kube-proxy on the system node offers a service.
func (u user) urlOf(name string) string {
	u.Helper()
	var s corev1.Service
	u.must(u.client.Get(u.Context(), client.ObjectKey{Namespace: "default", Name: name}, &s))
	return fmt.Sprintf("http://%s:%d", u.node(lab.SystemNode).Status.Addresses[0].Address, s.Spec.Ports[0].NodePort)
}
