package config

import (
	"net/url"
	"regexp"
	"strings"

	"github.com/tasuki-io/tasuki/internal/addresses/claims/azureblob"
	"github.com/tasuki-io/tasuki/internal/addresses/claims/ocibucket"
	"github.com/tasuki-io/tasuki/internal/addresses/provider/cloud"
)

var (
	storageAccountName = namePattern{regexp.MustCompile(`^[a-z0-9]{3,}$`), 24, "the name of a storage account: at least 3 lower case letters and digits"}
	containerName      = namePattern{regexp.MustCompile(`^[a-z0-9](-?[a-z0-9])+$`), 63, "the name of a container: lower case letters, digits and single hyphens"}
	ociStorageName     = namePattern{regexp.MustCompile(`^[A-Za-z0-9._-]+$`), 256, "only the name, with letters, digits, -, . and _"}
	ociRegionName      = namePattern{regexp.MustCompile(`^[a-z0-9-]+$`), 63, "the identifier of a region, such as eu-frankfurt-1"}
)

func validateAzureStore(d *document, o *azureblob.Options) {
	switch {
	case o.Endpoint == "":
		d.requireName("azure.account", o.Account, storageAccountName)
	case o.Account != "":
		d.report("azure", "has both account and endpoint: keep one")
	case !isStoreEndpoint(o.Endpoint):
		d.report("azure.endpoint", "is not the URL of a storage account: write one such as https://myclaims.blob.core.windows.net, without the container and without credentials")
	}
	d.requireName("azure.container", o.Container, containerName)
	d.checkOptionalName("azure.prefix", o.Prefix, objectPrefix)
}

func validateOCIStore(d *document, o *ocibucket.Options) {
	d.requireName("oci.bucket", o.Bucket, ociStorageName)
	d.checkOptionalName("oci.namespace", o.Namespace, ociStorageName)
	d.checkOptionalName("oci.prefix", o.Prefix, objectPrefix)
	switch {
	case o.Region != "" && o.Endpoint != "":
		d.report("oci", "has both region and endpoint: keep one")
	case o.Region != "":
		d.requireName("oci.region", o.Region, ociRegionName)
	case o.Endpoint != "" && !isStoreEndpoint(o.Endpoint):
		d.report("oci.endpoint", "is not the URL of Object Storage: write one such as https://objectstorage.eu-frankfurt-1.oraclecloud.com, without the bucket and without credentials")
	}
}

// isStoreEndpoint reports whether a URL names only a host, to which the token of this machine can be sent safely.
func isStoreEndpoint(endpoint string) bool {
	u, err := url.Parse(endpoint)
	return err == nil && cloud.CheckEndpoint(endpoint) == nil && strings.TrimSuffix(endpoint, "/") == u.Scheme+"://"+u.Host
}
