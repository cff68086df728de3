package lab

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	_ "embed"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"text/template"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/tasuki-io/tasuki/internal/test/lab/machine"
)

const (
	caCert            = "ca.crt"
	servingCert       = "serving.crt"
	servingKey        = "serving.key" // also signs the tokens of ServiceAccounts
	auditPolicyFile   = "audit-policy.yaml"
	auditLog          = "audit.log"
	instanceTypesFile = "instance-types.json"
	stagesFile        = "stages.yaml"
	registryFile      = "registry.yaml"
	schedulerFile     = "scheduler.yaml"

	adminUser = "lab-admin"
	kubeProxy = "kube-proxy"
)

// instanceTypes are the types that Karpenter can launch: c-2x, c-4x and c-8x with 2, 4 and 8 CPUs, and g-4x with a GPU.
//
//go:embed instance_types.json
var instanceTypes []byte

//go:embed stages.yaml
var stages string

//go:embed platform.yaml
var platform []byte

// schedulerSettings needs the path of a kubeconfig and a scoring strategy.
const schedulerSettings = `apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
clientConnection: {kubeconfig: %q, qps: 200, burst: 400}
leaderElection: {leaderElect: false}
enableProfiling: false
profiles:
- pluginConfig:
  - name: NodeResourcesFit
    args: {scoringStrategy: {type: %s}}
`

func (l *Lab) renderSchedulerSettings() []byte {
	strategy := "LeastAllocated" // the default
	if l.options.PacksNodes {
		strategy = "MostAllocated"
	}
	return fmt.Appendf(nil, schedulerSettings, l.kubeconfigPath(Scheduler), strategy)
}

// auditPolicy records every write, without its body.
const auditPolicy = `apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
- {level: Metadata, verbs: [create, update, patch, delete, deletecollection]}
- level: None
`

// writeFiles writes all files that the components read.
func (l *Lab) writeFiles() error {
	ca, err := newAuthority()
	if err != nil {
		return err
	}
	l.authority = ca
	// Pods reach the API server at 10.96.0.1. The group lets it call kubelets.
	cert, key, err := ca.issueCertificate([]string{l.apiServerHost(), "10.96.0.1", machine.Registry}, "tasuki-lab", "system:masters")
	if err != nil {
		return err
	}
	podStages, err := renderStages(l.options)
	if err != nil {
		return err
	}
	files := map[string][]byte{
		caCert: ca.pem(), servingCert: cert, servingKey: key,
		auditPolicyFile: []byte(auditPolicy), instanceTypesFile: instanceTypes, stagesFile: podStages,
		schedulerFile: l.renderSchedulerSettings(),
	}
	for name, content := range files {
		if err := os.WriteFile(l.path(name), content, 0o600); err != nil {
			return err
		}
	}
	for name, identity := range map[string][]string{ // user and groups
		adminUser:         {adminUser, "system:masters"},
		ControllerManager: {"system:kube-controller-manager"},
		Scheduler:         {"system:kube-scheduler"},
		KWOK:              {KWOK},
		Karpenter:         {Karpenter},
		kubeProxy:         {"system:kube-proxy"},
	} {
		cert, key, err := ca.issueCertificate(nil, identity[0], identity[1:]...)
		if err != nil {
			return err
		}
		if err := l.writeKubeconfig(name, "default", ca.pem(), &clientcmdapi.AuthInfo{ClientCertificateData: cert, ClientKeyData: key}); err != nil {
			return err
		}
	}
	return nil
}

// renderStages returns how KWOK plays nodes and pods.
func renderStages(o Options) ([]byte, error) {
	var text bytes.Buffer
	t, err := template.New(stagesFile).Delims("[[", "]]").Parse(stages)
	if err != nil {
		return nil, err
	}
	// KWOK counts a delay from a time in the pod, so that it holds when the pod is written or KWOK restarts in between.
	// The API server rounds times down to whole seconds: a second more makes sure that no delay is too short.
	delay := func(d time.Duration, since string) string {
		return fmt.Sprintf(`{durationMilliseconds: %d, durationFrom: {jq: {expression: '%s + %d | todate'}}}`,
			d.Milliseconds(), since, int(d.Seconds())+1)
	}
	type speed struct{ Name, Operator, ReadyDelay, DeleteDelay string }
	slow := speed{"slow", "In", "{}", "{}"}
	if o.PodReadyDelay > 0 {
		usual := int(o.PodReadyDelay.Seconds())
		slow.ReadyDelay = delay(o.PodReadyDelay, fmt.Sprintf(`((.metadata.annotations[%q] // %d | tonumber) - %[2]d) + `, StartAnnotation, usual)+
			`(.status.conditions // [] | .[] | select(.type == "PodScheduled" and .status == "True") | .lastTransitionTime | fromdate)`)
	}
	switch {
	case o.PodDeleteDelay <= 0:
	case o.PodDeleteDelay < time.Second:
		slow.DeleteDelay = fmt.Sprintf("{durationMilliseconds: %d}", o.PodDeleteDelay.Milliseconds())
	default:
		usual := int(o.PodDeleteDelay.Seconds())
		slow.DeleteDelay = delay(o.PodDeleteDelay, fmt.Sprintf(`((.metadata.annotations[%q] // %d | tonumber) - %[2]d) + `, StopAnnotation, usual)+
			`(.metadata.deletionTimestamp | fromdate) - (.metadata.deletionGracePeriodSeconds // 0)`)
	}
	err = t.Execute(&text, []speed{{"quick", "NotIn", "{}", "{}"}, slow})
	return text.Bytes(), err
}

func (l *Lab) kubeconfigPath(name string) string { return l.path(name + ".kubeconfig") }

func (l *Lab) writeKubeconfig(name, namespace string, ca []byte, user *clientcmdapi.AuthInfo) error {
	config := clientcmdapi.NewConfig()
	config.Clusters["lab"] = &clientcmdapi.Cluster{Server: l.apiServerURL(), CertificateAuthorityData: ca}
	config.AuthInfos["lab"] = user
	config.Contexts["lab"] = &clientcmdapi.Context{Cluster: "lab", AuthInfo: "lab", Namespace: namespace}
	config.CurrentContext = "lab"
	return clientcmd.WriteToFile(*config, l.kubeconfigPath(name))
}

// KubeconfigFor writes a kubeconfig that acts as a ServiceAccount for one day, and returns its path.
func (l *Lab) KubeconfigFor(ctx context.Context, namespace, serviceAccount string) (string, error) {
	config, err := l.AdminConfig()
	if err != nil {
		return "", err
	}
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return "", err
	}
	day := int64(24 * 60 * 60)
	token, err := client.CoreV1().ServiceAccounts(namespace).CreateToken(ctx, serviceAccount, &authenticationv1.TokenRequest{
		Spec: authenticationv1.TokenRequestSpec{ExpirationSeconds: &day},
	}, metav1.CreateOptions{})
	if err != nil {
		return "", fmt.Errorf("request a token for ServiceAccount %s/%s: %w", namespace, serviceAccount, err)
	}
	name := namespace + "." + serviceAccount
	return l.kubeconfigPath(name), l.writeKubeconfig(name, namespace, config.CAData, &clientcmdapi.AuthInfo{Token: token.Status.Token})
}

// authority signs the certificates of a lab.
type authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newAuthority() (*authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	cert := certificateFor("tasuki-lab-ca")
	cert.IsCA, cert.BasicConstraintsValid = true, true
	cert.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature
	cert.Raw, err = x509.CreateCertificate(rand.Reader, cert, cert, key.Public(), key)
	return &authority{cert, key}, err
}

func (a *authority) pem() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.cert.Raw})
}

// issueCertificate returns a certificate and its key, both as PEM, with which the user can call the API server and
// serve under the given names and addresses.
func (a *authority) issueCertificate(hosts []string, user string, groups ...string) (cert, key []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	template := certificateFor(user)
	template.Subject.Organization = groups
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	for _, host := range hosts {
		if address := net.ParseIP(host); address != nil {
			template.IPAddresses = append(template.IPAddresses, address)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	signed, err := x509.CreateCertificate(rand.Reader, template, a.cert, private.Public(), a.key)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalECPrivateKey(private)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}),
		pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), err
}

func certificateFor(name string) *x509.Certificate {
	return &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0), KeyUsage: x509.KeyUsageDigitalSignature,
	}
}
