package twins

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/tasuki-io/tasuki/test/internal/kit"
)

// compare runs each cluster with both methods, some labs at a time, and prints the differences as they become known.
func compare(t testing.TB, catalog []instanceType, clusters []cluster) []pair {
	convert := func(all []kit.Pair[cluster, result]) (pairs []pair) {
		for _, p := range all {
			pairs = append(pairs, pair{p.Cluster, p.Tasuki, p.Drift})
		}
		return pairs
	}
	return convert(kit.Twins[cluster, result]{
		Together: *together, Labs: *labs,
		Play: func(some []cluster, twin kit.Twin) []result {
			if twin.ByTasuki {
				return replace(t, catalog, some, byTasuki)
			}
			return replaceByDrift(t, catalog, some)
		},
		Report: func(some []kit.Pair[cluster, result]) { printDifferences(convert(some)) },
	}.Compare(clusters))
}

// replaceByDrift returns the results of an earlier run if the cache has them. They do not depend on tasuki.
func replaceByDrift(t testing.TB, catalog []instanceType, clusters []cluster) (results []result) {
	if *cache == "" {
		return replace(t, catalog, clusters, byDrift)
	}
	path := filepath.Join(*cache, fmt.Sprintf("%.8x.json", sha256.Sum256(fmt.Append(nil, catalog, clusters))))
	if text, err := os.ReadFile(path); err == nil {
		kit.Must(t, json.Unmarshal(text, &results))
		return results
	}
	results = replace(t, catalog, clusters, byDrift)
	text, err := json.Marshal(results)
	kit.Must(t, errors.Join(err, os.MkdirAll(*cache, 0o755), os.WriteFile(path, text, 0o644)))
	return results
}
