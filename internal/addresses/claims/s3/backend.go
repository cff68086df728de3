// Package s3 keeps the claims in a bucket of Amazon S3, or of a compatible service, for hosts that share nothing else. It needs
// conditional writes: If-Match and If-None-Match.
package s3

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"

	"github.com/tasuki-io/tasuki/internal/addresses/claims/bucket"
	"github.com/tasuki-io/tasuki/internal/addresses/claims/document"
	"github.com/tasuki-io/tasuki/internal/addresses/provider/aws/identity"
)

// Options say where the claims are.
type Options struct {
	// Bucket is the name of the bucket. Required.
	Bucket string `yaml:"bucket"`
	// Prefix is the start of the names of all objects. It ends with `/`. Default: `tasuki/`.
	Prefix string `yaml:"prefix"`
	// Region is the region of the bucket. Default: the region of the host; `us-east-1` with an `endpoint`.
	Region string `yaml:"region"`
	// Endpoint is the URL of a compatible service, such as `https://s3.example.com`. Default: Amazon S3.
	Endpoint string `yaml:"endpoint"`
}

type backend struct {
	options Options

	mu     sync.Mutex
	client *s3.Client // nil until the region is known
}

// Open returns the store in a bucket. It connects with the first call.
func Open(o Options, agent string) *document.Store {
	return bucket.Open(&backend{options: o}, o.Prefix, agent)
}

func (b *backend) String() string { return "s3://" + b.options.Bucket }

// UnusedETag implements bucket.Objects.
func (*backend) UnusedETag() string { return `"00000000000000000000000000000000"` }

func (b *backend) connect(ctx context.Context) (_ *s3.Client, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.client == nil {
		b.client, err = newClient(ctx, b.options)
	}
	return b.client, err
}

func newClient(ctx context.Context, o Options) (*s3.Client, error) {
	region := o.Region
	if region == "" && o.Endpoint != "" {
		region = "us-east-1" // most compatible services have only this one
	}
	c, err := identity.Load(ctx, region)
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

// ReadObject implements bucket.Objects.
func (b *backend) ReadObject(ctx context.Context, key string) (text, etag string, err error) {
	client, err := b.connect(ctx)
	if err != nil {
		return "", "", err
	}
	r, err := client.GetObject(ctx, &s3.GetObjectInput{Bucket: &b.options.Bucket, Key: &key})
	if errorCode(err) == "NoSuchKey" {
		return "", "", bucket.ErrNoObject
	}
	if err != nil {
		return "", "", b.explain(err)
	}
	defer r.Body.Close()
	content, err := io.ReadAll(r.Body)
	return string(content), aws.ToString(r.ETag), b.explain(err)
}

// WriteObject implements bucket.Objects.
func (b *backend) WriteObject(ctx context.Context, key, etag, text string) (written bool, err error) {
	client, err := b.connect(ctx)
	if err != nil {
		return false, err
	}
	put := &s3.PutObjectInput{Bucket: &b.options.Bucket, Key: &key, Body: strings.NewReader(text), ContentType: aws.String("application/json")}
	if put.IfMatch = &etag; etag == "" {
		put.IfMatch, put.IfNoneMatch = nil, aws.String("*")
	}
	_, err = client.PutObject(ctx, put, func(o *s3.Options) { o.Retryer = aws.NopRetryer{} })
	switch errorCode(err) {
	case "PreconditionFailed", "ConditionalRequestConflict", "NoSuchKey":
		return false, nil
	}
	return err == nil, b.explain(err)
}

func errorCode(err error) string {
	var e smithy.APIError
	if errors.As(err, &e) {
		return e.ErrorCode()
	}
	return ""
}

// explain adds to an error what to do.
func (b *backend) explain(err error) error {
	if err == nil {
		return nil
	}
	remedy := ""
	var answer *awshttp.ResponseError
	switch code := errorCode(err); {
	case code == "NoSuchBucket", code == "InvalidBucketName":
		remedy = ": create the bucket " + b.options.Bucket + ", or correct s3.bucket"
	case strings.HasPrefix(code, "KMS."), code == "AccessDenied" && strings.Contains(err.Error(), "kms:"):
		remedy = ": allow this host kms:GenerateDataKey and kms:Decrypt for the KMS key of the bucket, and check that the key is enabled"
	case code == "AccessDenied", code == "AllAccessDisabled": // a mistyped name is often the bucket of another account
		remedy = ": allow this host s3:GetObject and s3:PutObject for the objects, and s3:ListBucket for the bucket, or correct s3.bucket"
	case code == "InvalidObjectState":
		remedy = bucket.ArchivedRemedy
	case code == "RequestTimeTooSkewed":
		remedy = ": correct the clock of this host"
	case code == "InvalidAccessKeyId", code == "SignatureDoesNotMatch", code == "ExpiredToken":
		remedy = ": correct the credentials of this host"
	case code == "AuthorizationHeaderMalformed", errors.As(err, &answer) && answer.HTTPStatusCode() == http.StatusMovedPermanently:
		remedy = ": set the region of the bucket in s3.region, or correct s3.bucket"
	}
	return fmt.Errorf("%w%s", err, remedy)
}
