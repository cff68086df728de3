// Package identity finds the credentials and the region of this host for the AWS SDK.
//
// By default, the SDK sends everything through HTTP_PROXY. A proxy cannot reach the metadata service of this host, and on EC2 it would
// answer with its own identity.
package identity

import (
	"context"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/smithy-go/logging"

	"github.com/tasuki-io/tasuki/internal/addresses/outbound"
)

// Load returns the default configuration of the SDK. If neither the caller nor the environment names a region, it is that of the instance.
func Load(ctx context.Context, region string) (aws.Config, error) {
	service, err := NewMetadataClient(ctx)
	if err != nil {
		return aws.Config{}, err
	}
	c, err := config.LoadDefaultConfig(ctx, config.WithRegion(region), config.WithHTTPClient(newClient()), config.WithLogger(logging.Nop{}),
		config.WithEC2IMDSRegion(func(o *config.UseEC2IMDSRegion) { o.Client = service }),
		config.WithEC2RoleCredentialOptions(func(o *ec2rolecreds.Options) { o.Client = service }),
		config.WithEndpointCredentialOptions(func(o *endpointcreds.Options) { o.HTTPClient = newDirectClient() }), // EKS Pod Identity
	)
	if err != nil {
		return aws.Config{}, err
	}
	c.HTTPClient = withOwnTransport(c.HTTPClient.(*awshttp.BuildableClient))
	return c, nil
}

// withOwnTransport keeps the SDK's rules for redirects, and AWS_CA_BUNDLE, which the SDK adds only to a client of its own type.
func withOwnTransport(loaded *awshttp.BuildableClient) *http.Client {
	client := loaded.Freeze().(*http.Client)
	client.Transport = outbound.NewTransport(loaded.GetTransport())
	return client
}

// NewMetadataClient returns a client of the instance metadata service.
func NewMetadataClient(ctx context.Context) (*imds.Client, error) {
	c, err := config.LoadDefaultConfig(ctx, config.WithHTTPClient(newDirectClient()), config.WithLogger(logging.Nop{}))
	if err != nil {
		return nil, err
	}
	return imds.NewFromConfig(c), nil
}

func newDirectClient() *awshttp.BuildableClient {
	return newClient().WithTransportOptions(func(t *http.Transport) { t.Proxy = nil })
}

// answerTime limits requests for credentials. The SDK sends them without the deadline of the caller, and later callers wait for them.
const answerTime = 10 * time.Second

func newClient() *awshttp.BuildableClient {
	return awshttp.NewBuildableClient().WithDialerOptions(outbound.Configure).WithTransportOptions(func(t *http.Transport) {
		outbound.ConfigureTransport(t)
		t.ResponseHeaderTimeout = answerTime
	})
}
