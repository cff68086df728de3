package record

import (
	"encoding/json"
	"fmt"
	"maps"
)

// Attempt is the value of AnnotationAttempt. New state of an attempt goes here, and not into further annotations.
type Attempt struct {
	Version   int       `json:"version"`
	Pods      int       `json:"pods,omitempty"` // that had to leave the node when the drain began; only people read it
	Forbidden Forbidden `json:"forbidden,omitempty"`
}

const attemptVersion = 1

// Forbidden says why tasuki may not evict a pod, by its namespace and name, or has given up the hand-over of a Deployment, by its kind, namespace and name.
type Forbidden map[string]string

// ReadAttempt returns nothing for a value that it cannot read. The next eviction shows a refusal again.
func ReadAttempt(text string) (a Attempt) {
	if text == "" || json.Unmarshal([]byte(text), &a) != nil || a.Version != attemptVersion {
		return Attempt{}
	}
	return a
}

// Format returns the annotation with further refusals. It shortens them, because all annotations of an object share 256 KiB.
func (a Attempt) Format(more Forbidden) string {
	out := Attempt{attemptVersion, a.Pods, Forbidden{}}
	maps.Copy(out.Forbidden, a.Forbidden)
	for pod, why := range more {
		out.Forbidden[pod] = fmt.Sprintf("%.400s", why)
	}
	text, _ := json.Marshal(out) // strings and numbers always can be
	return string(text)
}
