// Package kubernetes keeps the claims in a Kubernetes cluster, for agents on its nodes: in one ConfigMap, and a Lease for each
// node. People can read them with kubectl get configmap,lease.
//
// An agent needs the rights in role.yaml.
package kubernetes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/tasuki-io/tasuki/internal/addresses/claims/document"
	"github.com/tasuki-io/tasuki/internal/addresses/outbound"
)

// Options say where the claims are.
type Options struct {
	// Namespace is the namespace of the ConfigMap and the Leases. Default: the namespace of the agent's pod.
	Namespace string `yaml:"namespace"`
	// Name is the name of the ConfigMap. Default: `tasuki-claims`.
	Name string `yaml:"name"`
}

// storeLabel is on each Lease. Its value is the name of the store.
const storeLabel = "mobility.tasuki.io/claims"

// documentKey is the key of the ConfigMap that has the claims.
const documentKey = "claims.json"

type backend struct {
	client     *rest.RESTClient
	name       string
	configMaps string // the path of the resource in the namespace
	leases     string
	place      string
}

// Cluster returns the cluster of this pod, or that of the file that the variable KUBECONFIG names.
func Cluster() clientcmd.ClientConfig {
	return clientcmd.NewNonInteractiveDeferredLoadingClientConfig(&clientcmd.ClientConfigLoadingRules{ExplicitPath: os.Getenv("KUBECONFIG")}, nil)
}

// Open returns a store in the Cluster.
func Open(o Options, agent string) (*document.Store, error) {
	loader := Cluster()
	config, err := loader.ClientConfig()
	if err == nil && o.Namespace == "" {
		o.Namespace, _, err = loader.Namespace()
	}
	if err != nil {
		return nil, fmt.Errorf("the ClaimsStore is in Kubernetes, and this agent finds no cluster: run it in a pod, or set KUBECONFIG to the path of a kubeconfig: %w", err)
	}
	b, err := newBackend(config, o)
	if err != nil {
		return nil, err
	}
	return document.New(b, agent), nil
}

func newBackend(config *rest.Config, o Options) (*backend, error) {
	scheme := runtime.NewScheme()
	metav1.AddToGroupVersion(scheme, schema.GroupVersion{Version: "v1"}) // for the errors of the API server
	config.NegotiatedSerializer = serializer.NewCodecFactory(scheme).WithoutConversion()
	config.GroupVersion = &schema.GroupVersion{Version: "v1"}
	config.QPS = -1 // a takeover must not wait
	outbound.ConfigureKubernetes(config, document.RequestTimeout)
	client, err := rest.UnversionedRESTClientFor(config)
	return &backend{
		client: client, name: o.Name, configMaps: "/api/v1/namespaces/" + o.Namespace + "/configmaps",
		leases: "/apis/coordination.k8s.io/v1/namespaces/" + o.Namespace + "/leases",
		place:  fmt.Sprintf("ConfigMap %s/%s", o.Namespace, o.Name),
	}, err
}

func (b *backend) String() string { return b.place }

// object has the fields of a ConfigMap, of a Lease and of their lists that matter here. A patch leaves all others as they are.
type object struct {
	Metadata metadata          `json:"metadata"`
	Data     map[string]string `json:"data,omitempty"`
	Spec     *leaseSpec        `json:"spec,omitempty"`
	Items    []object          `json:"items,omitempty"`
}

type metadata struct {
	Name            string            `json:"name,omitempty"`
	ResourceVersion string            `json:"resourceVersion,omitempty"`
	Labels          map[string]string `json:"labels,omitempty"`
}

type leaseSpec struct {
	Holder    string           `json:"holderIdentity"`
	Seconds   int32            `json:"leaseDurationSeconds"`
	RenewTime metav1.MicroTime `json:"renewTime"`
}

// send sends a request once. By default, the client repeats writes that the server was too busy to answer.
func (b *backend) send(ctx context.Context, r *rest.Request) (o object, err error) {
	ctx, cancel := context.WithTimeout(ctx, document.RequestTimeout)
	defer cancel()
	result := r.MaxRetries(0).Do(ctx)
	if err := result.Error(); err != nil { // Raw has a shorter one
		return o, b.explain(err)
	}
	body, err := result.Raw()
	if err == nil {
		err = json.Unmarshal(body, &o)
	}
	return o, b.explain(err)
}

// explain adds what to do. The error of the API server names the object, and also the verb if a right is missing.
func (b *backend) explain(err error) error {
	switch {
	case err == nil:
		return nil
	case apierrors.IsForbidden(err):
		return fmt.Errorf("%s: %w: give the service account the Role in docs/addresses/stores.md", b.place, err)
	case apierrors.IsUnauthorized(err):
		return fmt.Errorf("%s: %w: check the service account of the pod, or the KUBECONFIG", b.place, err)
	}
	return fmt.Errorf("%s: %w", b.place, err)
}

// replace creates an object if version is empty, or changes it if it still has this version.
func (b *backend) replace(ctx context.Context, path, version string, o object) (replaced bool, err error) {
	o.Metadata.ResourceVersion = version
	body, err := json.Marshal(o)
	if err != nil {
		return false, err
	}
	r := b.client.Post().AbsPath(path).SetHeader("Content-Type", runtime.ContentTypeJSON)
	if version != "" {
		r = b.client.Patch(types.MergePatchType).AbsPath(path, o.Metadata.Name)
	}
	_, err = b.send(ctx, r.Body(body))
	return wasReplaced(err)
}

// wasReplaced tells a write that was refused because somebody else has changed the object from one that failed.
func wasReplaced(err error) (bool, error) {
	if apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) {
		return false, nil
	}
	return err == nil, err
}

// ReadDocument implements document.Backend. Without a resourceVersion, the API server answers with what etcd has now.
func (b *backend) ReadDocument(ctx context.Context) (document.Document, error) {
	o, err := b.send(ctx, b.client.Get().AbsPath(b.configMaps, b.name))
	if apierrors.IsNotFound(err) {
		return document.Document{}, nil
	}
	return document.Document{Text: o.Data[documentKey], Version: o.Metadata.ResourceVersion}, err
}

// maxDocument is what Kubernetes accepts in a ConfigMap.
const maxDocument = 1 << 20

// ReplaceDocument implements document.Backend.
func (b *backend) ReplaceDocument(ctx context.Context, read document.Document, text string) (bool, error) {
	if len(text) > maxDocument {
		return false, fmt.Errorf("%s would have %d bytes, and Kubernetes allows %d: use a ClaimsStore of type etcd for so many addresses", b.place, len(text), maxDocument)
	}
	return b.replace(ctx, b.configMaps, read.Version, object{Metadata: metadata{Name: b.name}, Data: map[string]string{documentKey: text}})
}

// ReadLeases implements document.Backend.
func (b *backend) ReadLeases(ctx context.Context) (map[string]document.Lease, error) {
	leases, _, err := b.listLeases(ctx)
	return leases, err
}

func (b *backend) listLeases(ctx context.Context) (leases map[string]document.Lease, version string, err error) {
	list, err := b.send(ctx, b.selectLeases())
	leases = make(map[string]document.Lease, len(list.Items))
	for _, o := range list.Items {
		b.addLease(leases, o)
	}
	return leases, list.Metadata.ResourceVersion, err
}

func (b *backend) selectLeases() *rest.Request {
	return b.client.Get().AbsPath(b.leases).Param("labelSelector", storeLabel+"="+b.name)
}

func (b *backend) selectConfigMap() *rest.Request {
	return b.client.Get().AbsPath(b.configMaps).Param("fieldSelector", "metadata.name="+b.name)
}

func (b *backend) addLease(leases map[string]document.Lease, o object) {
	if o.Spec != nil {
		leases[b.nodeOf(o)] = document.Lease{
			Agent: o.Spec.Holder, TTL: time.Duration(o.Spec.Seconds) * time.Second, Renewed: o.Spec.RenewTime.Time, Version: o.Metadata.ResourceVersion,
		}
	}
}

func (b *backend) leaseName(node string) string { return b.name + "." + node }

func (b *backend) nodeOf(lease object) string {
	return strings.TrimPrefix(lease.Metadata.Name, b.name+".")
}

// ReplaceLease implements document.Backend.
func (b *backend) ReplaceLease(ctx context.Context, node string, read, lease document.Lease) (bool, error) {
	name := b.leaseName(node)
	if lease == (document.Lease{}) {
		body, err := json.Marshal(metav1.DeleteOptions{Preconditions: &metav1.Preconditions{ResourceVersion: &read.Version}})
		if err != nil {
			return false, err
		}
		_, err = b.send(ctx, b.client.Delete().AbsPath(b.leases, name).Body(body).SetHeader("Content-Type", runtime.ContentTypeJSON))
		return wasReplaced(err)
	}
	return b.replace(ctx, b.leases, read.Version, object{
		Metadata: metadata{Name: name, Labels: map[string]string{storeLabel: b.name}},
		Spec:     &leaseSpec{lease.Agent, int32(math.Ceil(lease.TTL.Seconds())), metav1.NewMicroTime(lease.Renewed)},
	})
}

// leaseCheckInterval is how often Watch lets the store see whether a lease has ended. That needs no request.
const leaseCheckInterval = 100 * time.Millisecond

// Watch implements document.Backend.
func (b *backend) Watch(ctx context.Context, hasChanged func(string, map[string]document.Lease) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	configMaps, err := b.send(ctx, b.selectConfigMap())
	if err != nil {
		return err
	}
	leases, version, err := b.listLeases(ctx)
	if err != nil {
		return err
	}
	text := ""
	for _, o := range configMaps.Items {
		text = o.Data[documentKey]
	}
	events, ended := make(chan event), make(chan error, 2)
	for _, r := range []*rest.Request{
		b.selectConfigMap().Param("resourceVersion", configMaps.Metadata.ResourceVersion),
		b.selectLeases().Param("resourceVersion", version),
	} {
		go func() { ended <- b.explain(stream(ctx, r.Param("watch", "true"), events)) }()
	}
	ticker := time.NewTicker(leaseCheckInterval)
	defer ticker.Stop()
	for !hasChanged(text, leases) {
		select {
		case <-ticker.C:
		case err := <-ended: // without an error, the store is read again
			return err
		case e := <-events:
			switch isLease, isDeleted := e.Object.Spec != nil, e.Type == "DELETED"; {
			case !isLease && isDeleted:
				text = ""
			case !isLease:
				text = e.Object.Data[documentKey]
			case isDeleted:
				delete(leases, b.nodeOf(e.Object))
			default:
				b.addLease(leases, e.Object)
			}
		}
	}
	return nil
}

type event struct {
	Type   string `json:"type"`
	Object object `json:"object"`
}

// stream sends the events of a watch until it ends. It returns nil if the API server has ended it.
func stream(ctx context.Context, r *rest.Request, events chan<- event) error {
	body, err := r.MaxRetries(0).Stream(ctx)
	if err != nil {
		return err
	}
	defer body.Close()
	decoder := json.NewDecoder(body)
	for {
		var e event
		err := decoder.Decode(&e)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, io.EOF), err == nil && e.Type == "ERROR": // such as an old resourceVersion
			return nil
		case err != nil:
			return err
		}
		select {
		case events <- e:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
