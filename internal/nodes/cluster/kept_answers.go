package cluster

import (
	"maps"
	"sync"
	"time"
)

// keptAnswers remembers what admission has said, each answer for some time.
type keptAnswers[K comparable, V any] struct {
	mu     sync.Mutex
	byKey  map[K]keptAnswer[V]
	tidied time.Time
}

type keptAnswer[V any] struct {
	value V
	until time.Time
}

func (k *keptAnswers[K, V]) recall(key K, now time.Time) (V, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.byKey[key].value, now.Before(k.byKey[key].until)
}

func (k *keptAnswers[K, V]) remember(key K, value V, now time.Time, lasts time.Duration) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.byKey == nil {
		k.byKey = map[K]keptAnswer[V]{}
	}
	if now.Sub(k.tidied) >= time.Minute {
		maps.DeleteFunc(k.byKey, func(_ K, a keptAnswer[V]) bool { return !now.Before(a.until) })
		k.tidied = now
	}
	k.byKey[key] = keptAnswer[V]{value, now.Add(lasts)}
}

func (k *keptAnswers[K, V]) forget() {
	k.mu.Lock()
	defer k.mu.Unlock()
	clear(k.byKey)
}
