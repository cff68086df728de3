package manifest

import (
	"fmt"
	"strings"

	"encoding/json/jsontext"
	"encoding/json/v2"
	yamlv4 "go.yaml.in/yaml/v4"
)

// document is text that is parsed in one piece: a document of a file, or an item that was cut out of a list.
type document struct {
	place // of its first line
	text  []byte

	itemOf *list // the list that it was cut out of
	dashed bool  // the text begins with the dash of a YAML sequence
	cut    *list // set if items were cut out of this document

	root    *yamlv4.Node // see tree
	isEmpty bool         // it has only comments; known after items
}

// list is a document with items. Its kind can stand after them, so it is known only when the whole document has been read.
type list struct {
	apiVersion, kind string
	line, lines      int // that were cut out of a YAML document
}

// check refuses items in an object that is not a list. kubectl would take the items and drop the object.
func (l *list) check(at place) error {
	switch {
	case l.kind == "":
		return at.errorf("the list has no kind: check that the file is complete, or add kind: List")
	case !strings.HasSuffix(l.kind, "List"):
		return at.errorf("kind %q has items: remove them, or write kind: List", l.kind)
	}
	return nil
}

// item is one object of a document.
type item struct {
	header
	json jsontext.Value
	in   *document
	path string // in the document, such as items[3]
	of   *list  // nil if it is in no list
}

// header has the fields that say how to read the rest of an object. A file can have any type there.
type header struct {
	APIVersion any            `json:"apiVersion"`
	Kind       any            `json:"kind"`
	Items      jsontext.Value `json:"items"`
}

// items returns the object of the document, or those of its list.
func (d *document) items() ([]item, error) {
	if pullsOfHelm.Match(d.text) {
		d.isEmpty = true
		return nil, nil
	}
	raw, err := d.toJSON()
	if err != nil || raw.Kind() == 'n' && d.itemOf == nil {
		d.isEmpty = err == nil
		return nil, err
	}
	return item{json: raw, in: d, of: d.itemOf}.flatten(0)
}

// maxListDepth bounds lists in lists, because each level reads all below it again.
const maxListDepth = 10

func (it item) flatten(depth int) ([]item, error) {
	if it.json.Kind() != '{' {
		return nil, it.placeOf("").errorf("this is not a Kubernetes object, but %s: it has neither apiVersion nor kind: %s", describeValue(it.json), remedyForValue(string(it.json)))
	}
	if err := json.Unmarshal(it.json, &it.header); err != nil {
		return nil, it.placeOf("").errorf("%v", err)
	}
	if it.Items == nil {
		return []item{it}, nil
	}
	of := &list{}
	if depth == 0 && it.in.cut != nil {
		of = it.in.cut
	}
	of.apiVersion, of.kind = stringOf(it.APIVersion), stringOf(it.Kind)
	if err := of.check(it.in.place); err != nil {
		return nil, err
	}
	var values []jsontext.Value
	if err := json.Unmarshal(it.Items, &values); err != nil || depth == maxListDepth {
		return nil, it.placeOf("items").errorf("items: write a list of objects")
	}
	var all []item
	for i, value := range values {
		found, err := item{json: value, in: it.in, path: fmt.Sprintf("%s.items[%d]", it.path, i), of: of}.flatten(depth + 1)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

func describeValue(raw jsontext.Value) string {
	var value any
	_ = json.Unmarshal(raw, &value) // else it is shown as it is
	switch v := value.(type) {
	case []any:
		return fmt.Sprintf("a list of %d", len(v))
	case string:
		return fmt.Sprintf("the text %.40q", v)
	}
	return fmt.Sprintf("the value %.40s", raw)
}

// needsKindOfList reports whether the item leaves out its kind, as those of a NodeList can.
func (it item) needsKindOfList() bool { return it.Kind == nil && it.of != nil }

func (it item) withKindOfList() item {
	if it.needsKindOfList() && it.of.kind != "List" {
		it.APIVersion, it.Kind = it.of.apiVersion, strings.TrimSuffix(it.of.kind, "List")
	}
	return it
}
