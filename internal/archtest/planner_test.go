package archtest

import (
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
)

// plannerCode is package planner with its types.
type plannerCode struct {
	fset   *token.FileSet
	pkg    *types.Package
	info   *types.Info
	bodies map[*types.Func]*ast.FuncDecl
	// owners has the area of each type and field that has one: the area itself, and all unexported types that its fields lead to.
	owners map[types.Object]string
}

// compiledImports reads the packages that the planner and its readers import from the build cache.
var compiledImports = sync.OnceValues(func() (types.Importer, error) {
	out, err := exec.Command("go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}",
		"baton/explain/...", "baton/internal/balance").Output()
	files := map[string]string{}
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[path] = file
	}
	return importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(files[path]) }), err
})

// loadPlanner checks the planner, with one more declaration.
func loadPlanner(t *testing.T, planted string) *plannerCode {
	t.Helper()
	p := &plannerCode{fset: token.NewFileSet(), bodies: map[*types.Func]*ast.FuncDecl{}, owners: map[types.Object]string{},
		info: &types.Info{Uses: map[*ast.Ident]types.Object{}, Defs: map[*ast.Ident]types.Object{}}}
	names, _ := filepath.Glob(filepath.Join("..", "..", "planner", "*.go"))
	sources := map[string]any{"planted.go": "package planner\n" + planted}
	var files []*ast.File
	for _, name := range append(names, "planted.go") {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(p.fset, name, sources[name], parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, f)
	}
	imports, err := compiledImports()
	if err == nil {
		p.pkg, err = (&types.Config{Importer: imports}).Check("baton/planner", p.fset, files, p.info)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		for _, d := range f.Decls {
			if d, ok := d.(*ast.FuncDecl); ok {
				p.bodies[p.info.Defs[d.Name].(*types.Func)] = d
			}
		}
	}
	for f := range p.fieldsOf("Machine") {
		if isArea(f.Type()) {
			p.own(t, f.Type(), f.Name())
		}
	}
	work := p.pkg.Scope().Lookup("work").Type().Underlying().(*types.Struct)
	for i := range work.NumFields() {
		area := reflect.StructTag(work.Tag(i)).Get("area")
		if p.owners[work.Field(i)] = area; area == "" {
			t.Errorf("work.%s names no area", work.Field(i).Name())
		}
		p.own(t, work.Field(i).Type(), area)
	}
	return p
}

func (p *plannerCode) fieldsOf(name string) iter.Seq[*types.Var] {
	return p.pkg.Scope().Lookup(name).Type().Underlying().(*types.Struct).Fields()
}

// isArea reports whether a type is an area: a struct that embeds base.
func isArea(t types.Type) bool {
	s, ok := t.Underlying().(*types.Struct)
	return ok && s.NumFields() > 0 && s.Field(0).Embedded() && s.Field(0).Name() == "base"
}

// own gives an area a type, and the types that it leads to. A workIndex is a container that any area may have.
func (p *plannerCode) own(t *testing.T, typ types.Type, area string) {
	switch typ := typ.(type) {
	case interface{ Elem() types.Type }:
		p.own(t, typ.Elem(), area)
	case *types.Struct:
		for f := range typ.Fields() {
			if f.Name() != "base" {
				p.owners[f] = area
				p.own(t, f.Type(), area)
			}
		}
	case *types.Named:
		o := typ.Origin().Obj()
		if o.Pkg() != p.pkg || o.Exported() || slices.Contains(messages, o.Name()) || o.Name() == "workIndex" || p.owners[o] == area {
			return
		}
		if p.owners[o] != "" {
			t.Errorf("%s and %s both keep a %s", p.owners[o], area, o.Name())
			return
		}
		p.owners[o] = area
		p.own(t, typ.Origin().Underlying(), area)
	}
}

// areaOf returns the area that a function is a method of, empty if there is none.
func (p *plannerCode) areaOf(f *types.Func) string {
	if f.Pkg() != nil && f.Pkg().Name() == "outbox" {
		return "outbox"
	}
	if recv := receiver(f); recv != nil {
		return p.owners[recv]
	}
	return ""
}

func receiver(f *types.Func) *types.TypeName {
	if f.Signature().Recv() == nil {
		return nil
	}
	t := f.Signature().Recv().Type()
	if ptr, ok := t.(*types.Pointer); ok {
		t = ptr.Elem()
	}
	if named, ok := t.(*types.Named); ok {
		return named.Origin().Obj()
	}
	return nil
}

// uses iterates over what a function refers to, also in its closures.
func (p *plannerCode) uses(f *types.Func, each func(o types.Object, at string)) {
	ast.Inspect(p.bodies[f], func(n ast.Node) bool {
		if id, ok := n.(*ast.Ident); ok && p.info.Uses[id] != nil {
			at := p.fset.Position(id.Pos())
			each(p.info.Uses[id], fmt.Sprintf("planner/%s:%d", filepath.Base(at.Filename), at.Line))
		}
		return true
	})
}

// calls returns the areas that an area calls, each with one place.
func (p *plannerCode) calls(area string) map[string]string {
	found, seen := map[string]string{}, map[*types.Func]bool{}
	var visit func(f *types.Func, at string)
	visit = func(f *types.Func, at string) {
		if callee := p.areaOf(f); callee != "" && callee != area {
			found[callee] = max(found[callee], at)
			return
		}
		if seen[f] {
			return
		}
		seen[f] = true
		if recv := receiver(f); recv != nil && recv.Pkg() == p.pkg && types.IsInterface(recv.Type()) { // any area with a method of that name
			for other := range p.bodies {
				if other.Name() == f.Name() && receiver(other) != nil && isArea(receiver(other).Type()) {
					visit(other, at)
				}
			}
		} else if p.bodies[f] != nil {
			p.uses(f, func(o types.Object, at string) {
				if callee, ok := o.(*types.Func); ok {
					visit(callee.Origin(), at)
				}
			})
		}
	}
	for f := range p.bodies {
		if p.areaOf(f) == area {
			visit(f, "")
		}
	}
	return found
}

// violations lists the calls that areas does not allow, and where a field is used outside of its area.
func (p *plannerCode) violations() (found []string) {
	allowed := map[string][]string{}
	for _, a := range areas {
		allowed[a.name] = strings.Fields(a.calls)
	}
	for f := range p.fieldsOf("Machine") {
		if _, listed := allowed[f.Name()]; !listed && isArea(f.Type()) {
			found = append(found, f.Name()+" is not in the list of areas")
		}
		for callee, at := range p.calls(f.Name()) {
			if !slices.Contains(allowed[f.Name()], callee) {
				found = append(found, fmt.Sprintf("%s: %s calls %s, which the list of areas does not allow", at, f.Name(), callee))
			}
		}
	}
	for f := range p.bodies {
		if recv := receiver(f); recv != nil && recv.Name() == "work" { // it says whether any area has something pending
			continue
		}
		p.uses(f, func(o types.Object, at string) {
			if field, ok := o.(*types.Var); ok && p.owners[field.Origin()] != "" && p.owners[field.Origin()] != p.areaOf(f) {
				found = append(found, fmt.Sprintf("%s uses the field %s, which belongs to %s: call one of its methods, or add one", at, o.Name(), p.owners[field.Origin()]))
			}
		})
	}
	slices.Sort(found)
	return found
}

// functionsGivenToOutbox lists the parameters and exported fields through which package outbox could call back.
func (p *plannerCode) functionsGivenToOutbox() (found []string) {
	check := func(name string, vars iter.Seq[*types.Var]) {
		for v := range vars {
			_, function := v.Type().Underlying().(*types.Signature)
			if methods, ok := v.Type().Underlying().(*types.Interface); (function || ok && !methods.Empty()) && (!v.IsField() || v.Exported()) {
				found = append(found, name+"."+v.Name())
			}
		}
	}
	scope := p.pkg.Imports()[slices.IndexFunc(p.pkg.Imports(), func(i *types.Package) bool { return i.Name() == "outbox" })].Scope()
	for _, name := range scope.Names() {
		switch t := scope.Lookup(name).Type().Underlying().(type) {
		case *types.Signature:
			check(name, t.Params().Variables())
		case *types.Struct:
			check(name, t.Fields())
			for m := range types.NewMethodSet(types.NewPointer(scope.Lookup(name).Type())).Methods() {
				if m.Obj().Exported() {
					check(m.Obj().Name(), m.Obj().(*types.Func).Signature().Params().Variables())
				}
			}
		}
	}
	return found
}
