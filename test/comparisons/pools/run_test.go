// Package pools measures paced drains in large NodePools, and in those whose new nodes are slow, dead or taken.
package pools

import (
	"flag"
	"path/filepath"
	"testing"
	"time"

	"github.com/tasuki-io/tasuki/internal/test/lab"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

var (
	podStart = flag.Duration("pools.start", 8*time.Second, "how long a pod takes to become Ready")
	logs     = flag.String("pools.logs", "", "folder in which to keep the logs of the controller and of Karpenter")
)

// stagger lets Karpenter see all pods before it sees their NodePool.
const stagger = 6 * time.Second

// run is a lab with some of the pools.
type run struct {
	b *testing.B
	*kit.Cluster
}

// startRun starts a lab. Without tasuki it ignores the policies.
func startRun(b *testing.B, withTasuki bool, policies ...[]byte) *run {
	types, err := filepath.Abs("testdata/instance_types.json")
	kit.Must(b, err)
	o := kit.Options{Values: []string{kit.SharedByPools}, WithoutTasuki: !withTasuki, Lab: lab.Options{
		PodReadyDelay: 24 * time.Hour, // playKubelet comes first
		KarpenterEnv:  map[string]string{"INSTANCE_TYPES_FILE_PATH": types},
	}}
	if *logs != "" {
		o.KeepLogs = filepath.Join(*logs, map[bool]string{true: "tasuki", false: "karpenter"}[withTasuki])
	}
	r := &run{b, kit.New(b, o)}
	config, err := r.Lab.AdminConfig()
	kit.Must(b, err)
	playKubelet(b, config)
	r.SetBootTime(b, nodeClass, 30*time.Second)
	if withTasuki {
		kit.Must(b, r.Lab.Apply(b.Context(), policies...))
	}
	return r
}

// change makes the nodes of a pool drift.
func (r *run) change(p *pool) {
	p.changed = time.Now()
	r.Apply(r.b, p.nodePool())
}
