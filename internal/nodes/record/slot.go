package record

import (
	"slices"
	"strconv"
)

// anchorSet lists the annotations of the NodePool that are removed when a rotation ends. The anchor is first.
var anchorSet = []string{
	AnnotationActive, AnnotationActiveState, AnnotationDrainingAt, AnnotationSurgeWait, AnnotationSurgePath, AnnotationMode,
	AnnotationWorkloads, AnnotationDrainedAt, AnnotationPacedAt,
}

// MostRotations is how many nodes of a NodePool can be replaced at the same time.
const MostRotations = 20

// Slot numbers the rotations of a NodePool. The first one has the documented annotations, such as active-rotation. Those of the others end
// with their number, such as active-rotation-2.
type Slot int

// Key returns the name of an annotation in this slot.
func (n Slot) Key(documented string) string {
	if n == 1 {
		return documented
	}
	if keys := numberedKeys[documented]; int(n) < len(keys) {
		return keys[n]
	}
	return documented + "-" + strconv.Itoa(int(n))
}

// Claim returns the name of the NodeClaim that the anchor of this slot names, or "".
func (n Slot) Claim(annotations map[string]string) string {
	return annotations[n.Key(AnnotationActive)]
}

// numberedKeys holds the keys of each slot, because a forecast needs them millions of times.
var numberedKeys = func() map[string][]string {
	all := map[string][]string{}
	for _, documented := range anchorSet {
		for n := range MostRotations + 1 {
			all[documented] = append(all[documented], documented+"-"+strconv.Itoa(n))
		}
	}
	return all
}()

// KeysIn returns those annotations of a NodePool that belong to the slot.
func (n Slot) KeysIn(annotations map[string]string) (keys []string) {
	for _, documented := range anchorSet {
		keys = append(keys, KeysPresent(annotations, n.Key(documented))...)
	}
	return keys
}

var slotOfKey = func() map[string]Slot {
	slots := map[string]Slot{}
	for n := Slot(1); n <= MostRotations; n++ {
		for _, documented := range anchorSet {
			slots[n.Key(documented)] = n
		}
	}
	return slots
}()

// UsedSlots returns the slots that have annotations, in their order: either those with an anchor, or those without.
func UsedSlots(annotations map[string]string, anchored bool) (used []Slot) {
	for key := range annotations {
		if n, ok := slotOfKey[key]; ok && !slices.Contains(used, n) {
			used = append(used, n)
		}
	}
	slices.Sort(used)
	return slices.DeleteFunc(used, func(n Slot) bool { return (n.Claim(annotations) == "") == anchored })
}

// ActiveClaims returns the names of the NodeClaims that are being replaced in a NodePool with these annotations.
func ActiveClaims(annotations map[string]string) (names []string) {
	for _, n := range UsedSlots(annotations, true) {
		names = append(names, n.Claim(annotations))
	}
	return names
}

// KeysWithoutAnchor returns the annotations that are left in slots without an anchor.
func KeysWithoutAnchor(annotations map[string]string) (orphaned []string) {
	for _, n := range UsedSlots(annotations, false) {
		orphaned = append(orphaned, n.KeysIn(annotations)...)
	}
	return orphaned
}

// KeysPresent returns those of the keys that annotations contains.
func KeysPresent(annotations map[string]string, keys ...string) []string {
	var out []string
	for _, k := range keys {
		if _, ok := annotations[k]; ok {
			out = append(out, k)
		}
	}
	return out
}
