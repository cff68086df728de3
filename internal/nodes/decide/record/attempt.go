package record

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

// Attempt is the value of AnnotationAttempt. New state of an attempt goes here, and not into further annotations.
type Attempt struct {
	Version int `json:"version"`
	Pods    int `json:"pods,omitempty"` // that had to leave the node when the drain began; only people read it

	// NotEvictable has the pods that tasuki may not evict, by namespace and name. Releases up to d492a87 also list Deployments here. These entries
	// count for nothing, because their reasons, such as a right that an upgrade has taken away, do not allow an eviction.
	NotEvictable Reasons `json:"forbidden,omitempty"`

	// GivenUp has the Deployments whose successors wait for the end of the old pod, by kind, namespace and name (N-181).
	GivenUp Reasons `json:"givenUp,omitempty"`

	// HandedOver has the Deployments whose pods the attempt has handed over, by namespace and name. The entry for the ReplicaSet of a Rollout
	// ends with ofReplicaSet. Releases up to 703d68a do not write it.
	HandedOver []string `json:"handedOver,omitempty"`

	// Overridden has the budgets in spite of which the attempt deletes pods, by the namespace and name of the pod (N-512).
	Overridden Reasons `json:"overridden,omitempty"`
}

const attemptVersion = 1

// Reasons has a text for people for each of some objects.
type Reasons map[string]string

// ReadAttempt returns nothing for a value that it cannot read. The next eviction shows a refusal again.
func ReadAttempt(text string) (a Attempt) {
	if text == "" || json.Unmarshal([]byte(text), &a) != nil || a.Version != attemptVersion {
		return Attempt{}
	}
	return a
}

// Format returns the annotation with the further reasons of news.
func (a Attempt) Format(news Attempt) string {
	a.Version = attemptVersion
	a.NotEvictable, a.GivenUp = a.NotEvictable.with(news.NotEvictable), a.GivenUp.with(news.GivenUp)
	a.Overridden = a.Overridden.with(news.Overridden)
	text, _ := json.Marshal(a) // strings and numbers always can be
	return string(text)
}

const ofReplicaSet = "/ReplicaSet"

// WithHandOver returns the attempt after it has handed over the pod of a Deployment, or of a Rollout's ReplicaSet.
func (a Attempt) WithHandOver(w pods.Workload) Attempt {
	name := w.Namespace + "/" + w.Name
	if w.Kind == "ReplicaSet" {
		name += ofReplicaSet
	}
	if !slices.Contains(a.HandedOver, name) {
		a.HandedOver = append(slices.Clip(a.HandedOver), name)
	}
	return a
}

// HandedOverWorkloads returns the workloads of HandedOver.
func (a Attempt) HandedOverWorkloads() (all []pods.Workload) {
	for _, entry := range a.HandedOver {
		kind := "Deployment"
		entry, isReplicaSet := strings.CutSuffix(entry, ofReplicaSet)
		if isReplicaSet {
			kind = "ReplicaSet"
		}
		if namespace, name, isValid := strings.Cut(entry, "/"); isValid {
			all = append(all, pods.Workload{Kind: kind, Namespace: namespace, Name: name})
		}
	}
	return all
}

// with shortens the new texts, because all annotations of an object share 256 KiB.
func (r Reasons) with(more Reasons) Reasons {
	all := Reasons{}
	maps.Copy(all, r)
	for name, why := range more {
		all[name] = fmt.Sprintf("%.400s", why)
	}
	return all
}
