// Package azureblob keeps the claims in a container of Azure Blob Storage, with the identity of the machine. It needs only Get Blob
// and Put Blob, so it saves the memory of the storage SDK.
package azureblob

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/tasuki-io/tasuki/internal/addresses/claims/bucket"
	"github.com/tasuki-io/tasuki/internal/addresses/claims/document"
	"github.com/tasuki-io/tasuki/internal/addresses/provider/azure"
)

// Options say where the claims are.
type Options struct {
	// Account is the name of the storage account. Default: required without `endpoint`.
	Account string `yaml:"account"`
	// Container is the name of the container. Required.
	Container string `yaml:"container"`
	// Prefix is the start of the names of all objects. It ends with `/`. Default: `tasuki/`.
	Prefix string `yaml:"prefix"`
	// Endpoint is the URL of the account, in place of `account`, such as `https://myclaims.blob.core.usgovcloudapi.net`. Default: the
	// public cloud.
	Endpoint string `yaml:"endpoint"`
}

const apiVersion = "2021-08-06"

type container struct {
	options  Options
	identity *bucket.Identity
}

// Open returns the store in a container. It connects with the first call.
func Open(o Options, agent string) *document.Store {
	return bucket.Open(container{o, &bucket.Identity{Fetch: fetchCredential}}, o.Prefix, agent)
}

func fetchCredential(ctx context.Context) (bucket.Credential, error) {
	token, err := azure.StorageToken(ctx)
	return bucket.Credential{Token: token.Token, Expires: token.ExpiresOn, Authorize: func(r *http.Request) error {
		r.Header.Set("Authorization", "Bearer "+token.Token)
		r.Header.Set("x-ms-version", apiVersion)
		if r.Method == http.MethodPut {
			r.Header.Set("x-ms-blob-type", "BlockBlob")
		}
		return nil
	}}, err
}

// String returns the URL of the container.
func (c container) String() string {
	return cmp.Or(strings.TrimSuffix(c.options.Endpoint, "/"), "https://"+c.options.Account+".blob.core.windows.net") + "/" + c.options.Container
}

// UnusedETag implements bucket.Objects.
func (container) UnusedETag() string { return `"0x8C0000000000000"` }

// ReadObject implements bucket.Objects.
func (c container) ReadObject(ctx context.Context, key string) (text, etag string, err error) {
	a, err := bucket.Get(ctx, c.identity, c.String()+"/"+key)
	switch {
	case a.Status == http.StatusOK:
		return a.Body, a.Header.Get("ETag"), nil
	case errorCode(a) == "BlobNotFound":
		return "", "", bucket.ErrNoObject
	}
	return "", "", c.explain(a, err)
}

// WriteObject implements bucket.Objects.
func (c container) WriteObject(ctx context.Context, key, etag, text string) (written bool, err error) {
	a, err := bucket.Put(ctx, c.identity, c.String()+"/"+key, etag, text)
	switch code := errorCode(a); {
	case a.Status == http.StatusCreated:
		return true, nil
	case code == "ConditionNotMet", code == "BlobAlreadyExists", code == "BlobNotFound": // not every 409 and 412 is a lost race
		return false, nil
	}
	return false, c.explain(a, err)
}

func errorCode(a bucket.Answer) string { return a.Header.Get("x-ms-error-code") }

// explain returns why a request failed, and what to do.
func (c container) explain(a bucket.Answer, err error) error {
	account := "azure.account"
	if c.options.Endpoint != "" {
		account = "azure.endpoint"
	}
	if errors.As(err, new(*bucket.NoAnswerError)) {
		return fmt.Errorf("%w: check %s, and that this host can reach Azure Storage", err, account)
	} else if err != nil {
		return err
	}
	remedy := ""
	switch code := errorCode(a); {
	case code == "ContainerNotFound", code == "ContainerBeingDeleted", code == "InvalidResourceName":
		remedy = ": create the container " + c.options.Container + ", or correct azure.container"
	case code == "AuthorizationPermissionMismatch":
		remedy = ": give this host the role Storage Blob Data Contributor for the container, or correct azure.container"
	case code == "AuthorizationFailure":
		remedy = ": allow the subnet of this host in the network rules of the storage account, or correct " + account
	case code == "InvalidAuthenticationInfo", code == "AuthenticationFailed":
		remedy = ": check that " + account + " names an account in the tenant of this host, and check the clock of this host"
	case code == "LeaseIdMissing":
		remedy = ": break the lease that another program has on the blob"
	case code == "BlobArchived", code == "BlobBeingRehydrated":
		remedy = bucket.ArchivedRemedy
	case strings.HasPrefix(code, "BlobImmutable"):
		remedy = ": use a container without an immutability policy or a legal hold"
	case a.Status < http.StatusInternalServerError:
		remedy = ": check " + account
	}
	var body struct{ Message string }
	_ = xml.Unmarshal([]byte(a.Body), &body)         // the answer of a proxy has no message
	message, _, _ := strings.Cut(body.Message, "\n") // the other lines differ for each request
	return fmt.Errorf("%d %s (%s)%s", a.Status, errorCode(a), cmp.Or(message, http.StatusText(a.Status)), remedy)
}
