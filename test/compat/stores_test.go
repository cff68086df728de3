//go:build linux

package compat

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// store is an empty claims store, and how an agent finds it.
type store struct {
	spec          string // of the ClaimsStore
	args, env     []string
	save, restore func(fixture string)
}

// stores has the types of ClaimsStore. The directory belongs to one pair of hosts, and its last element is a unique name.
var stores = map[string]func(t *testing.T, dir string) store{
	"sqlite": sqliteStore, "etcd": etcdStore, "s3": s3Store, "azure": azureStore, "oci": ociStore, "kubernetes": kubernetesStore,
}

func sqliteStore(t *testing.T, dir string) store {
	file := filepath.Join(dir, "claims.db")
	return store{
		args:    []string{"--claims", file},
		save:    func(fixture string) { copyDatabase(t, file, filepath.Join(fixture, "claims.db")) },
		restore: func(fixture string) { copyDatabase(t, filepath.Join(fixture, "claims.db"), file) },
	}
}

func etcdStore(t *testing.T, dir string) store {
	type entry struct {
		Key, Value string
		HasLease   bool
	}
	c, prefix := sharedCluster(t), "/"+filepath.Base(dir)+"/"
	return store{
		spec: fmt.Sprintf("{type: etcd, etcd: {endpoints: [%q], prefix: %q}}", c.lab.EtcdURL(), prefix),
		save: func(fixture string) {
			all, err := c.etcd.Get(t.Context(), prefix, clientv3.WithPrefix())
			must(t, err)
			var entries []entry
			for _, kv := range all.Kvs {
				entries = append(entries, entry{strings.TrimPrefix(string(kv.Key), prefix), string(kv.Value), kv.Lease != 0})
			}
			writeJSON(t, entries, fixture, "keys.json")
		},
		restore: func(fixture string) {
			for _, e := range readJSON[[]entry](t, fixture, "keys.json") {
				id := clientv3.NoLease
				if e.HasLease {
					lease, err := c.etcd.Grant(t.Context(), 300) // leaseTTL
					must(t, err)
					id = lease.ID
				}
				_, err := c.etcd.Put(t.Context(), prefix+e.Key, e.Value, clientv3.WithLease(id))
				must(t, err)
			}
		},
	}
}

func kubernetesStore(t *testing.T, dir string) store {
	c, namespace := sharedCluster(t), filepath.Base(dir)
	must(t, c.lab.Apply(t.Context(), fmt.Appendf(nil, "apiVersion: v1\nkind: Namespace\nmetadata: {name: %s}\n", namespace)))
	return store{
		spec: "{type: kubernetes, kubernetes: {namespace: " + namespace + "}}",
		env:  []string{"KUBECONFIG=" + c.lab.Kubeconfig()},
		save: func(fixture string) {
			in := client.InNamespace(namespace)
			writeJSON(t, append(c.list(t, "ConfigMap", in), c.list(t, "Lease", in)...), fixture, "objects.json")
		},
		restore: func(fixture string) {
			for _, o := range readJSON[[]*object](t, fixture, "objects.json") {
				o.SetNamespace(namespace)
				c.put(t, o)
			}
		},
	}
}
