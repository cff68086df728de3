package twins

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
)

// compare runs each cluster with both methods, some labs at a time, and prints the differences as they become known.
func compare(t testing.TB, catalog []instanceType, clusters []cluster) []pair {
	pairs, free := make([]pair, len(clusters)), make(chan struct{}, *labs)
	for i := range clusters {
		pairs[i].cluster = clusters[i]
	}
	var all sync.WaitGroup
	for batch := range slices.Chunk(pairs, *together) {
		var some []cluster
		for _, p := range batch {
			some = append(some, p.cluster)
		}
		var both sync.WaitGroup
		var ofTasuki, ofDrift []result
		for _, play := range []func(){
			func() { ofTasuki = replace(t, catalog, some, byTasuki) },
			func() { ofDrift = replaceByDrift(t, catalog, some) },
		} {
			free <- struct{}{}
			both.Go(func() {
				defer func() { <-free }()
				play()
			})
		}
		all.Go(func() {
			if both.Wait(); len(ofTasuki) == len(batch) && len(ofDrift) == len(batch) { // else the lab has failed the test
				for i := range batch {
					batch[i].tasuki, batch[i].drift = ofTasuki[i], ofDrift[i]
				}
				printDifferences(batch)
			}
		})
	}
	all.Wait()
	return slices.DeleteFunc(pairs, func(p pair) bool { return p.tasuki.Replaced == nil })
}

// replaceByDrift returns the results of an earlier run if the cache has them. They do not depend on tasuki.
func replaceByDrift(t testing.TB, catalog []instanceType, clusters []cluster) (results []result) {
	if *cache == "" {
		return replace(t, catalog, clusters, byDrift)
	}
	path := filepath.Join(*cache, fmt.Sprintf("%.8x.json", sha256.Sum256(fmt.Append(nil, catalog, clusters))))
	if text, err := os.ReadFile(path); err == nil {
		must(t, json.Unmarshal(text, &results))
		return results
	}
	results = replace(t, catalog, clusters, byDrift)
	text, err := json.Marshal(results)
	must(t, errors.Join(err, os.MkdirAll(*cache, 0o755), os.WriteFile(path, text, 0o644)))
	return results
}
