// Package bucket keeps the claims in an object store with conditional writes, for hosts that share nothing else. Packages s3,
// azureblob and ocibucket connect it to a service.
//
// The bucket has two objects that people can read: claims.json, and alive.json with the leases of all nodes. One object for all
// leases needs one cheap request to read, however many nodes there are.
package bucket

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/tasuki-io/tasuki/internal/addresses/claims/document"
	"github.com/tasuki-io/tasuki/internal/addresses/wake"
)

// Objects are the objects of one bucket. Their errors say what to do.
type Objects interface {
	// String names the bucket for people.
	String() string

	// ReadObject returns ErrNoObject only if the bucket exists and has no such object.
	ReadObject(ctx context.Context, key string) (text, etag string, err error)

	// WriteObject writes an object if it has this ETag, and reports whether it did. Without an ETag, the object must not exist.
	// It never repeats a write.
	WriteObject(ctx context.Context, key, etag, text string) (written bool, err error)

	// UnusedETag returns an ETag in the format of the service that no object has.
	UnusedETag() string
}

// ErrNoObject means that an object was not written yet.
var ErrNoObject = errors.New("the object does not exist")

// ArchivedRemedy says what to do about an object that cannot be read because it is in an archive tier.
const ArchivedRemedy = ": restore the object from the archive, and exclude the claims from all lifecycle rules"

// pollInterval is how often Watch reads both objects. A shorter one costs more than it gains.
const pollInterval = time.Second

type backend struct {
	objects   Objects
	prefix    string
	claims    *sharedReader
	isChecked atomic.Bool // the bucket has refused the writes that it must refuse
}

// Open returns the store in the objects whose keys begin with a prefix. It sends no request.
func Open(objects Objects, prefix, agent string) *document.Store {
	b := &backend{objects: objects, prefix: prefix}
	b.claims = newSharedReader(func() (document.Document, error) {
		text, etag, err := b.readUnchecked(context.Background(), "claims.json")
		return document.Document{Text: text, Version: etag}, err
	})
	return document.New(b, agent)
}

func (b *backend) String() string { return b.objects.String() + "/" + b.prefix }

// checkConditions writes an object under conditions that are false. A service that ignores them would give one address to two
// hosts.
func (b *backend) checkConditions(ctx context.Context) error {
	if b.isChecked.Load() {
		return nil
	}
	const key, text = "conditions-test", "tasuki-agent writes this object to find out whether the bucket honours If-Match and If-None-Match.\n"
	// SeaweedFS creates a bucket with the first write. A host with a mistyped name would then have a store of its own.
	// The leases are always new, so no lifecycle rule has archived them.
	if _, _, err := b.readUnchecked(ctx, "alive.json"); err != nil {
		return err
	}
	if _, err := b.write(ctx, key, "", text); err != nil { // exists afterwards
		return err
	}
	for condition, etag := range map[string]string{"If-None-Match": "", "If-Match": b.objects.UnusedETag()} {
		switch written, err := b.write(ctx, key, etag, text); {
		case err != nil:
			return err
		case written:
			return fmt.Errorf("%s ignores %s, so two hosts could get the same address: use a service with conditional writes, such as Amazon S3, or a ClaimsStore of type etcd", b, condition)
		}
	}
	b.isChecked.Store(true)
	return nil
}

// readUnchecked returns an object and its ETag. Both are empty if it does not exist.
func (b *backend) readUnchecked(ctx context.Context, key string) (text, etag string, err error) {
	ctx, cancel := context.WithTimeout(ctx, document.RequestTimeout)
	defer cancel()
	key = b.prefix + key
	switch text, etag, err = b.objects.ReadObject(ctx, key); {
	case errors.Is(err, ErrNoObject):
		return "", "", nil
	case err != nil:
		return "", "", fmt.Errorf("%s: read %s: %w", b, key, err)
	case etag == "": // every write would be refused, and be tried again without end
		return "", "", fmt.Errorf("%s: read %s: the answer has no ETag: correct the endpoint, or the proxy in front of it", b, key)
	}
	return text, etag, nil
}

// write writes an object if it still has the ETag of a read, and reports whether it did.
func (b *backend) write(ctx context.Context, key, etag, text string) (written bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, document.RequestTimeout)
	defer cancel()
	key = b.prefix + key
	if written, err = b.objects.WriteObject(ctx, key, etag, text); err != nil {
		return false, fmt.Errorf("%s: write %s: %w", b, key, err)
	}
	return written, nil
}

// ReadDocument implements document.Backend.
func (b *backend) ReadDocument(ctx context.Context) (document.Document, error) {
	if err := b.checkConditions(ctx); err != nil {
		return document.Document{}, err
	}
	return b.claims.read(ctx)
}

// ReplaceDocument implements document.Backend.
func (b *backend) ReplaceDocument(ctx context.Context, read document.Document, text string) (bool, error) {
	return b.write(ctx, "claims.json", read.Version, text)
}

// leaseRecord is the value of a node in alive.json.
type leaseRecord struct {
	Agent   string    `json:"agent"`
	TTL     string    `json:"ttl"`
	Renewed time.Time `json:"renewed"`
}

func (b *backend) readLeases(ctx context.Context) (records map[string]leaseRecord, etag string, err error) {
	if err := b.checkConditions(ctx); err != nil {
		return nil, "", err
	}
	text, etag, err := b.readUnchecked(ctx, "alive.json")
	if err == nil && text != "" {
		if err = json.Unmarshal([]byte(text), &records); err != nil {
			err = fmt.Errorf("%salive.json is damaged: %w: delete it: the agents write it again", b, err)
		}
	}
	if records == nil {
		records = map[string]leaseRecord{}
	}
	return records, etag, err
}

// ReadLeases implements document.Backend.
func (b *backend) ReadLeases(ctx context.Context) (map[string]document.Lease, error) {
	records, _, err := b.readLeases(ctx)
	leases := make(map[string]document.Lease, len(records))
	for node, r := range records {
		leases[node] = r.lease()
	}
	return leases, err
}

func (r leaseRecord) lease() document.Lease {
	ttl, _ := time.ParseDuration(r.TTL) // a lease without a TTL has ended
	return document.Lease{Agent: r.Agent, TTL: ttl, Renewed: r.Renewed}
}

// ReplaceLease implements document.Backend. It also reports false if the lease of another node was changed at the same moment.
func (b *backend) ReplaceLease(ctx context.Context, node string, read, lease document.Lease) (bool, error) {
	records, etag, err := b.readLeases(ctx)
	if current, ok := records[node]; err != nil || ok && current.lease() != read {
		return false, err
	}
	if records[node] = (leaseRecord{lease.Agent, lease.TTL.String(), lease.Renewed}); lease == (document.Lease{}) {
		delete(records, node)
	}
	text, err := json.MarshalIndent(records, "", "  ")
	if err != nil {
		return false, err
	}
	return b.write(ctx, "alive.json", etag, string(text)+"\n")
}

// Watch implements document.Backend.
func (b *backend) Watch(ctx context.Context, hasChanged func(string, map[string]document.Lease) bool) error {
	for {
		d, err := b.ReadDocument(ctx)
		if err != nil {
			return err
		}
		leases, err := b.ReadLeases(ctx)
		if err != nil || hasChanged(d.Text, leases) {
			return err
		}
		if wake.Sleep(ctx, pollInterval) != nil {
			return ctx.Err()
		}
	}
}
