package config

import "cmp"

// Endpoints returns the URLs at which an agent reaches the store, as far as they tell which way the requests take. It returns none if
// the configuration does not tell, as for Kubernetes.
func (s ClaimsStore) Endpoints() []string {
	switch {
	case s.Etcd != nil:
		return s.Etcd.Endpoints
	case s.S3 != nil && s.S3.Region != "":
		return []string{cmp.Or(s.S3.Endpoint, "https://s3."+s.S3.Region+".amazonaws.com")}
	case s.S3 != nil:
		return []string{cmp.Or(s.S3.Endpoint, "https://s3.amazonaws.com")}
	case s.Azure != nil:
		return []string{cmp.Or(s.Azure.Endpoint, "https://"+s.Azure.Account+".blob.core.windows.net")}
	case s.OCI != nil && s.OCI.Endpoint != "":
		return []string{s.OCI.Endpoint}
	}
	return nil
}
