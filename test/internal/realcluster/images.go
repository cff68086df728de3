package realcluster

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/internal/test/lab/machine"
)

// WorkloadRepositories are those from which the pods of the NodePools pull.
var WorkloadRepositories = []string{"nginx", "etcd", "valkey", "postgresql", "cloudnative-pg", "busybox"}

func (c *Cluster) pushImages(ctx context.Context) error {
	for _, image := range []lab.Image{
		lab.Nginx("nginx"),
		postgresImage(),
		{Repository: "coredns", Executables: serverPrograms("coredns"), Entrypoint: []string{"coredns"}},
		{Repository: "etcd", Executables: map[string]string{"/bin/etcd": c.Lab.Program(lab.Etcd)}, Entrypoint: []string{"etcd"}},
		{Repository: "busybox", Programs: strings.Fields("sh seq sleep wget tar")},
		{
			Repository:  "valkey",
			Executables: serverPrograms("redis-server redis-cli"),
			// The operator's probes and hooks are shell scripts.
			Programs: strings.Fields("sh cp cut grep hostname sleep tr xargs"),
		},
		{
			Repository:  "redis-operator",
			Executables: map[string]string{"/bin/redis-operator": builtProgram("redisoperator")},
			Entrypoint:  []string{"redis-operator"},
		},
		{
			Repository:  "cloudnative-pg",
			Executables: map[string]string{"/manager": builtProgram("manager"), "/operator/manager_amd64": builtProgram("manager")},
			Entrypoint:  []string{"/manager"},
		},
	} {
		if err := c.Lab.PushImage(ctx, image); err != nil {
			return err
		}
	}
	return nil
}

// postgresImage has the user and the tag that CloudNativePG expects.
func postgresImage() lab.Image {
	image := lab.Image{
		Repository:  "postgresql",
		Tag:         "18",
		Programs:    []string{"sh"},
		Executables: serverPrograms("postgres initdb pg_ctl pg_controldata pg_basebackup pg_rewind pg_isready psql"),
		Texts:       map[string]string{"/etc/passwd": "postgres:x:26:26::/tmp:/bin/sh\n"},
	}
	for _, pattern := range strings.Fields(`lib/plpgsql.so lib/dict_snowball.so lib/libpqwalreceiver.so share/*.sql share/*.txt share/*.sample
		share/postgres.bki share/extension/plpgsql* share/timezonesets share/tsearch_data share/zoneinfo/UTC share/zoneinfo/GMT share/zoneinfo/Etc`) {
		// The patterns are valid.
		files, _ := filepath.Glob(machine.Downloaded("servers/" + pattern))
		image.Copies = append(image.Copies, files...)
	}
	return image
}

// serverPrograms puts programs that get-programs has downloaded into /bin.
func serverPrograms(names string) map[string]string {
	executables := map[string]string{}
	for name := range strings.FieldsSeq(names) {
		executables["/bin/"+name] = machine.Downloaded("servers/bin/" + name)
	}
	return executables
}
