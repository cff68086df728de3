// Package manifest reads Kubernetes objects from YAML and JSON files. It refuses what an API server would refuse, and says
// in which line.
package manifest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	kjson "sigs.k8s.io/json"
)

// Kind is a kind of object that can be read.
type Kind struct {
	APIVersion, Kind string

	// Definition is the CustomResourceDefinition with the defaults and rules. A built-in kind has none: only the names of its
	// fields are checked.
	Definition []byte

	New func() any // returns a pointer to the Go type
}

// Object is an object that was read.
type Object struct {
	Kind, Name string
	Value      any // as New of the Kind returns it

	// Unknown are the fields that a cluster printed and the Go type does not have. A person's file is refused for them.
	Unknown []string

	document document
}

// Place returns the file, document and line of the object, for people.
func (o Object) Place() string { return o.document.place("") }

// File is a file with its text.
type File struct {
	Name string // for people
	Text []byte
}

// Reader reads objects of some kinds.
type Reader struct {
	kinds     []Kind
	admission map[string]*admission // by kind
}

// NewReader returns a reader of these kinds, and of lists of them.
func NewReader(kinds ...Kind) (*Reader, error) {
	r := &Reader{kinds: kinds, admission: map[string]*admission{}}
	for _, k := range kinds {
		if k.Definition == nil {
			continue
		}
		_, version, _ := strings.Cut(k.APIVersion, "/")
		a, err := newAdmission(k.Definition, version)
		if err != nil {
			return nil, err
		}
		r.admission[k.Kind] = a
	}
	return r, nil
}

// Read reads the objects of the files that Load returns.
func (r *Reader) Read(names []string, stdin io.Reader) ([]Object, error) {
	files, err := Load(names, stdin)
	if err != nil {
		return nil, err
	}
	return r.ReadFiles(files)
}

// ReadFiles reads the objects of files. The error lists all mistakes, one in each line.
func (r *Reader) ReadFiles(files []File) ([]Object, error) {
	var items []document
	var errs []error
	for _, f := range files {
		for _, d := range splitDocuments(f) {
			found, err := d.items()
			items, errs = append(items, found...), append(errs, err)
		}
	}
	objects, mistakes := make([]Object, len(items)), make([][]error, len(items))
	var reading sync.WaitGroup
	for i := range items {
		reading.Go(func() { objects[i], mistakes[i] = r.readObject(items[i]) })
	}
	reading.Wait()

	first := map[string]Object{}
	for i, o := range objects {
		errs = append(errs, mistakes[i]...)
		key := o.Kind + " " + o.Name
		if namespaced, ok := o.Value.(interface{ GetNamespace() string }); ok {
			key += " " + namespaced.GetNamespace()
		}
		if there, ok := first[key]; ok && mistakes[i] == nil {
			errs = append(errs, fmt.Errorf("%s: %s %s is there already, at %s: remove one", o.Place(), o.Kind, o.Name, there.Place()))
		} else if mistakes[i] == nil {
			first[key] = o
		}
	}
	return objects, errors.Join(errs...)
}

// readObject checks and decodes one object.
func (r *Reader) readObject(d document) (Object, []error) {
	version, kind := stringOf(d.object["apiVersion"]), stringOf(d.object["kind"])
	i := slices.IndexFunc(r.kinds, func(k Kind) bool { return k.APIVersion == version && k.Kind == kind })
	if i < 0 && version == "" && kind == "" {
		return Object{}, []error{d.errorAt("", "this is not a Kubernetes object: it has neither apiVersion nor kind: leave it out")}
	}
	if i < 0 {
		var known []string
		for _, k := range r.kinds {
			known = append(known, fmt.Sprintf("%s (%s)", k.Kind, k.APIVersion))
		}
		return Object{}, []error{d.errorAt("kind", "kind %q of apiVersion %q is none of %s: leave it out", kind, version, strings.Join(known, ", "))}
	}
	metadata, _ := d.object["metadata"].(map[string]any)
	name := stringOf(metadata["name"])
	d.subject = strings.TrimSpace(kind + " " + name)
	if name == "" {
		return Object{}, []error{d.errorAt("metadata", "name is missing")}
	}
	var errs []error
	if a := r.admission[kind]; a != nil {
		for _, p := range a.admit(d.object) {
			errs = append(errs, d.errorAt(p.path, "%s", p.text))
		}
	}
	object := Object{Kind: kind, Name: name, Value: r.kinds[i].New(), document: d}
	_, printed := metadata["uid"] // only an API server sets it
	raw, err := json.Marshal(d.object)
	if err == nil {
		var unknown []error
		unknown, err = kjson.UnmarshalStrict(raw, object.Value, kjson.DisallowUnknownFields)
		for _, e := range unknown {
			field, ok := e.(kjson.FieldError)
			switch {
			case !ok:
				errs = append(errs, d.errorAt("", "%v", e))
			case printed:
				object.Unknown = append(object.Unknown, field.FieldPath())
			default:
				errs = append(errs, d.errorAt(field.FieldPath(), "unknown field"))
			}
		}
	}
	if err != nil && len(errs) == 0 { // else it follows from the mistakes that were found
		errs = append(errs, d.errorAt("", "%v", err))
	}
	return object, errs
}

func stringOf(v any) string {
	s, _ := v.(string)
	return s
}

// Load reads files, the YAML and JSON files of directories in the order of their names, and stdin for "-".
func Load(names []string, stdin io.Reader) ([]File, error) {
	var files []File
	for _, name := range names {
		if name == "-" {
			text, err := io.ReadAll(stdin)
			if err != nil {
				return nil, fmt.Errorf("read stdin: %w", err)
			}
			files = append(files, File{"stdin", text})
			continue
		}
		paths := []string{name}
		if info, err := os.Stat(name); err == nil && info.IsDir() {
			if paths, err = filepath.Glob(filepath.Join(name, "*")); err != nil {
				return nil, fmt.Errorf("read manifests: %w", err)
			}
			paths = slices.DeleteFunc(paths, func(path string) bool {
				return !slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(path))
			})
			if len(paths) == 0 {
				return nil, fmt.Errorf("directory %s holds no .yaml, .yml or .json file", name)
			}
		}
		for _, path := range paths {
			text, err := os.ReadFile(path)
			if err != nil {
				return nil, fmt.Errorf("read manifests: %w", err)
			}
			files = append(files, File{path, text})
		}
	}
	return files, nil
}
