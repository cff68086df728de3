package reference

import (
	"cmp"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/jsonschema-go/jsonschema"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// VisibleCommands returns the commands that the help of a program shows, by their full names.
func VisibleCommands(root *cobra.Command) map[string]*cobra.Command {
	found := map[string]*cobra.Command{}
	var add func(*cobra.Command)
	add = func(c *cobra.Command) {
		if c.Hidden || c.Name() == "help" {
			return
		}
		found[c.CommandPath()] = c
		for _, sub := range c.Commands() {
			add(sub)
		}
	}
	add(root)
	return found
}

// CommandPages returns the help of all commands of a program: usage, examples and flags. It lists the flags of kubectl with these names once.
func CommandPages(root *cobra.Command, ofKubectl ...string) (out string) {
	all, shared := VisibleCommands(root), &pflag.FlagSet{SortFlags: true}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		c := all[name]
		out += "## " + name + "\n\n" + strings.TrimSpace(cmp.Or(c.Long, c.Short)) + "\n\n"
		if c.Runnable() && !c.HasAvailableSubCommands() {
			out += "    " + c.UseLine() + "\n\n"
		}
		own, link := &pflag.FlagSet{SortFlags: c.Flags().SortFlags}, ""
		c.NonInheritedFlags().VisitAll(func(f *pflag.Flag) {
			if !slices.Contains(ofKubectl, f.Name) {
				own.AddFlag(f)
			} else if link = "It also takes the [kubeconfig flags](#kubeconfig-flags).\n\n"; shared.Lookup(f.Name) == nil {
				shared.AddFlag(f)
			}
		})
		for _, part := range []struct{ title, text string }{
			{"Examples", c.Example}, {"Flags", own.FlagUsages()}, {"Flags of all commands of this group", c.InheritedFlags().FlagUsages()},
		} {
			if part.text != "" {
				out += part.title + ":\n\n" + codeBlock(part.text)
			}
		}
		out += link
	}
	if shared.HasFlags() {
		out += "## Kubeconfig flags\n\nThese flags choose the cluster, as in kubectl:\n\n" + codeBlock(shared.FlagUsages())
	}
	return out
}

func codeBlock(help string) string {
	return strings.TrimRight(regexp.MustCompile(`(?m)^  `).ReplaceAllString(help, "    "), "\n") + "\n\n"
}

// OneOf is an answer that has one of several types.
type OneOf []any

// KeepSchemas keeps the JSON Schemas of the answers of all commands that have -o json. The types of the answers are given by
// the full name of the command.
func KeepSchemas(t *testing.T, root *cobra.Command, answers map[string]any) {
	n := 0
	for name, c := range VisibleCommands(root) {
		if c.HasSubCommands() || c.Flag("output") == nil {
			continue
		}
		if n++; answers[name] == nil {
			t.Errorf("%s answers in JSON: add the type of its answer", name)
			continue
		}
		var s *jsonschema.Schema
		if several, ok := answers[name].(OneOf); ok {
			s = &jsonschema.Schema{}
			for _, one := range several {
				s.AnyOf = append(s.AnyOf, schemaFor(t, one))
			}
		} else {
			s = schemaFor(t, answers[name])
		}
		s.Schema = "https://json-schema.org/draft/2020-12/schema"
		s.Title = name + " -o json"
		text, err := json.MarshalIndent(s, "", "  ")
		if err != nil {
			t.Fatal(err)
		}
		Keep(t, outputSchemaFile(root, c), string(text)+"\n")
	}
	if n != len(answers) {
		t.Errorf("%d commands answer in JSON, but there are types for %d", n, len(answers))
	}
}

// outputSchemaFile returns the file below docs that has the schema of a command's answer.
func outputSchemaFile(root, c *cobra.Command) string {
	part := "nodes"
	if root.Name() == "tasuki-agent" {
		part = "addresses"
	}
	command := strings.TrimPrefix(c.CommandPath(), root.Name()+" ")
	return part + "/reference/schema/" + strings.ReplaceAll(command, " ", "-") + ".json"
}

var docs, _ = filepath.Abs("../../docs")

// CheckAnswer returns an error if a command line asks for JSON and the answer does not match its schema.
func CheckAnswer(root *cobra.Command, args []string, answer string) error {
	c, rest, err := root.Find(args)
	if err != nil || answer == "" {
		return nil
	}
	if err := c.ParseFlags(rest); err != nil || c.Flag("output") == nil || c.Flag("output").Value.String() != "json" {
		return nil
	}
	text, err := os.ReadFile(filepath.Join(docs, outputSchemaFile(root, c)))
	if err != nil {
		return err
	}
	var s jsonschema.Schema
	if err := json.Unmarshal(text, &s); err != nil {
		return err
	}
	resolved, err := s.Resolve(nil)
	if err != nil {
		return err
	}
	var value any
	if err := json.Unmarshal([]byte(answer), &value); err != nil {
		return err
	}
	return resolved.Validate(value)
}

func schemaFor(t testing.TB, answer any) *jsonschema.Schema {
	of := reflect.TypeOf(answer)
	s, err := jsonschema.ForType(of, &jsonschema.ForOptions{TypeSchemas: map[reflect.Type]*jsonschema.Schema{
		reflect.TypeFor[netip.Addr](): {Type: "string"},
	}})
	if err != nil {
		t.Fatal(err)
	}
	explainFields(t, s, of)
	return s
}

// explainFields gives a schema the words that the code has for the fields, and lets it take fields
// that a later version adds.
func explainFields(t testing.TB, s *jsonschema.Schema, of reflect.Type) {
	for of.Kind() == reflect.Pointer {
		of = of.Elem()
	}
	switch {
	case s.Items != nil:
		s.Type, s.Types = "array", nil
		explainFields(t, s.Items, of.Elem())
	case of.Kind() == reflect.Map:
		explainFields(t, s.AdditionalProperties, of.Elem())
	case len(s.Properties) > 0:
		s.AdditionalProperties = nil
		for _, f := range reflect.VisibleFields(of) {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			p := s.Properties[name]
			if p == nil {
				continue
			}
			in := of // the struct that declares it
			for _, i := range f.Index[:len(f.Index)-1] {
				if in = in.Field(i).Type; in.Kind() == reflect.Pointer {
					in = in.Elem()
				}
			}
			p.Description = strings.Join(strings.Fields(comments(t, in)[in.Name()+"."+f.Name]), " ")
			if f.Type == reflect.TypeFor[time.Time]() || f.Type == reflect.TypeFor[*time.Time]() {
				p.Format = "date-time"
			}
			explainFields(t, p, f.Type)
		}
	}
}

// fieldComments has the comments of the packages that were read.
var fieldComments = map[string]map[string]string{}

// comments are those of the fields of a type's package, as "Type.Field".
func comments(t testing.TB, of reflect.Type) map[string]string {
	dir, inside := strings.CutPrefix(of.PkgPath(), "github.com/tasuki-io/tasuki/")
	if !inside || fieldComments[dir] != nil {
		return fieldComments[dir]
	}
	found := map[string]string{}
	files, err := filepath.Glob(filepath.Join("../..", dir, "*.go"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no files in %s: %v", dir, err)
	}
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if of, ok := n.(*ast.TypeSpec); ok {
				if body, ok := of.Type.(*ast.StructType); ok {
					for _, f := range body.Fields.List {
						for _, name := range f.Names {
							found[of.Name.Name+"."+name.Name] = cmp.Or(f.Comment.Text(), f.Doc.Text())
						}
					}
				}
			}
			return true
		})
	}
	fieldComments[dir] = found
	return found
}

// CheckDocumentedCommands fails for each command of a program that a document shows and the program does not understand: a
// subcommand or a flag that does not exist, or the wrong number of arguments. Root returns the program's commands.
func CheckDocumentedCommands(t *testing.T, program string, root func() *cobra.Command) {
	t.Helper()
	documents, err := filepath.Glob("../../docs/*/*.md")
	if err != nil {
		t.Fatal(err)
	}
	references, _ := filepath.Glob("../../docs/*/reference/*.md") // the pattern is valid
	for _, page := range references {
		// The page of a program shows its usage, which is no command.
		if !strings.HasPrefix(filepath.Base(page), "tasuki") {
			documents = append(documents, page)
		}
	}
	code := regexp.MustCompile("(?m)^ {4,}(.*)|`([^`\n]+)`")
	shown := regexp.MustCompile(`(?:^|[|;&] )(?:bin/|kubectl )?` + program + ` ([a-z][^\\|#>;&]*)`)
	checked := 0
	for _, file := range append(documents, "../../README.md", "../../README.ja.md", "../../charts/tasuki/templates/NOTES.txt") {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var commands [][]string
		for _, match := range code.FindAllStringSubmatch(string(text), -1) {
			commands = append(commands, shown.FindAllStringSubmatch(match[1]+match[2], -1)...)
		}
		for _, match := range commands {
			args := strings.Fields(strings.ReplaceAll(match[1], `"`, ""))
			command, rest, err := root().Find(args)
			if err == nil {
				err = command.ParseFlags(rest)
			}
			if err == nil && len(command.Flags().Args()) > 0 { // a sentence can name a command without its arguments
				err = command.ValidateArgs(command.Flags().Args())
			}
			if err != nil {
				t.Errorf("%s: %s %s: %v", file, program, match[1], err)
			}
			checked++
		}
	}
	if checked == 0 {
		t.Errorf("no document shows a command of %s", program)
	}
}
