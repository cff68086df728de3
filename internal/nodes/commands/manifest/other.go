package manifest

import (
	"strings"

	"encoding/json/v2"
)

// Other is an object of which only the name is read.
type Other struct {
	APIVersion, Kind string
	Namespace, Name  string
	Annotations      map[string]string // only those of tasuki, because others can hold secrets
	Location         Location
}

// other returns what can be read of an item. It refuses nothing: the object is for another program.
func (it item) other() Other {
	var object struct {
		Metadata map[string]any `json:"metadata"`
	}
	_ = json.Unmarshal(it.json, &object)
	o := Other{
		APIVersion:  stringOf(it.APIVersion),
		Kind:        stringOf(it.Kind),
		Namespace:   stringOf(object.Metadata["namespace"]),
		Name:        nameOrPattern(stringOf(object.Metadata["name"]), stringOf(object.Metadata["generateName"])),
		Annotations: map[string]string{},
		Location:    it.placeOf("").location(),
	}
	annotations, _ := object.Metadata["annotations"].(map[string]any)
	for key, value := range annotations {
		if strings.HasPrefix(key, "noderotation.io/") {
			o.Annotations[key] = stringOf(value)
		}
	}
	return o
}
