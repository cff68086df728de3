// Package s3 keeps the claims in a bucket of Amazon S3, or of a compatible service, for hosts that share nothing else. It needs
// conditional writes: If-Match and If-None-Match.
//
// The bucket has two objects that people can read: claims.json, and alive.json with the leases of all nodes. One object for all
// leases needs one cheap request to read, however many nodes there are.
package s3

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/logging"

	"github.com/tasuki-io/tasuki/internal/addresses/claims/document"
)

// Options say where the claims are.
type Options struct {
	Bucket   string `yaml:"bucket"`
	Prefix   string `yaml:"prefix"`   // of all objects; tasuki/ by default
	Region   string `yaml:"region"`   // that of this host by default
	Endpoint string `yaml:"endpoint"` // URL of a compatible service; Amazon S3 by default
}

// pollInterval is how often Watch reads both objects. A shorter one costs more than it gains.
const pollInterval = time.Second

type backend struct {
	options Options

	mu     sync.Mutex
	client *s3.Client // nil until the bucket has refused the writes that it must refuse
}

// Open returns the store in a bucket. It connects with the first call.
func Open(o Options, agent string) *document.Store {
	return document.New(&backend{options: o}, agent)
}

func (b *backend) String() string { return "s3://" + b.options.Bucket + "/" + b.options.Prefix }

func (b *backend) connect(ctx context.Context) (*s3.Client, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.client != nil {
		return b.client, nil
	}
	client, err := newClient(ctx, b.options)
	if err != nil {
		return nil, b.explain("connect", err)
	}
	if err := b.checkConditions(ctx, client); err != nil {
		return nil, err
	}
	b.client = client
	return client, nil
}

func newClient(ctx context.Context, o Options) (*s3.Client, error) {
	region := config.WithRegion(o.Region)
	switch {
	case o.Region == "" && o.Endpoint == "":
		region = config.WithEC2IMDSRegion()
	case o.Region == "":
		region = config.WithRegion("us-east-1") // most compatible services have only this one
	}
	c, err := config.LoadDefaultConfig(ctx, region, config.WithLogger(logging.Nop{}))
	if err != nil {
		return nil, err
	}
	if c.Region == "" {
		return nil, errors.New("the instance metadata names no region: set the region of the bucket")
	}
	return s3.NewFromConfig(c, func(options *s3.Options) {
		if o.Endpoint != "" {
			options.BaseEndpoint, options.UsePathStyle = &o.Endpoint, true
		}
		// Some compatible services do not know the newer checksums.
		options.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
		options.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenRequired
	}), nil
}

// checkConditions writes an object under conditions that are false. A service that ignores them would give one address to two
// hosts.
func (b *backend) checkConditions(ctx context.Context, client *s3.Client) error {
	const key, text = "conditions-test", "tasuki-agent writes this object to find out whether the bucket honours If-Match and If-None-Match.\n"
	if _, err := b.write(ctx, client, key, "", text); err != nil { // exists afterwards
		return err
	}
	for condition, etag := range map[string]string{"If-None-Match": "", "If-Match": `"00000000000000000000000000000000"`} {
		switch written, err := b.write(ctx, client, key, etag, text); {
		case err != nil:
			return err
		case written:
			return fmt.Errorf("%s ignores %s, so two hosts could get the same address: use a service with conditional writes, such as Amazon S3, or a ClaimsStore of type etcd", b, condition)
		}
	}
	return nil
}

// read returns an object and its ETag. Both are empty if it does not exist.
func (b *backend) read(ctx context.Context, key string) (text, etag string, err error) {
	ctx, cancel := context.WithTimeout(ctx, document.RequestTimeout)
	defer cancel()
	client, err := b.connect(ctx)
	if err != nil {
		return "", "", err
	}
	key = b.options.Prefix + key
	r, err := client.GetObject(ctx, &s3.GetObjectInput{Bucket: &b.options.Bucket, Key: &key})
	if errorCode(err) == "NoSuchKey" {
		return "", "", nil
	}
	if err != nil {
		return "", "", b.explain("read "+key, err)
	}
	defer r.Body.Close()
	content, err := io.ReadAll(r.Body)
	return string(content), aws.ToString(r.ETag), b.explain("read "+key, err)
}

// replace writes an object if it still has this ETag, and reports whether it did. Without an ETag, the object must not exist.
func (b *backend) replace(ctx context.Context, key, etag, text string) (replaced bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, document.RequestTimeout)
	defer cancel()
	client, err := b.connect(ctx)
	if err != nil {
		return false, err
	}
	return b.write(ctx, client, key, etag, text)
}

func (b *backend) write(ctx context.Context, client *s3.Client, key, etag, text string) (written bool, err error) {
	key = b.options.Prefix + key
	put := &s3.PutObjectInput{Bucket: &b.options.Bucket, Key: &key, Body: strings.NewReader(text), ContentType: aws.String("application/json")}
	if put.IfMatch = &etag; etag == "" {
		put.IfMatch, put.IfNoneMatch = nil, aws.String("*")
	}
	_, err = client.PutObject(ctx, put, func(o *s3.Options) { o.Retryer = aws.NopRetryer{} })
	switch errorCode(err) {
	case "PreconditionFailed", "ConditionalRequestConflict", "NoSuchKey":
		return false, nil
	}
	return err == nil, b.explain("write "+key, err)
}

func errorCode(err error) string {
	var e smithy.APIError
	if errors.As(err, &e) {
		return e.ErrorCode()
	}
	return ""
}

// explain adds to an error where it happened and what to do.
func (b *backend) explain(action string, err error) error {
	if err == nil {
		return nil
	}
	remedy := ""
	var answer *awshttp.ResponseError
	switch code := errorCode(err); {
	case code == "NoSuchBucket":
		remedy = ": create the bucket, or correct its name"
	case code == "AccessDenied":
		remedy = ": allow this host s3:GetObject and s3:PutObject for the objects, and s3:ListBucket for the bucket"
	case code == "RequestTimeTooSkewed":
		remedy = ": correct the clock of this host"
	case code == "InvalidAccessKeyId", code == "SignatureDoesNotMatch", code == "ExpiredToken":
		remedy = ": correct the credentials of this host"
	case code == "AuthorizationHeaderMalformed", errors.As(err, &answer) && answer.HTTPStatusCode() == http.StatusMovedPermanently:
		remedy = ": set the region of the bucket"
	}
	return fmt.Errorf("%s: %s: %w%s", b, action, err, remedy)
}

// ReadDocument implements document.Backend.
func (b *backend) ReadDocument(ctx context.Context) (document.Document, error) {
	text, etag, err := b.read(ctx, "claims.json")
	return document.Document{Text: text, Version: etag}, err
}

// ReplaceDocument implements document.Backend.
func (b *backend) ReplaceDocument(ctx context.Context, read document.Document, text string) (bool, error) {
	return b.replace(ctx, "claims.json", read.Version, text)
}

// leaseRecord is the value of a node in alive.json.
type leaseRecord struct {
	Agent   string    `json:"agent"`
	TTL     string    `json:"ttl"`
	Renewed time.Time `json:"renewed"`
}

func (b *backend) readLeases(ctx context.Context) (records map[string]leaseRecord, etag string, err error) {
	text, etag, err := b.read(ctx, "alive.json")
	records = map[string]leaseRecord{}
	if err == nil && text != "" {
		if err = json.Unmarshal([]byte(text), &records); err != nil {
			err = fmt.Errorf("%salive.json is damaged: %w: delete it: the agents write it again", b, err)
		}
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
	return b.replace(ctx, "alive.json", etag, string(text)+"\n")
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
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pollInterval):
		}
	}
}
