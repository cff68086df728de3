package cases

import (
	"maps"
	"path/filepath"
	"testing"

	"github.com/tasuki-io/tasuki/internal/test/tier"
	"github.com/tasuki-io/tasuki/test/internal/kit"
)

func TestMain(m *testing.M) { kit.Main(m) }

// scenario is what a case does, and when it runs.
type scenario struct {
	play    func(*pool)
	tier    tier.Tier
	isAlone bool
}

func inCI(play func(*pool)) scenario { return scenario{play: play, tier: tier.CI} }

func long(play func(*pool)) scenario { return scenario{play: play, tier: tier.Long} }

// alone is for a case whose answer depends on the whole cluster. Karpenter has one batch of pods for all pools, and consolidates one node at a time.
func (s scenario) alone() scenario {
	s.isAlone = true
	return s
}

// scenarios are cases by their names.
type scenarios map[string]scenario

// poolMaker returns the pool for the case with this name.
type poolMaker func(*cluster, testing.TB, string) *pool

// share returns clusters for ten cases each. Each command of a case reads all pools, so twice the cases take four times the work.
func share(changes ...func(*kit.Options)) *kit.Shared[*cluster] {
	return &kit.Shared[*cluster]{Clusters: 2, AtOnce: 10, InAll: 10, Start: func() (*cluster, error) {
		types, err := filepath.Abs(instanceTypes)
		if err != nil {
			return nil, err
		}
		c := &cluster{types: types}
		c.Cluster, err = kit.Start(c.options(changes))
		return c, err
	}}
}

func (all scenarios) playIn(t *testing.T, clusters *kit.Shared[*cluster], makePool poolMaker) {
	for name, s := range all {
		t.Run(name, func(t *testing.T) {
			if s.isAlone {
				t.Fatal("this case needs a cluster alone, but its table shares one: move it to readmeCases")
			}
			tier.Declare(t, s.tier)
			c := clusters.Use(t)
			defer c.LogIfFailed(t)
			c.addLookalike(t)
			s.play(makePool(c, t, name))
		})
	}
}

// playAlone gives each case a new cluster.
func (all scenarios) playAlone(t *testing.T, makePool poolMaker, changes ...func(*kit.Options)) {
	for name, s := range all {
		t.Run(name, func(t *testing.T) {
			tier.Declare(t, s.tier)
			t.Parallel()
			s.play(makePool(startCluster(t, true, changes...), t, name))
		})
	}
}

func (all scenarios) split() (shared, alone scenarios) {
	shared, alone = maps.Clone(all), maps.Clone(all)
	maps.DeleteFunc(shared, func(_ string, s scenario) bool { return s.isAlone })
	maps.DeleteFunc(alone, func(_ string, s scenario) bool { return !s.isAlone })
	return shared, alone
}

// The file of a case has the NodePool and the policy as they were reported.
func TestCases(t *testing.T) {
	tier.Declare(t, tier.CI)
	t.Parallel()
	clusters := share()
	withFiles, _ := cases.split()
	withFiles.playIn(t, clusters, (*cluster).load)
	ofReadme, _ := readmeCases.split()
	ofReadme.playIn(t, clusters, (*cluster).newPool)
}

func TestCasesAlone(t *testing.T) {
	tier.Declare(t, tier.CI)
	t.Parallel()
	_, withFiles := cases.split()
	withFiles.playAlone(t, (*cluster).load)
	_, ofReadme := readmeCases.split()
	ofReadme.playAlone(t, (*cluster).newPool)
}
