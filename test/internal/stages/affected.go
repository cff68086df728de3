package main

import (
	"encoding/json"
	"go/scanner"
	"go/token"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

const module = "github.com/tasuki-io/tasuki/"

// needs is what some files of a package depend on.
type needs struct {
	packages []string // that they import, or whose programs they run
	texts    []string // their string constants, which can name a file from the root of the source tree
	paths    []string // those that begin with "../", from the root
}

type goPackage struct {
	code, tests needs
	hasTests    bool
}

// packages are those of the module, by their folders.
type packages map[string]goPackage

// commands are the packages that internal/test/programs builds, by the names of its functions.
var commands = map[string]string{"Tasuki": "cmd/tasuki", "Controller": "cmd/tasuki-controller", "Agent": "cmd/tasuki-agent"}

func listPackages(root string) (packages, error) {
	output, err := outputOf(root, "go", "list", "-e", "-json=ImportPath,GoFiles,TestGoFiles,XTestGoFiles,Imports,TestImports,XTestImports", "./...")
	all := packages{}
	for listed := json.NewDecoder(strings.NewReader(output)); err == nil && listed.More(); {
		var p struct {
			ImportPath                                                             string
			GoFiles, TestGoFiles, XTestGoFiles, Imports, TestImports, XTestImports []string
		}
		if err := listed.Decode(&p); err != nil {
			return nil, err
		}
		dir, testFiles := strings.TrimPrefix(p.ImportPath, module), slices.Concat(p.TestGoFiles, p.XTestGoFiles)
		found := goPackage{hasTests: len(testFiles) > 0}
		if found.code, err = readNeeds(root, dir, p.GoFiles, p.Imports); err == nil {
			found.tests, err = readNeeds(root, dir, testFiles, slices.Concat(p.TestImports, p.XTestImports))
		}
		if !strings.HasPrefix(strings.TrimPrefix(dir, "internal/"), "test/") && dir != "internal/reference" {
			found.code.texts, found.code.paths = nil, nil // the product links to pages, and reads none
		}
		if dir == "test/journey" || dir == "test/real" { // they build the commands with the README's "make"
			found.tests.packages = slices.AppendSeq(found.tests.packages, maps.Values(commands))
		}
		all[dir] = found
	}
	return all, err
}

func readNeeds(root, dir string, files, imports []string) (n needs, err error) {
	for _, imported := range imports {
		if own, ok := strings.CutPrefix(imported, module); ok {
			n.packages = append(n.packages, own)
		}
	}
	for _, name := range files {
		source, err := os.ReadFile(filepath.Join(root, dir, name))
		if err != nil {
			return n, err
		}
		for function, command := range commands {
			if strings.Contains(string(source), "programs."+function) {
				n.packages = append(n.packages, command)
			}
		}
		var s scanner.Scanner
		s.Init(token.NewFileSet().AddFile(name, -1, len(source)), source, nil, 0)
		for _, kind, text := s.Scan(); kind != token.EOF; _, kind, text = s.Scan() {
			switch text = strings.Trim(text, "\"`"); {
			case kind != token.STRING, slices.Contains(imports, text): // an import reads no test data
			case strings.HasPrefix(text, "../"):
				n.paths = append(n.paths, path.Join(dir, text))
			default:
				n.texts = append(n.texts, strings.TrimPrefix(strings.TrimPrefix(text, "./"), module))
			}
		}
	}
	return n, nil
}

// reads reports whether a constant is the path of a file, a pattern that matches it, or a folder above it. A bare word such as "test" is
// too common to mean the Go files of that folder.
func (n needs) reads(file string) bool {
	names := func(text string) bool {
		matches, _ := path.Match(text, file)
		return text != "*" && matches || strings.HasPrefix(file, strings.TrimSuffix(text, "/")+"/")
	}
	isInPackage := slices.Contains([]string{"api", "cmd", "internal", "test"}, strings.Split(file, "/")[0])
	return slices.ContainsFunc(n.paths, names) || slices.ContainsFunc(n.texts, func(text string) bool {
		return names(text) && !strings.HasSuffix(file, ".go") && (!isInPackage || strings.Contains(text, "/"))
	})
}

// reach is what a change can affect, by the folders of packages.
type reach struct {
	code  map[string]bool // that may work differently
	tests []string        // that can notice it
}

// reachOf returns the reach of a change of these files.
func (all packages) reachOf(files []string) reach {
	changed, ownTests := map[string]bool{}, map[string]bool{"internal/archtest": true, "test/internal/stages": true} // they read the whole repository
	for _, file := range files {
		dir := file
		if strings.HasSuffix(file, ".go") && !strings.HasSuffix(file, "_test.go") {
			changed[path.Dir(file)] = true // also if the package is gone
		}
		for _, ok := all[dir]; !ok && dir != "."; _, ok = all[dir] {
			dir = path.Dir(dir)
		}
		switch {
		case slices.Contains([]string{"go.mod", "go.sum", "Makefile"}, file), strings.HasPrefix(file, "tools/"):
			for dir := range all {
				changed[dir] = true
			}
		case strings.HasSuffix(file, "_test.go"), strings.Contains(file, "/testdata/"):
			ownTests[dir] = true
		case dir != ".":
			changed[dir] = true
			ownTests["test/compat"] = ownTests["test/compat"] || !strings.Contains(dir, "internal/") // it reads all exported names
		}
	}
	notices := func(n needs) bool {
		builds := func(command string) bool {
			return changed[command] && slices.Contains(slices.Concat(n.texts, n.paths), command)
		}
		return slices.ContainsFunc(n.packages, func(dir string) bool { return changed[dir] }) || slices.ContainsFunc(files, n.reads) ||
			slices.ContainsFunc(slices.Collect(maps.Values(commands)), builds)
	}
	for known := -1; known != len(changed); {
		known = len(changed)
		for dir, p := range all {
			if dir != "test/internal/stages" && notices(p.code) { // this program names packages, and runs none in its tests
				changed[dir] = true
			}
		}
	}
	var affected []string
	for _, dir := range slices.Sorted(maps.Keys(all)) {
		if all[dir].hasTests && (changed[dir] || ownTests[dir] || notices(all[dir].tests)) {
			affected = append(affected, dir)
		}
	}
	return reach{changed, affected}
}
