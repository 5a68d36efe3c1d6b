package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"slices"
	"strings"
)

// Building the simulations once for each bug would take longer than running them. So all bugs are merged into one version of each file, in
// which a patched function first asks whether its bug is on, and then runs the patched body instead of its own.

// bugVariable is the environment variable with the name of the bug that is on. The child processes of a simulation inherit it.
const bugVariable = "BATON_PLANTED_BUG"

// variant is the text of a file with one bug.
type variant struct{ bug, text string }

// source is a parsed file.
type source struct {
	text         string
	afterPackage token.Pos
	imports      []string   // as they are written
	decls        []ast.Decl // without the imports
}

func parseSource(text string) (*source, error) {
	file, err := parser.ParseFile(token.NewFileSet(), "", text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	s := &source{text: text, afterPackage: file.Name.End()}
	for _, spec := range file.Imports {
		s.imports = append(s.imports, s.of(spec))
	}
	s.decls = slices.DeleteFunc(file.Decls, func(d ast.Decl) bool {
		g, ok := d.(*ast.GenDecl)
		return ok && g.Tok == token.IMPORT
	})
	return s, nil
}

// between returns the text between two positions. The positions of the only file in a set begin at 1.
func (s *source) between(from, to token.Pos) string { return s.text[from-1 : to-1] }

func (s *source) of(n ast.Node) string { return s.between(n.Pos(), n.End()) }

func (s *source) signature(f *ast.FuncDecl) string { return s.between(f.Pos(), f.Type.End()) }

// changedBodies returns the functions of a patched file that differ from the original, by the positions at which their original bodies
// open. Any other change of a declaration is an error.
func changedBodies(original, patched *source) (map[token.Pos]*ast.FuncDecl, error) {
	if len(original.decls) != len(patched.decls) {
		return nil, errors.New("it adds or removes a declaration")
	}
	changed := map[token.Pos]*ast.FuncDecl{}
	for i, d := range original.decls {
		if original.of(d) == patched.of(patched.decls[i]) {
			continue
		}
		before, wasFunc := d.(*ast.FuncDecl)
		after, isFunc := patched.decls[i].(*ast.FuncDecl)
		if !wasFunc || !isFunc || original.signature(before) != patched.signature(after) {
			firstLine, _, _ := strings.Cut(original.of(d), "\n")
			return nil, fmt.Errorf("it changes the declaration %q", firstLine)
		}
		changed[before.Body.Lbrace] = after
	}
	if len(changed) == 0 {
		return nil, errors.New("it changes no function")
	}
	return changed, nil
}

// runInstead returns statements that run the body of a function and return. The body becomes a function literal: in a plain block, its
// labels would collide with those of the original body, and := would hide the named results.
func (s *source) runInstead(f *ast.FuncDecl) string {
	if f.Type.Results == nil {
		return fmt.Sprintf("func() %s()\nreturn", s.of(f.Body))
	}
	return fmt.Sprintf("return func() %s %s()", s.of(f.Type.Results), s.of(f.Body))
}

// merge returns a file that behaves like the variant which bugVariable names, and otherwise like the original. It declares a variable of
// the given name, which has to be unique in the package.
func merge(text, variable string, variants []variant) (string, error) {
	original, err := parseSource(text)
	if err != nil {
		return "", err
	}
	imports := slices.Clone(original.imports)
	inserts := map[token.Pos]string{original.afterPackage: `; import plantedOS "os"`}
	for _, v := range variants {
		patched, err := parseSource(v.text)
		if err != nil {
			return "", fmt.Errorf("%s: %w", v.bug, err)
		}
		changed, err := changedBodies(original, patched)
		if err != nil {
			return "", fmt.Errorf("%s: a patch may only change function bodies and imports, but %w", v.bug, err)
		}
		for brace, f := range changed {
			inserts[brace+1] += fmt.Sprintf("\nif %s == %q {\n%s\n}\n", variable, v.bug, patched.runInstead(f))
		}
		for _, spec := range patched.imports {
			if !slices.Contains(imports, spec) {
				imports = append(imports, spec)
				inserts[original.afterPackage] += "; import " + spec
			}
		}
	}
	for _, at := range slices.Backward(slices.Sorted(maps.Keys(inserts))) {
		text = text[:at-1] + inserts[at] + text[at-1:]
	}
	return fmt.Sprintf("%s\nvar %s = plantedOS.Getenv(%q)\n", text, variable, bugVariable), nil
}
