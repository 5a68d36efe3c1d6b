package main

// This file reads the declarations of a module. It compiles only the dependencies, which the build cache usually has.

import (
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"path/filepath"
	"strings"
)

type listedPackage struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
	DepOnly                 bool
}

// list runs go list. With -deps, each package follows those that it imports.
func list(dir string, args ...string) (packages []listedPackage, err error) {
	out, err := output(dir, "go", append([]string{"list", "-json=ImportPath,Dir,Export,GoFiles,DepOnly"}, args...)...)
	for d := json.NewDecoder(strings.NewReader(out)); err == nil && d.More(); {
		var p listedPackage
		err = d.Decode(&p)
		packages = append(packages, p)
	}
	return packages, err
}

// load returns the packages of the module in dir, by their paths.
func load(dir string) (map[string]*types.Package, error) {
	all, err := list(dir, "-deps", "./...")
	if err != nil {
		return nil, err
	}
	dependencies, err := compiledDependencies(dir, all)
	if err != nil {
		return nil, err
	}
	m := module{token.NewFileSet(), map[string]*types.Package{}, dependencies}
	for _, p := range all {
		if p.DepOnly {
			continue
		}
		var files []*ast.File
		for _, name := range p.GoFiles {
			f, err := parser.ParseFile(m.positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			files = append(files, f)
		}
		if err := m.add(p.ImportPath, files...); err != nil {
			return nil, err
		}
	}
	return m.packages, nil
}

func compiledDependencies(dir string, all []listedPackage) (types.Importer, error) {
	args := []string{"-export"}
	for _, p := range all {
		if p.DepOnly {
			args = append(args, p.ImportPath)
		}
	}
	compiled, err := list(dir, args...)
	files := map[string]string{}
	for _, p := range compiled {
		files[p.ImportPath] = p.Export
	}
	return importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(files[path]) }), err
}

// module has the packages that have been read so far.
type module struct {
	positions    *token.FileSet
	packages     map[string]*types.Package
	dependencies types.Importer
}

func (m module) add(path string, files ...*ast.File) (err error) {
	m.packages[path], err = (&types.Config{Importer: m, IgnoreFuncBodies: true}).Check(path, m.positions, files, nil)
	return err
}

func (m module) Import(path string) (*types.Package, error) {
	if p := m.packages[path]; p != nil {
		return p, nil
	}
	return m.dependencies.Import(path)
}
