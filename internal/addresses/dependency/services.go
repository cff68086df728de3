package dependency

import (
	"cmp"
	"net/http"
	"os"

	"github.com/tasuki-io/tasuki/internal/addresses/claims/etcd"
	"github.com/tasuki-io/tasuki/internal/addresses/claims/kubernetes"
	"github.com/tasuki-io/tasuki/internal/addresses/config"
	"github.com/tasuki-io/tasuki/internal/addresses/provider"
)

// Store returns where an agent reaches its claims store. The region is that of the host. A local file has no endpoints.
func Store(store config.ClaimsStore, region string) (Service, error) {
	s := Service{Name: "the claims store", Endpoints: store.Endpoints(), Proxy: http.ProxyFromEnvironment}
	switch {
	case store.Etcd != nil:
		s.Proxy = etcd.Proxy
	case store.S3 != nil:
		s.Endpoints = []string{cmp.Or(store.S3.Endpoint, awsEndpointVariable("S3"), bucketEndpoint(store.S3.Bucket, cmp.Or(store.S3.Region, region)))}
	case store.OCI != nil:
		s.Endpoints = []string{cmp.Or(store.OCI.Endpoint, "https://objectstorage."+cmp.Or(store.OCI.Region, region)+".oraclecloud.com")}
	case store.Kubernetes != nil:
		cluster, err := kubernetes.Cluster().ClientConfig()
		if err != nil {
			return Service{}, err
		}
		s.Endpoints = []string{cluster.Host}
		if cluster.Proxy != nil {
			s.Proxy = cluster.Proxy
		}
	}
	return s, nil
}

// Cloud returns where an agent reaches the API of a profile. A LAN has no endpoints.
func Cloud(p provider.Profile) Service {
	s := Service{Name: "the API of " + p.Provider, Proxy: http.ProxyFromEnvironment}
	switch p.Provider {
	case "aws":
		s.Endpoints = []string{cmp.Or(p.Endpoint, awsEndpointVariable("EC2"), "https://ec2."+p.Region+".amazonaws.com")}
	case "azure":
		s.Endpoints = []string{cmp.Or(p.Endpoint, "https://management.azure.com")}
	case "oci":
		s.Endpoints = []string{cmp.Or(p.Endpoint, "https://iaas."+p.Region+".oraclecloud.com")}
	}
	return s
}

func awsEndpointVariable(service string) string {
	return cmp.Or(os.Getenv("AWS_ENDPOINT_URL_"+service), os.Getenv("AWS_ENDPOINT_URL"))
}

func bucketEndpoint(bucket, region string) string {
	return "https://" + bucket + ".s3." + cmp.Or(region, "us-east-1") + ".amazonaws.com"
}
