package rotation

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Durations are how long the two parts of a rotation take.
type Durations struct {
	Surge time.Duration // until the drain begins
	Drain time.Duration
}

// mostDurations is how many rotations a NodePool remembers. With an odd number one of them is the median.
const mostDurations = 9

// rememberDurations returns the annotation of the NodePool after one more rotation, the latest first.
func rememberDurations(annotations map[string]string, d Durations) string {
	all := append([]Durations{d}, readDurations(annotations)...)
	var words []string
	for _, d := range all[:min(len(all), mostDurations)] {
		words = append(words, fmt.Sprintf("%s/%s", d.Surge.Truncate(time.Second), d.Drain.Truncate(time.Second)))
	}
	return strings.Join(words, " ")
}

// readDurations returns the durations of the last rotations. It leaves out what it cannot read, because no rotation depends on them.
func readDurations(annotations map[string]string) []Durations {
	var all []Durations
	for _, word := range strings.Fields(annotations[AnnotationDurations]) {
		first, second, _ := strings.Cut(word, "/")
		surge, err := time.ParseDuration(first)
		drain, alsoErr := time.ParseDuration(second)
		if err == nil && alsoErr == nil && surge >= 0 && drain >= 0 {
			all = append(all, Durations{surge, drain})
		}
	}
	return all
}

// MeasuredDurations returns the medians of the last rotations, or zeros if there was none.
func MeasuredDurations(annotations map[string]string) Durations {
	var surges, drains []time.Duration
	for _, d := range readDurations(annotations) {
		surges, drains = append(surges, d.Surge), append(drains, d.Drain)
	}
	return Durations{median(surges), median(drains)}
}

func median(all []time.Duration) time.Duration {
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	return all[len(all)/2]
}

// UsualDurations returns how long a rotation usually takes: as the policy says, or else as measured, or else the defaults. Only
// forecasts and findings use it. What finishInWindow allows depends on the policy alone, because every second drain takes longer
// than the median.
func (p *Policy) UsualDurations(measured Durations, gracePeriod *time.Duration) Durations {
	usual := Durations{p.SurgeTime(), p.DrainTime(gracePeriod)}
	if p.ProvisioningEstimate == nil && measured != (Durations{}) {
		usual.Surge = min(measured.Surge, p.ReadyTimeout)
	}
	if p.DrainEstimate == nil && measured != (Durations{}) {
		if usual.Drain = measured.Drain; gracePeriod != nil {
			usual.Drain = min(usual.Drain, *gracePeriod)
		}
	}
	return usual
}

// HasMeasuredDurations reports whether a NodePool with these annotations remembers a rotation.
func HasMeasuredDurations(annotations map[string]string) bool {
	return len(readDurations(annotations)) > 0
}
