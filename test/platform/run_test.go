package platform

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"github.com/tasuki-io/tasuki/internal/nodes/history"
	"github.com/tasuki-io/tasuki/internal/nodes/record"
	"github.com/tasuki-io/tasuki/internal/nodes/report"
	"github.com/tasuki-io/tasuki/test/internal/kit"
	"github.com/tasuki-io/tasuki/test/lab"
)

const (
	bootTime = 30 * time.Second
	patience = 45 * time.Minute
)

// result is what happened to one cluster.
type result struct {
	took            time.Duration            // until its old nodes were gone and all pods were ready; 0 if that did not happen
	gaps            map[string]time.Duration // by workload, because a node was replaced
	byConsolidation time.Duration            // the sum of the other gaps
	named           sets.Set[string]         // by tasuki plan
	recorded        map[string]time.Duration // the gaps in tasuki history
	failures        int                      // attempts that were no success
}

// run is a lab with some clusters, whose nodes either tasuki or drift replaces.
type run struct {
	testing.TB
	*kit.Cluster
	record  kit.Record
	results map[string]*result
}

func replace(t testing.TB, clusters []cluster, byTasuki bool) (results []*result) {
	c, err := kit.Start(kit.Options{
		Lab: lab.Options{PodReadyDelay: 5 * time.Second}, Values: []string{kit.SharedByPools}, WithoutTasuki: !byTasuki, WithoutController: true,
	})
	kit.Must(t, err)
	defer func() { kit.Must(t, c.Close()) }()
	r := &run{TB: t, Cluster: c, results: map[string]*result{}}
	c.SetBootTime(t, nodeClass, bootTime)
	for _, one := range clusters {
		c.Apply(t, append(one.objects(), one.nodePool("v1"))...)
	}
	r.await(func() bool { return r.record.IsAtRest() && !slices.ContainsFunc(clusters, r.lacksPods) })
	measured := time.Now()
	for _, one := range clusters {
		c.Apply(t, one.jobs()...)
		r.results[one.name] = &result{gaps: map[string]time.Duration{}, named: sets.New[string](), recorded: map[string]time.Duration{}}
	}
	if byTasuki {
		r.followReadme(clusters)
	}
	old, began := maps.Clone(r.record.Claims), time.Now()
	if byTasuki { // it finds all nodes due together, as when a window opens
		_, err := c.StartController(t.Context(), "")
		kit.Must(t, err)
	} else {
		for _, one := range clusters {
			c.Apply(t, one.nodePool("v2"))
		}
	}
	r.await(func() bool {
		maps.DeleteFunc(old, func(name string, _ *karpv1.NodeClaim) bool { return r.record.Claims[name] == nil })
		left := slices.DeleteFunc(slices.Clone(clusters), func(one cluster) bool {
			hasOldNode := slices.ContainsFunc(slices.Collect(maps.Values(old)), func(c *karpv1.NodeClaim) bool { return c.Labels[karpv1.NodePoolLabelKey] == one.name })
			if own := r.results[one.name]; own.took == 0 && !hasOldNode && !r.lacksPods(one) {
				own.took = time.Since(began)
			}
			return r.results[one.name].took > 0 && !r.lacksPods(one)
		})
		return len(left) == 0 && r.record.IsAtRest()
	})
	if byTasuki {
		r.readHistory()
	}
	r.addGaps(clusters, measured)
	for _, one := range clusters {
		results = append(results, r.results[one.name])
	}
	return results
}

// followReadme applies a policy with a window that is open, and then asks for all nodes.
func (r *run) followReadme(clusters []cluster) {
	u := r.User(r)
	u.Init("", kit.NeedsPerson) // a job holds up its node for now
	var plans []report.Plan
	kit.Must(r, json.Unmarshal([]byte(u.Run(u.Readme("bin/tasuki plan")+" -o json", kit.NeedsPerson)), &plans))
	for _, p := range plans {
		for _, gap := range p.Gaps {
			r.results[p.NodePool].named.Insert(gap.Workload[strings.LastIndex(gap.Workload, "/")+1:])
		}
	}
	u.ApplyPolicy()
	for _, one := range clusters {
		u.Run("bin/tasuki rotate nodepool " + one.name)
	}
}

func (r *run) readHistory() {
	var entries []history.Entry
	kit.Must(r, json.Unmarshal([]byte(r.User(r).Run("bin/tasuki history -o json")), &entries))
	for _, e := range entries {
		if e.Outcome != history.Success {
			r.results[e.NodePool].failures++
			fmt.Printf("%s: %s: %s\n", e.NodeClaim, e.Outcome, e.Detail)
		}
		for _, gap := range e.Gaps {
			length, _ := time.ParseDuration(gap.Duration) // 0 fails the comparison
			r.results[e.NodePool].recorded[gap.Name] += length
		}
	}
}

func (r *run) await(holds func() bool) {
	if !r.Await(&r.record, patience, holds) {
		r.Errorf("the lab is not at rest after %s", patience)
	}
}

func (r *run) lacksPods(c cluster) bool {
	return slices.ContainsFunc(c.workloads, func(w workload) bool { return r.record.App(c.name, w.name).Ready() < w.replicas })
}

// addGaps counts a gap for tasuki or drift if they had begun to replace the node of the last pod, and otherwise for consolidation.
func (r *run) addGaps(clusters []cluster, from time.Time) {
	replaced := map[string]time.Time{} // by node
	for v, c := range lab.VersionsOf(r.History, isBeingReplaced) {
		replaced[c.Status.NodeName] = cmp.Or(replaced[c.Status.NodeName], v.Seen)
	}
	for _, c := range clusters {
		for _, w := range c.workloads {
			for _, gap := range r.record.App(c.name, w.name).Gaps(from) {
				if since, ok := replaced[gap.Node]; ok && !since.After(gap.From) {
					r.results[c.name].gaps[w.name] += gap.Length
				} else {
					r.results[c.name].byConsolidation += gap.Length
				}
			}
		}
	}
}

func isBeingReplaced(c *karpv1.NodeClaim) bool {
	why := c.DeepCopy().StatusConditions().Get(karpv1.ConditionTypeDisruptionReason)
	return c.Annotations[record.AnnotationState] != "" || why != nil && why.Reason == string(karpv1.DisruptionReasonDrifted)
}
