package cases

import (
	"flag"
	"maps"
	"slices"
	"testing"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/tasuki-io/tasuki/test/internal/kit"
)

var onlyQuick = flag.Bool("cases.quick", false, `run only the scenarios of "make check"`)

// alone are the cases whose answer depends on the whole cluster. Karpenter has one batch of pods for all pools, and consolidates one node at a time.
// They begin in this order, so the long ones come first.
var alone = []string{
	"consolidation-takes-the-room", "group-of-shared-nodes", "zone-skew-after-scale-in", "spread-over-capacity-types", "size-is-inherited", "shortage-drops-the-selector",
	"spot-becomes-on-demand", "dra-device", "storage-agent-budget", "new-daemonset-on-full-nodes", "one-way-anti-affinity-size", "shared-host-port",
	"smaller-instance-types", "family-changed", "min-values", "spread-of-one-replica", "several-architectures", "aks-priority-label",
}

// quick are the cases that "make check" runs beside those of the README.
var quick = sets.New(
	"consolidation-takes-the-room", "shortage-drops-the-selector", "smaller-instance-types",
	"paced-node-stays-in-load-balancer", "forbidden-eviction-stalls-the-pace", "spread-waits-for-the-old-node", "autoscaled-operator-freezes",
	"operator-closes-its-budget", "plan-foretells-a-freeze", "pace-is-switched-off", "replaced-node-recorded-as-taken-back", "pool-is-deleted",
)

func TestMain(m *testing.M) {
	flag.Parse()
	if err := flag.Set("test.parallel", "100"); err != nil { // the cases mostly wait
		panic(err)
	}
	m.Run()
}

func isChosen(name string) bool { return !*onlyQuick || quick.Has(name) }

// The file of a case has the NodePool and the policy as they were reported.
func TestCases(t *testing.T) {
	kit.SkipIfShort(t)
	t.Parallel()
	c := startCluster(t, false)
	for name, play := range cases {
		if isChosen(name) && !slices.Contains(alone, name) {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				play(c.load(t, name))
			})
		}
	}
	for name, play := range readmeCases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			play(c.newPool(t, name))
		})
	}
}

func TestCasesAlone(t *testing.T) {
	kit.SkipIfShort(t)
	t.Parallel()
	playAlone(t, slices.DeleteFunc(slices.Clone(alone), func(name string) bool { return !isChosen(name) }), cases)
}

// playAlone gives each case a new cluster, and runs a few at a time.
func playAlone(t *testing.T, names []string, plays map[string]func(*pool)) {
	var running errgroup.Group
	running.SetLimit(5)
	for _, name := range names {
		running.Go(func() error {
			t.Run(name, func(t *testing.T) { plays[name](startCluster(t, true).load(t, name)) })
			return nil
		})
	}
	kit.Must(t, running.Wait())
}

func TestListsNameCases(t *testing.T) {
	if unknown := quick.Union(sets.New(alone...)).Delete(slices.Collect(maps.Keys(cases))...); len(unknown) > 0 {
		t.Errorf("there are no cases %v", sets.List(unknown))
	}
}
