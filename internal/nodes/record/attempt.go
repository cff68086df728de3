package record

import (
	"encoding/json"
	"fmt"
	"maps"
)

// attempt is the value of AnnotationAttempt. New state of an attempt goes here, and not into further annotations.
type attempt struct {
	Version   int       `json:"version"`
	Forbidden Forbidden `json:"forbidden,omitempty"`
}

const attemptVersion = 1

// Forbidden says, by namespace and name of the pod, why tasuki may not evict it.
type Forbidden map[string]string

// readForbidden returns nothing for a value that it cannot read. The next eviction shows the refusal again.
func readForbidden(text string) Forbidden {
	var a attempt
	if text == "" || json.Unmarshal([]byte(text), &a) != nil || a.Version != attemptVersion {
		return nil
	}
	return a.Forbidden
}

// FormatAttempt returns the annotation with earlier and new refusals. It shortens them, because all annotations of an object share 256 KiB.
func FormatAttempt(earlier, more Forbidden) string {
	a := attempt{attemptVersion, Forbidden{}}
	maps.Copy(a.Forbidden, earlier)
	for pod, why := range more {
		a.Forbidden[pod] = fmt.Sprintf("%.400s", why)
	}
	text, _ := json.Marshal(a) // strings always can be
	return string(text)
}
