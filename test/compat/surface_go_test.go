//go:build linux

package compat

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// addGoNames adds the exported names of all packages that another module can import.
func (s surface) addGoNames(t *testing.T, v version) {
	for _, name := range v.goFiles(t) {
		if slices.Contains(strings.Split(name, "/"), "internal") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(v.source, name), nil, parser.SkipObjectResolution)
		must(t, err)
		if file.Name.Name == "main" || !ast.FileExports(file) {
			continue
		}
		removeParameterNames(file)
		prefix := "go " + path.Dir(name)
		for _, declaration := range file.Decls {
			switch d := declaration.(type) {
			case *ast.FuncDecl:
				s.addGoFunction(prefix, d)
			case *ast.GenDecl:
				for _, spec := range d.Specs {
					switch spec := spec.(type) {
					case *ast.TypeSpec:
						s.addGoType(prefix+"."+spec.Name.Name, spec.Type)
					case *ast.ValueSpec:
						s.addGoValues(prefix, d.Tok, spec)
					}
				}
			}
		}
	}
}

func (s surface) addGoFunction(prefix string, f *ast.FuncDecl) {
	if f.Recv != nil {
		receiver := types.ExprString(f.Recv.List[0].Type)
		if !token.IsExported(strings.TrimPrefix(receiver, "*")) {
			return
		}
		prefix += ".(" + receiver + ")"
	}
	s.add("%s.%s: %s", prefix, f.Name, types.ExprString(f.Type))
}

func (s surface) addGoType(name string, definition ast.Expr) {
	structure, ok := definition.(*ast.StructType)
	if !ok {
		s.add("%s: type %s", name, types.ExprString(definition))
		return
	}
	s.add("%s: type struct", name)
	for _, field := range structure.Fields.List {
		if len(field.Names) == 0 {
			s.add("%s: embeds %s", name, types.ExprString(field.Type))
		}
		for _, fieldName := range field.Names {
			s.add("%s.%s: %s", name, fieldName, types.ExprString(field.Type))
		}
	}
}

func (s surface) addGoValues(prefix string, kind token.Token, spec *ast.ValueSpec) {
	for i, name := range spec.Names {
		description := kind.String()
		if spec.Type != nil {
			description += " " + types.ExprString(spec.Type)
		}
		if len(spec.Values) == len(spec.Names) {
			if literal, ok := spec.Values[i].(*ast.BasicLit); ok && !strings.Contains(literal.Value, "\n") {
				description += " = " + literal.Value
			}
		}
		s.add("%s.%s: %s", prefix, name, description)
	}
}

// removeParameterNames leaves only the types in all signatures, because callers do not depend on the names.
func removeParameterNames(file *ast.File) {
	for node := range ast.Preorder(file) {
		signature, ok := node.(*ast.FuncType)
		if !ok {
			continue
		}
		for _, list := range []*ast.FieldList{signature.Params, signature.Results} {
			if list == nil {
				continue
			}
			var unnamed []*ast.Field
			for _, field := range list.List {
				for range max(1, len(field.Names)) {
					unnamed = append(unnamed, &ast.Field{Type: field.Type})
				}
			}
			list.List = unnamed
		}
	}
}
