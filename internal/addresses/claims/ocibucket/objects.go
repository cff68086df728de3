// Package ocibucket keeps the claims in a bucket of OCI Object Storage, with the identity of the instance. It needs only GetNamespace,
// GetObject and PutObject, so it saves the memory of the storage SDK.
package ocibucket

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/tasuki-io/tasuki/internal/addresses/claims/bucket"
	"github.com/tasuki-io/tasuki/internal/addresses/claims/document"
	"github.com/tasuki-io/tasuki/internal/addresses/provider/oci"
)

// Options say where the claims are.
type Options struct {
	// Bucket is the name of the bucket. Required.
	Bucket string `yaml:"bucket"`
	// Prefix is the start of the names of all objects. It ends with `/`. Default: `tasuki/`.
	Prefix string `yaml:"prefix"`
	// Namespace is the Object Storage namespace of the bucket. Default: that of the host's tenancy.
	Namespace string `yaml:"namespace"`
	// Region is the region of the bucket. Default: the region of the host.
	Region string `yaml:"region"`
	// Endpoint is the URL of Object Storage, in place of `region`. Default: that of the region.
	Endpoint string `yaml:"endpoint"`
}

type objects struct {
	options             Options
	identity            bucket.Identity
	endpoint, namespace atomic.Pointer[string] // nil until they are known
}

// Open returns the store in a bucket. It connects with the first call.
func Open(o Options, agent string) *document.Store {
	return bucket.Open(newObjects(o), o.Prefix, agent)
}

func newObjects(options Options) *objects {
	o := &objects{options: options}
	o.identity.Fetch = o.fetchCredential
	if options.Namespace != "" {
		o.namespace.Store(&options.Namespace)
	}
	return o
}

func (o *objects) fetchCredential(ctx context.Context) (bucket.Credential, error) {
	access, err := oci.AccessStorage(ctx, o.options.Region)
	if err != nil {
		return bucket.Credential{}, err
	}
	endpoint := cmp.Or(strings.TrimSuffix(o.options.Endpoint, "/"), access.Endpoint)
	o.endpoint.Store(&endpoint)
	return bucket.Credential{Authorize: access.Sign, Token: access.Token, Expires: access.Expires}, nil
}

func (o *objects) String() string { return "oci://" + o.options.Bucket }

// UnusedETag implements bucket.Objects.
func (*objects) UnusedETag() string { return "00000000-0000-4000-8000-000000000000" }

// urlOf returns the URL of an object. The first call asks for what the options leave out.
func (o *objects) urlOf(ctx context.Context, key string) (string, error) {
	if _, err := o.identity.Credential(ctx); err != nil { // finds the endpoint
		return "", err
	}
	endpoint := *o.endpoint.Load()
	if o.namespace.Load() == nil {
		var namespace string
		a, err := bucket.Get(ctx, &o.identity, endpoint+"/n")
		if a.Status != http.StatusOK || json.Unmarshal([]byte(a.Body), &namespace) != nil {
			return "", fmt.Errorf("ask for the namespace: %w", o.explain(a, err))
		}
		o.namespace.Store(&namespace)
	}
	return endpoint + "/n/" + *o.namespace.Load() + "/b/" + o.options.Bucket + "/o/" + key, nil
}

// ReadObject implements bucket.Objects.
func (o *objects) ReadObject(ctx context.Context, key string) (text, etag string, err error) {
	url, err := o.urlOf(ctx, key)
	if err != nil {
		return "", "", err
	}
	a, err := bucket.Get(ctx, &o.identity, url)
	switch {
	case a.Status == http.StatusOK:
		return a.Body, a.Header.Get("ETag"), nil
	case refusalOf(a).Code == "ObjectNotFound": // a missing right is a 404, too
		return "", "", bucket.ErrNoObject
	}
	return "", "", o.explain(a, err)
}

// WriteObject implements bucket.Objects.
func (o *objects) WriteObject(ctx context.Context, key, etag, text string) (written bool, err error) {
	url, err := o.urlOf(ctx, key)
	if err != nil {
		return false, err
	}
	a, err := bucket.Put(ctx, &o.identity, url, etag, text)
	switch code := refusalOf(a).Code; {
	case a.Status == http.StatusOK:
		return true, nil
	case a.Status == http.StatusPreconditionFailed, code == "ConcurrentObjectUpdate", code == "ObjectNotFound":
		return false, nil
	}
	return false, o.explain(a, err)
}

type refusal struct{ Code, Message string }

func refusalOf(a bucket.Answer) (r refusal) {
	_ = json.Unmarshal([]byte(a.Body), &r) // the answer of a proxy has no code
	return r
}

// explain returns why a request failed, and what to do.
func (o *objects) explain(a bucket.Answer, err error) error {
	place := "oci.region"
	if o.options.Endpoint != "" {
		place = "oci.endpoint"
	}
	if errors.As(err, new(*bucket.NoAnswerError)) {
		return fmt.Errorf("%w: check %s, and that this host can reach Object Storage, for example through a service gateway", err, place)
	} else if err != nil {
		return err
	}
	r, remedy := refusalOf(a), ""
	switch {
	case r.Code == "BucketNotFound", r.Code == "NotAuthorizedOrNotFound":
		remedy = ": create the bucket " + o.options.Bucket + ", correct oci.bucket or " + place + ", or allow the dynamic group of this host to manage objects in it"
	case r.Code == "NamespaceNotFound":
		remedy = fmt.Sprintf(": correct oci.namespace %q, or remove it", o.options.Namespace)
	case a.Status == http.StatusUnauthorized:
		remedy = ": check the clock of this host, and " + place
	case r.Code == "" && a.Status < http.StatusInternalServerError:
		remedy = ": this is no answer of Object Storage: check " + place
	}
	return fmt.Errorf("%d %s (%s)%s", a.Status, r.Code, cmp.Or(r.Message, http.StatusText(a.Status)), remedy)
}
