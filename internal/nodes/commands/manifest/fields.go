package manifest

import (
	"bytes"
	_ "embed"
	"strings"
	"sync"

	"encoding/json/jsontext"
	"sigs.k8s.io/yaml"

	"github.com/tasuki-io/tasuki/internal/nodes/decide/pods"
)

//go:embed fields.yaml
var fieldsText []byte

// fieldTree names the fields that are kept of a value. A field with a nil tree is kept whole.
type fieldTree map[string]fieldTree

var fieldsByKind = sync.OnceValue(func() (byKind fieldTree) {
	if err := yaml.Unmarshal(fieldsText, &byKind); err != nil {
		panic(err) // the file is part of the program
	}
	return byKind
})

// neededFields returns an object with only the fields of fields.yaml.
func neededFields(object []byte, kind string, labels map[string]string) ([]byte, error) {
	if kind == "Pod" && labels[pods.LabelPlaceholder] == "true" {
		kind = "Placeholder"
	}
	if (kind == "Pod" || kind == "Deployment") && labels["app.kubernetes.io/name"] == "karpenter" {
		kind = "Karpenter" + kind
	}
	// The names were checked when the document was parsed.
	from := jsontext.NewDecoder(bytes.NewBuffer(object), jsontext.AllowDuplicateNames(true))
	kept, err := fieldsByKind()[kind].appendValue(make([]byte, 0, len(object)), from)
	return bytes.Clone(kept), err
}

// appendValue copies the next value without the fields that are not in the tree.
func (t fieldTree) appendValue(to []byte, from *jsontext.Decoder) ([]byte, error) {
	opening := from.PeekKind()
	if t == nil || opening != '{' && opening != '[' {
		value, err := from.ReadValue()
		return append(to, value...), err
	}
	to = append(to, byte(opening))
	_, err := from.ReadToken()
	for err == nil && from.PeekKind() != '}' && from.PeekKind() != ']' {
		if opening == '{' {
			to, err = t.appendField(to, from)
		} else if to, err = t.appendValue(to, from); err == nil {
			to = append(to, ',')
		}
	}
	if err != nil {
		return nil, err
	}
	closing, err := from.ReadToken()
	return append(bytes.TrimSuffix(to, []byte(",")), byte(closing.Kind())), err
}

func (t fieldTree) appendField(to []byte, from *jsontext.Decoder) ([]byte, error) {
	token, err := from.ReadToken()
	if err != nil {
		return nil, err
	}
	name := token.String()
	below, named := t[name]
	if _, prefixed := t[name[:strings.Index(name, "/")+1]]; !named && !prefixed {
		_, err := from.ReadValue()
		return to, err
	}
	if to, err = jsontext.AppendQuote(to, name); err != nil {
		return nil, err
	}
	to = append(to, ':')
	start := len(to)
	to, err = below.appendValue(to, from)
	if err == nil && strings.HasPrefix(name, "noderotation.io/") {
		err = checkQuotedAnnotation(name, to[start:])
	}
	return append(to, ','), err
}
