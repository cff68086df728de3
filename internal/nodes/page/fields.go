package page

import (
	_ "embed"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/tasuki-io/tasuki/internal/nodes/manifest"
	"github.com/tasuki-io/tasuki/internal/nodes/pods"
)

//go:embed fields.yaml
var allowedFields []byte

// fieldTree names the fields that are kept of a value. A field with a nil tree is kept whole.
type fieldTree map[string]fieldTree

// reduceFile returns the file with only the fields of fields.yaml. People share pages, and their input can hold secrets.
func reduceFile(f manifest.File) (manifest.File, error) {
	var byKind fieldTree
	if err := yaml.Unmarshal(allowedFields, &byKind); err != nil {
		return manifest.File{}, err
	}
	return f.Rewrite(func(object map[string]any) {
		o := unstructured.Unstructured{Object: object}
		allowed := byKind[o.GetKind()]
		if o.GetKind() == "Pod" && o.GetLabels()[pods.LabelPlaceholder] == "true" {
			allowed = byKind["Placeholder"]
		}
		allowed.prune(object, "apiVersion", "kind")
	})
}

// prune deletes all fields of a value that are neither in the tree nor among the exceptions.
func (t fieldTree) prune(value any, except ...string) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			t.prune(item)
		}
	case map[string]any:
		for name, field := range value {
			below, named := t[name]
			_, prefixed := t[name[:strings.Index(name, "/")+1]]
			if below != nil {
				below.prune(field)
			} else if !named && !prefixed && !slices.Contains(except, name) {
				delete(value, name)
			}
		}
	}
}
