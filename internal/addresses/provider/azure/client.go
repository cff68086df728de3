package azure

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/arm"
	armpolicy "github.com/Azure/azure-sdk-for-go/sdk/azcore/arm/policy"
	armruntime "github.com/Azure/azure-sdk-for-go/sdk/azcore/arm/runtime"
	sdk "github.com/Azure/azure-sdk-for-go/sdk/azcore/cloud"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/google/uuid"

	"github.com/tasuki-io/tasuki/internal/addresses/provider"
	"github.com/tasuki-io/tasuki/internal/addresses/provider/cloud"
)

// apiVersion is the version of Microsoft.Network. ARM does not show what a version does not know, and a write could
// erase it: so it is a recent one.
const apiVersion = "2025-05-01"

// client sends requests to ARM with the identity of the host.
type client struct {
	pipeline runtime.Pipeline
	endpoint string
	scope    string
	tokens   *tokens
}

// once turns the retries of the SDK off.
var once = policy.RetryOptions{MaxRetries: -1}

// newClient returns a client for an endpoint of ARM, "" for that of the public cloud. It makes no request.
func newClient(endpoint string) (*client, error) {
	if err := cloud.CheckEndpoint(endpoint); err != nil {
		return nil, err
	}
	where, own := findCloud(strings.TrimRight(endpoint, "/"))
	credential, err := newCredential(where, own)
	if err != nil {
		return nil, err
	}
	service := where.Services[sdk.ResourceManager]
	c := &client{endpoint: service.Endpoint, scope: service.Audience + "/.default", tokens: &tokens{TokenCredential: credential}}
	c.pipeline, err = armruntime.NewPipeline("tasuki", "v1", c.tokens, runtime.PipelineOptions{}, &armpolicy.ClientOptions{
		DisableRPRegistration: true, // it would change the subscription
		ClientOptions: azcore.ClientOptions{
			Cloud: where, Transport: cloud.Client{}, Retry: once, PerCallPolicies: []policy.Policy{correlation{}},
			InsecureAllowCredentialWithHTTP: strings.HasPrefix(service.Endpoint, "http:"), // only to loopback: see cloud.CheckEndpoint
		},
	})
	return c, err
}

// findCloud returns the cloud that an endpoint belongs to, and whether its authority is one of Microsoft's. An endpoint in
// none of Microsoft's clouds is its own audience, and AZURE_AUTHORITY_HOST names its authority.
func findCloud(endpoint string) (where sdk.Configuration, own bool) {
	service := sdk.ServiceConfiguration{Endpoint: endpoint, Audience: endpoint}
	authority := os.Getenv("AZURE_AUTHORITY_HOST")
	known := []sdk.Configuration{sdk.AzurePublic, sdk.AzureGovernment, sdk.AzureChina}
	for _, c := range known {
		theirs := c.Services[sdk.ResourceManager]
		if at := hostOf(endpoint); endpoint == "" || at == hostOf(theirs.Endpoint) || strings.HasSuffix(at, "."+hostOf(theirs.Endpoint)) {
			service = sdk.ServiceConfiguration{Endpoint: cmp.Or(endpoint, theirs.Endpoint), Audience: theirs.Audience}
			authority = cmp.Or(authority, c.ActiveDirectoryAuthorityHost)
			break
		}
	}
	authority = cmp.Or(authority, sdk.AzurePublic.ActiveDirectoryAuthorityHost)
	for _, c := range known {
		own = own || hostOf(authority) == hostOf(c.ActiveDirectoryAuthorityHost)
	}
	return sdk.Configuration{ActiveDirectoryAuthorityHost: authority, Services: map[sdk.ServiceName]sdk.ServiceConfiguration{sdk.ResourceManager: service}}, own
}

func hostOf(endpoint string) string {
	u, err := url.Parse(endpoint)
	if err != nil {
		return ""
	}
	return strings.ToLower(u.Hostname())
}

// newCredential returns the identity of the host: a workload identity if there is a file for one, else the managed identity of
// the instance. AZURE_CLIENT_ID says which one.
func newCredential(where sdk.Configuration, own bool) (azcore.TokenCredential, error) {
	options := azcore.ClientOptions{Cloud: where, Transport: cloud.Client{}, Retry: once}
	if os.Getenv("AZURE_FEDERATED_TOKEN_FILE") != "" {
		return azidentity.NewWorkloadIdentityCredential(&azidentity.WorkloadIdentityCredentialOptions{
			ClientOptions:            options,
			DisableInstanceDiscovery: !own, // Microsoft's authority knows no other
		})
	}
	at := cmp.Or(os.Getenv("AZURE_POD_IDENTITY_AUTHORITY_HOST"), "http://"+metadataAddress)
	if at != "http://"+metadataAddress {
		if err := cloud.CheckEndpoint(at); err != nil {
			return nil, fmt.Errorf("AZURE_POD_IDENTITY_AUTHORITY_HOST: %w", err)
		}
	}
	u, err := url.Parse(at)
	if err != nil {
		return nil, err
	}
	options.Transport = metadata{u}
	managed := azidentity.ManagedIdentityCredentialOptions{ClientOptions: options}
	if id := os.Getenv("AZURE_CLIENT_ID"); id != "" {
		managed.ID = azidentity.ClientID(id)
	}
	return azidentity.NewManagedIdentityCredential(&managed)
}

const metadataAddress = "169.254.169.254"

// metadata sends requests to the metadata service of the Azure instance, or to the endpoint that the profile names.
type metadata struct{ at *url.URL }

func (m metadata) Do(r *http.Request) (*http.Response, error) {
	if r.URL.Host == metadataAddress {
		r = r.Clone(r.Context())
		r.URL.Scheme, r.URL.Host, r.Host = m.at.Scheme, m.at.Host, m.at.Host
	}
	return cloud.Client{}.Do(r)
}

// checkIdentity returns an error if the host has no identity. The SDK keeps the token until it is about to expire.
func (c *client) checkIdentity(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, cloud.IdentityTime)
	defer cancel()
	_, err := c.tokens.GetToken(ctx, policy.TokenRequestOptions{Scopes: []string{c.scope}})
	return err
}

// noIdentity returns the result of a host without an identity. If the metadata service was only slow or ill, that ends by
// itself.
func noIdentity(err error) provider.Result {
	outcome := provider.OutcomePermanent
	var failed *azidentity.AuthenticationFailedError
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) ||
		errors.As(err, &failed) && (failed.RawResponse == nil || failed.RawResponse.StatusCode >= 500 || failed.RawResponse.StatusCode == http.StatusTooManyRequests) {
		outcome = provider.OutcomeRetry
	}
	return provider.Resultf(outcome, "", "this host has no Azure identity: give the instance a managed identity, or the agent a workload identity: %v", err)
}

// tokens remembers the last two tokens of a credential, which must not appear in messages.
type tokens struct {
	azcore.TokenCredential
	mu   sync.Mutex
	last [2]string
}

// GetToken returns a token of the credential.
func (t *tokens) GetToken(ctx context.Context, o policy.TokenRequestOptions) (azcore.AccessToken, error) {
	token, err := t.TokenCredential.GetToken(ctx, o)
	t.mu.Lock()
	defer t.mu.Unlock()
	if token.Token != "" && token.Token != t.last[0] {
		t.last = [2]string{token.Token, t.last[0]}
	}
	return token, err
}

func (t *tokens) recentTokens() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.last[:]
}

// correlation gives all requests of a change one correlation ID, which the activity log shows.
type correlation struct{}

func (correlation) Do(r *policy.Request) (*http.Response, error) {
	if w := cloud.WireOf(r.Raw().Context()); w != nil && w.ChangeID != "" {
		r.Raw().Header.Set("x-ms-correlation-request-id", uuid.NewSHA1(uuid.NameSpaceURL, []byte(w.ChangeID)).String())
	}
	return r.Next()
}

// getResource returns a resource.
func (c *client) getResource(ctx context.Context, id *arm.ResourceID, query url.Values) ([]byte, error) {
	r, err := c.newRequest(ctx, http.MethodGet, id, query)
	if err != nil {
		return nil, err
	}
	answer, err := c.pipeline.Do(r)
	if err != nil {
		return nil, err
	}
	if !runtime.HasStatusCode(answer, http.StatusOK) {
		return nil, runtime.NewResponseError(answer)
	}
	return runtime.Payload(answer)
}

// putResource replaces a resource if it still has the ETag. ARM goes on with it after it has answered: the operation is where it
// says how that ended.
func (c *client) putResource(ctx context.Context, id *arm.ResourceID, etag string, document []byte) (operation string, err error) {
	r, err := c.newRequest(ctx, http.MethodPut, id, nil)
	if err != nil {
		return "", err
	}
	r.Raw().Header.Set("If-Match", etag)
	if err := r.SetBody(streaming.NopCloser(bytes.NewReader(document)), "application/json"); err != nil {
		return "", err
	}
	answer, err := c.pipeline.Do(r)
	if err != nil {
		return "", err
	}
	if !runtime.HasStatusCode(answer, http.StatusOK, http.StatusCreated, http.StatusAccepted) {
		return "", runtime.NewResponseError(answer)
	}
	return answer.Header.Get("Azure-AsyncOperation"), nil
}

// operationError returns why an operation failed, nil if ARM does not say so.
func (c *client) operationError(ctx context.Context, operation string) error {
	if operation == "" {
		return nil
	}
	r, err := runtime.NewRequest(ctx, http.MethodGet, operation)
	if err != nil {
		return nil
	}
	answer, err := c.pipeline.Do(r)
	if err != nil || !runtime.HasStatusCode(answer, http.StatusOK) {
		return nil
	}
	failure := runtime.NewResponseError(answer)
	if errorCode(failure) == "" {
		return nil
	}
	return failure
}

func (c *client) newRequest(ctx context.Context, method string, id *arm.ResourceID, query url.Values) (*policy.Request, error) {
	r, err := runtime.NewRequest(ctx, method, c.endpoint)
	if err != nil {
		return nil, err
	}
	q := url.Values{"api-version": {apiVersion}}
	maps.Copy(q, query)
	r.Raw().URL.Path += id.String()
	r.Raw().URL.RawQuery = q.Encode()
	r.Raw().Header.Set("Accept", "application/json")
	return r, nil
}
