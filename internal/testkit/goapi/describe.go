package main

// This file lists what other modules can use of a module's packages.

import (
	"fmt"
	"go/types"
	"iter"
	"slices"
	"strings"
)

type describer struct {
	own   map[string]*types.Package
	found api
}

func describe(packages map[string]*types.Package) api {
	d := describer{packages, api{}}
	for path, p := range packages {
		if p.Name() == "main" || slices.Contains(strings.Split(path, "/"), "internal") {
			continue
		}
		exported := members{}
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() {
				exported[name] = d.declaration(o)
			}
		}
		if len(exported) > 0 {
			d.found[path] = exported
		}
	}
	return d.found
}

func (d describer) declaration(o types.Object) string {
	switch o := o.(type) {
	case *types.Const:
		return "const " + d.text(o.Type()) + " = " + o.Val().ExactString()
	case *types.Var:
		return "var " + d.text(o.Type())
	case *types.TypeName:
		return "type " + d.text(o.Type())
	}
	return d.text(o.Type())
}

// text differs from types.TypeString in that it leaves out the names of parameters, resolves the module's aliases, and adds each of the
// module's types that it meets to the list.
func (d describer) text(t types.Type) string {
	switch t := t.(type) {
	case *types.Alias:
		// The alias of a dependency keeps its name, because another release of Go may move the type behind it.
		if t.Obj().Pkg() == nil || d.isOwn(t.Obj()) {
			return d.text(t.Rhs())
		}
	case *types.Named:
		if t.TypeArgs().Len() > 0 {
			return d.name(t.Origin()) + "[" + join(t.TypeArgs().Types(), d.text) + "]"
		}
		return d.name(t)
	case *types.Basic:
		return types.Typ[t.Kind()].Name() // byte is uint8
	case *types.TypeParam:
		return fmt.Sprint("T", t.Index())
	case *types.Pointer:
		return "*" + d.text(t.Elem())
	case *types.Slice:
		return "[]" + d.text(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), d.text(t.Elem()))
	case *types.Map:
		return "map[" + d.text(t.Key()) + "]" + d.text(t.Elem())
	case *types.Chan:
		return [...]string{types.SendRecv: "chan ", types.SendOnly: "chan<- ", types.RecvOnly: "<-chan "}[t.Dir()] + d.text(t.Elem())
	case *types.Signature:
		return d.signature(t)
	case *types.Struct:
		return "struct{" + join(t.Fields(), func(f *types.Var) string { return f.Name() + " " + d.text(f.Type()) }) + "}"
	case *types.Interface:
		if t.IsMethodSet() {
			return "interface{" + join(t.Methods(), func(m *types.Func) string { return m.Name() + " " + d.text(m.Type()) }) + "}"
		}
	}
	return t.String()
}

func (d describer) signature(s *types.Signature) string {
	typeOf := func(v *types.Var) string { return d.text(v.Type()) }
	text := "func" + d.constraints(s.TypeParams()) + "(" + join(s.Params().Variables(), typeOf)
	if s.Variadic() {
		text += "..."
	}
	if s.Results().Len() > 0 {
		text += ") (" + join(s.Results().Variables(), typeOf)
	}
	return text + ")"
}

func (d describer) constraints(parameters *types.TypeParamList) string {
	if parameters.Len() == 0 {
		return ""
	}
	return "[" + join(parameters.TypeParams(), func(p *types.TypeParam) string { return d.text(p.Constraint()) }) + "]"
}

func (d describer) isOwn(o types.Object) bool { return o.Pkg() != nil && d.own[o.Pkg().Path()] != nil }

func (d describer) name(t *types.Named) string {
	name, _, _ := strings.Cut(t.String(), "[")
	if !d.isOwn(t.Obj()) {
		return name
	}
	key := "<" + name + ">"
	if d.found[key] == nil {
		d.found[key] = members{} // a type may refer to itself
		d.found[key] = d.membersOf(t)
	}
	return key
}

func (d describer) membersOf(t *types.Named) members {
	m := members{"(kind)": d.constraints(t.TypeParams())}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		m["(kind)"] += "struct"
		if types.Comparable(t) {
			m["(comparison)"] = "=="
		}
	case *types.Interface:
		m["(kind)"] += "interface"
		// A further method would break the types of other programs, unless these cannot implement the interface anyway.
		if !slices.ContainsFunc(slices.Collect(u.Methods()), func(f *types.Func) bool { return !f.Exported() }) {
			m["(required)"] = "{" + join(u.Methods(), (*types.Func).Name) + "}"
		}
	default:
		m["(kind)"] += d.text(u)
	}
	for _, name := range fieldNames(t, map[types.Type]bool{}) {
		o, path, _ := types.LookupFieldOrMethod(t, true, nil, name)
		if field, ok := o.(*types.Var); ok {
			if m[name] = "field " + d.text(field.Type()); len(path) > 1 {
				m[name] = indirect + m[name]
			}
		}
	}
	addMethods := func(receiver types.Type, prefix string) {
		for method := range types.NewMethodSet(receiver).Methods() {
			if o := method.Obj(); o.Exported() {
				m[o.Name()] = prefix + d.text(o.Type())
			}
		}
	}
	addMethods(types.NewPointer(t), indirect)
	addMethods(t, "")
	return m
}

// fieldNames returns the exported fields of a struct and of those that it embeds, even if they are hidden or ambiguous.
func fieldNames(t types.Type, seen map[types.Type]bool) (names []string) {
	if p, ok := t.(*types.Pointer); ok {
		t = p.Elem()
	}
	s, ok := t.Underlying().(*types.Struct)
	if !ok || seen[s] {
		return nil
	}
	seen[s] = true
	for f := range s.Fields() {
		if f.Exported() {
			names = append(names, f.Name())
		}
		if f.Embedded() {
			names = append(names, fieldNames(f.Type(), seen)...)
		}
	}
	return names
}

func join[T any](all iter.Seq[T], text func(T) string) string {
	var texts []string
	for x := range all {
		texts = append(texts, text(x))
	}
	return strings.Join(texts, ", ")
}
