package manifest

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	yamlv4 "go.yaml.in/yaml/v4"
	kjson "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"
)

// document is one YAML document of a file, or one item of a list in it.
type document struct {
	file   string
	number int // from 1
	line   int // number of lines in the file before its first
	text   []byte

	path    string         // of the item in the list, such as items[3]
	object  map[string]any // what it contains
	subject string         // kind and name, once they are known
}

// splitDocuments returns the documents of a file that are not empty.
func splitDocuments(f File) []document {
	var out []document
	line, begin, at := 0, 0, 0
	beginLine := 0
	end := func() {
		if text := f.Text[begin:at]; !isBlank(text) {
			out = append(out, document{file: f.Name, number: len(out) + 1, line: beginLine, text: text})
		}
	}
	for text := range bytes.Lines(f.Text) {
		line++
		if isSeparator(text) {
			end()
			begin, beginLine = at+len(text), line
		}
		at += len(text)
	}
	end()
	return out
}

// Rewrite returns the file with each object as edit has changed it. Comments are dropped, and the items of a list become documents.
func (f File) Rewrite(edit func(object map[string]any)) (File, error) {
	var texts [][]byte
	for _, d := range splitDocuments(f) {
		items, err := d.items()
		if err != nil {
			return File{}, err
		}
		for _, item := range items {
			edit(item.object)
			text, err := yaml.Marshal(item.object)
			if err != nil {
				return File{}, item.errorAt("", "%v", err)
			}
			texts = append(texts, text)
		}
	}
	return File{f.Name, bytes.Join(texts, []byte("---\n"))}, nil
}

var separator = regexp.MustCompile(`^(---|\.\.\.)\s*( #.*)?\s*$`)

func isSeparator(line []byte) bool { return line[0] != ' ' && separator.Match(line) }

func isBlank(text []byte) bool {
	for line := range bytes.Lines(text) {
		if line = bytes.TrimSpace(line); len(line) > 0 && line[0] != '#' {
			return false
		}
	}
	return true
}

// items returns the document with its object, or the items of its list.
func (d document) items() ([]document, error) {
	value, err := d.parse()
	if err != nil || value == nil {
		return nil, err
	}
	object, ok := value.(map[string]any)
	if !ok {
		what := fmt.Sprintf("the value %v", value)
		switch v := value.(type) {
		case []any:
			what = fmt.Sprintf("a list of %d", len(v))
		case string:
			what = fmt.Sprintf("the text %.40q", v)
		}
		return nil, d.errorAt("", "this is not a Kubernetes object, but %s: it has neither apiVersion nor kind: leave the file out", what)
	}
	kind, isList := strings.CutSuffix(stringOf(object["kind"]), "List")
	if !isList {
		d.object = object
		return []document{d}, nil
	}
	list, ok := object["items"].([]any)
	if !ok {
		return nil, d.errorAt("", "%sList has no items", kind)
	}
	items := make([]document, len(list))
	for i := range list {
		items[i] = d
		items[i].path = fmt.Sprintf("items[%d]", i)
		if items[i].object, ok = list[i].(map[string]any); !ok {
			return nil, items[i].errorAt("", "this is not a Kubernetes object")
		}
		if kind != "" && items[i].object["kind"] == nil { // the items of a NodeList can leave out their kind
			items[i].object["kind"], items[i].object["apiVersion"] = kind, object["apiVersion"]
		}
	}
	return items, nil
}

var yamlError = regexp.MustCompile(`^(?:error converting YAML to JSON: )?yaml: (?:unmarshal errors:\s+)?(?:line (\d+): )?(.*)`)

// parse returns what the document contains, read as kubectl reads YAML and JSON.
func (d document) parse() (value any, err error) {
	raw := bytes.TrimSpace(d.text)
	if !bytes.HasPrefix(raw, []byte("{")) {
		if line, first := lineIndentedLess(d.text); line > 0 {
			return nil, fmt.Errorf("%s: document %d, line %d: this is not YAML: the line is indented less than line %d, with which the document begins", d.file, d.number, d.line+line, d.line+first)
		}
		if raw, err = yaml.YAMLToJSONStrict(d.text); err != nil {
			m := yamlError.FindStringSubmatch(strings.ReplaceAll(err.Error(), "\n", " "))
			if m == nil {
				return nil, d.errorAt("", "this is not YAML: %v", err)
			}
			line, _ := strconv.Atoi(m[1])
			return nil, fmt.Errorf("%s: document %d, line %d: this is not YAML: %s", d.file, d.number, d.line+max(line, 1), m[2])
		}
	}
	strict, err := kjson.UnmarshalStrict(raw, &value) // it keeps integers, which encoding/json does not
	if err = errors.Join(append(strict, err)...); err != nil {
		return nil, d.errorAt("", "%v", err)
	}
	return value, nil
}

// lineIndentedLess returns the number of the first line that is indented less than the first line of the text, and the number
// of the latter. The YAML parser silently ignores everything from such a line on.
func lineIndentedLess(text []byte) (line, first int) {
	indent, n := 0, 0
	for text := range bytes.Lines(text) {
		n++
		content := bytes.TrimLeft(text, " ")
		switch begin := len(text) - len(content); {
		case len(bytes.TrimSpace(content)) == 0 || content[0] == '#':
		case first == 0:
			if indent, first = begin, n; indent == 0 {
				return 0, 0
			}
		case begin < indent:
			return n, first
		}
	}
	return 0, first
}

// place returns where a path of the object is, or the nearest part of it that exists.
func (d document) place(path string) string {
	return fmt.Sprintf("%s: document %d, line %d", d.file, d.number, d.line+d.lineOf(path))
}

// errorAt returns an error about a path of the object.
func (d document) errorAt(path, format string, args ...any) error {
	about := ""
	if d.subject != "" {
		about = d.subject + ": "
		if path != "" {
			about += path + ": "
		}
	}
	return fmt.Errorf("%s: %s%s", d.place(path), about, fmt.Sprintf(format, args...))
}

var pathStep = regexp.MustCompile(`[^.\[\]]+|\[[^\]]*\]`)

// lineOf returns the line of the document, from 1, on which a path begins.
func (d document) lineOf(path string) int {
	var root yamlv4.Node
	if err := yamlv4.Unmarshal(d.text, &root); err != nil || len(root.Content) == 0 {
		return 1
	}
	node := root.Content[0]
	line := node.Line
	for _, step := range pathStep.FindAllString(d.path+"."+path, -1) {
		next, at := childOf(node, strings.Trim(step, "[]"))
		if next == nil {
			break
		}
		node, line = next, at
	}
	return line
}

// childOf returns a member of a mapping or an item of a sequence, and the line on which it begins.
func childOf(n *yamlv4.Node, step string) (*yamlv4.Node, int) {
	switch n.Kind {
	case yamlv4.MappingNode:
		for i := 0; i+1 < len(n.Content); i += 2 {
			if n.Content[i].Value == step {
				return n.Content[i+1], n.Content[i].Line
			}
		}
	case yamlv4.SequenceNode:
		if i, err := strconv.Atoi(step); err == nil && i >= 0 && i < len(n.Content) {
			return n.Content[i], n.Content[i].Line
		}
	}
	return nil, 0
}
