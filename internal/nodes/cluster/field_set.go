package cluster

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// fieldSet is the tree of keys in an entry of managedFields: "f:NAME" for a field, and "k:JSON" for the items of a list that have these values.
// client-go can extract such fields, too, but fails on duplicates that Kubernetes allows, such as a variable that is set twice.
type fieldSet map[string]fieldSet

func fieldsOf(e metav1.ManagedFieldsEntry) (set fieldSet) {
	if e.FieldsV1 != nil {
		_ = json.Unmarshal(e.FieldsV1.GetRawBytes(), &set) // an entry that cannot be read owns nothing
	}
	return set
}

func (s fieldSet) add(other fieldSet) {
	for key, below := range other {
		if s[key] == nil {
			s[key] = fieldSet{}
		}
		s[key].add(below)
	}
}

// filledByAdmission are the fields for which a key without children means that they were written empty. Otherwise it stands for the whole value.
var filledByAdmission = []string{"resources", "securityContext"}

// extract returns the parts of a decoded JSON value that are in the set.
func (s fieldSet) extract(value any) any {
	if len(s) == 0 {
		return value
	}
	switch value := value.(type) {
	case map[string]any:
		return s.extractFields(value)
	case []any:
		return s.extractItems(value)
	}
	return value
}

func (s fieldSet) extractFields(fields map[string]any) map[string]any {
	kept := map[string]any{}
	for name, value := range fields {
		below, isOwned := s["f:"+name]
		_, isObject := value.(map[string]any)
		wasEmpty := isObject && len(below) == 0 && slices.Contains(filledByAdmission, name)
		if isOwned && !wasEmpty {
			kept[name] = below.extract(value)
		}
	}
	return kept
}

func (s fieldSet) extractItems(items []any) []any {
	kept := make([]any, len(items))
	for key, below := range s {
		var identity map[string]any
		if json.Unmarshal([]byte(strings.TrimPrefix(key, "k:")), &identity) != nil { // "." stands for the list itself
			continue
		}
		for i, item := range items {
			if hasFields(item, identity) {
				kept[i] = below.extract(item)
			}
		}
	}
	return slices.DeleteFunc(kept, func(item any) bool { return item == nil })
}

func hasFields(item any, wanted map[string]any) bool {
	fields, _ := item.(map[string]any)
	for name, value := range wanted {
		if !reflect.DeepEqual(fields[name], value) {
			return false
		}
	}
	return true
}
