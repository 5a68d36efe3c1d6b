package main

// This file reads from the source what make test-release adds to a test. It follows the names that a test function uses, through helpers,
// variables and other packages, so that no author has to remember a mark. It knows no types, and in doubt a test gets a trait.

import (
	"go/ast"
	"go/token"
	"go/types"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// traits are the reasons for which a run in CI is not enough for a test.
type traits uint8

const (
	needsRelease traits = 1 << iota // CI skips it, or one of its subtests
	larger                          // it has another size in the last tier
	newSeeds                        // it begins at the seed of the run
	mayBeUnable                     // the machine of CI may have skipped it
	isFamily                        // it has a share of the release's range of seeds
)

const (
	modulePrefix = "baton/"
	tierDir      = "testbed/kit/tier"
	runnerDir    = "testbed/tools/runtiers"
	seedsDir     = "testbed/judge/seeds"
)

// symbol is a declaration of a package. All methods with the same name are one symbol, whose name begins with a dot.
type symbol struct {
	dir, name string
	inTest    bool // only the package's test files can use it
}

// everyTest is the name of the symbol for TestMain and init, which run before each test of their package.
const everyTest = "init"

// uses says which declarations use which others, and has the traits of each.
type uses struct {
	users  map[symbol][]symbol
	traits map[symbol]traits
	direct map[symbol]token.Position // where a declaration has a trait by itself
}

func usesOf(files []sourceFile) *uses {
	u := &uses{users: map[symbol][]symbol{}, traits: map[symbol]traits{}, direct: map[symbol]token.Position{}}
	helpers := helpersOf(files)
	// The tiers' own packages name every function and variable, and their tests have no size.
	files = slices.DeleteFunc(slices.Clone(files), func(f sourceFile) bool {
		return f.dir() == tierDir || f.dir() == runnerDir || !f.isTest() && !helpers[f.dir()]
	})
	declared, imported := map[symbol]bool{}, map[string][]string{}
	for _, f := range files {
		eachDeclaration(f, func(s symbol, _ ast.Node) { declared[s] = true })
		for _, dir := range importsOf(f) {
			if helpers[dir] && !slices.Contains(imported[f.dir()], dir) {
				imported[f.dir()] = append(imported[f.dir()], dir)
			}
		}
	}
	for _, f := range files {
		imports, own := importsOf(f), f.dir()
		eachDeclaration(f, func(user symbol, body ast.Node) {
			use := func(dir, name string) {
				for _, s := range []symbol{{dir, name, false}, {dir, name, true}} {
					if declared[s] && (!s.inTest || f.isTest() && dir == own) {
						u.users[s] = append(u.users[s], user)
					}
				}
			}
			if user.inTest && testName.MatchString(user.name) {
				use(own, everyTest)
			}
			locals := localsOf(body)
			ast.PreorderStack(body, nil, func(n ast.Node, around []ast.Node) bool {
				if t := traitsAt(n, around, imports); t != 0 {
					u.traits[user] |= t
					u.direct[user] = f.positions.Position(n.Pos())
				}
				switch n := n.(type) {
				case *ast.SelectorExpr:
					if owner, name := qualified(n); imports[owner] != "" {
						use(imports[owner], name)
					}
					use(own, "."+n.Sel.Name)
					for _, dir := range imported[own] {
						use(dir, "."+n.Sel.Name)
					}
				case *ast.Ident:
					if len(around) > 0 && !isMember(n, around[len(around)-1]) && !locals.has(n) {
						use(own, n.Name)
					}
				}
				return true
			})
		})
	}
	for s := range u.direct {
		u.spread(s)
	}
	return u
}

// helpersOf returns the packages that import package tier outside of their tests, also indirectly. No other one can give a trait.
func helpersOf(files []sourceFile) map[string]bool {
	helpers := map[string]bool{tierDir: true, seedsDir: true}
	for before := 0; before < len(helpers); {
		before = len(helpers)
		for _, f := range files {
			for _, dir := range importsOf(f) {
				if helpers[dir] && !f.isTest() {
					helpers[f.dir()] = true
				}
			}
		}
	}
	return helpers
}

// spread gives the traits of a declaration to all that use it.
func (u *uses) spread(s symbol) {
	for _, user := range u.users[s] {
		if u.traits[s]&^u.traits[user] != 0 {
			u.traits[user] |= u.traits[s]
			u.spread(user)
		}
	}
}

var seedVariable = regexp.MustCompile(`^"BATON_(\w+_)?SEED"$`)

// traitsAt returns the traits that one expression gives. A call into package tier that it does not know counts as a larger size.
func traitsAt(n ast.Node, around []ast.Node, imports map[string]string) traits {
	if text, ok := n.(*ast.BasicLit); ok && seedVariable.MatchString(text.Value) {
		return newSeeds
	}
	owner, name := qualified(n)
	if imports[owner] == seedsDir && name == "Search" {
		return isFamily
	}
	if imports[owner] != tierDir {
		return 0
	}
	args := argumentsOf(n, around)
	isEarlier := func(e ast.Expr) bool { return tierName(e) == "First" || tierName(e) == "CI" }
	switch name {
	case "Need":
		if len(args) < 2 || !isEarlier(args[1]) {
			return needsRelease
		}
	case "Has":
		if len(args) != 1 || !isEarlier(args[0]) {
			return larger
		}
	case "Pick":
		if len(args) != 3 || !isSameValue(args[1], args[2]) {
			return larger
		}
	case "Current", "Limited":
		return larger
	case "FirstSeed", "NewSeeds":
		return newSeeds
	case "Unable":
		return mayBeUnable
	case "Soaking", "InCI", "Missing", "KafkaTooOld":
	default:
		if args != nil {
			return larger
		}
	}
	return 0
}

// argumentsOf returns nil unless the function is called.
func argumentsOf(function ast.Node, around []ast.Node) []ast.Expr {
	for i := len(around) - 1; i >= 0; i-- {
		switch parent := around[i].(type) {
		case *ast.IndexExpr: // a type argument
			function = parent
			continue
		case *ast.CallExpr:
			if parent.Fun == function {
				return append([]ast.Expr{}, parent.Args...)
			}
		}
		break
	}
	return nil
}

// isSameValue compares the source of two expressions. ExprString leaves out the content of literals with braces.
func isSameValue(a, b ast.Expr) bool {
	text := types.ExprString(a)
	return text == types.ExprString(b) && !strings.ContainsAny(text, "{…") && !strings.Contains(text, " literal)")
}

// eachDeclaration visits the functions, methods, variables and constants of a file.
func eachDeclaration(f sourceFile, visit func(s symbol, body ast.Node)) {
	for _, decl := range f.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			name := decl.Name.Name
			if decl.Recv != nil {
				name = "." + name
			} else if name == "TestMain" {
				name = everyTest
			}
			visit(symbol{f.dir(), name, f.isTest()}, decl)
		case *ast.GenDecl:
			for _, spec := range decl.Specs {
				if values, ok := spec.(*ast.ValueSpec); ok {
					for _, name := range values.Names {
						visit(symbol{f.dir(), name.Name, f.isTest()}, values)
					}
				}
			}
		}
	}
}

// importsOf returns the directories of the module that a file imports, by the names that it uses for them.
func importsOf(f sourceFile) map[string]string {
	dirs := map[string]string{}
	for _, spec := range f.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value)
		if dir, ok := strings.CutPrefix(imported, modulePrefix); ok && spec.Name != nil {
			dirs[spec.Name.Name] = dir
		} else if ok {
			dirs[path.Base(dir)] = dir
		}
	}
	return dirs
}

// isMember reports whether a name is that of a field, a method or a parameter.
func isMember(name *ast.Ident, parent ast.Node) bool {
	switch parent := parent.(type) {
	case *ast.SelectorExpr:
		return parent.Sel == name
	case *ast.KeyValueExpr:
		return parent.Key == name
	case *ast.FuncDecl:
		return parent.Name == name
	case *ast.Field:
		return true
	}
	return false
}

// locals has the parts of the source in which each local variable hides a declaration of the package, such as a flag with the name first.
type locals map[string][][2]token.Pos

func (l locals) has(name *ast.Ident) bool {
	for _, scope := range l[name.Name] {
		if scope[0] <= name.Pos() && name.Pos() < scope[1] {
			return true
		}
	}
	return false
}

func localsOf(body ast.Node) locals {
	l := locals{}
	declare := func(e ast.Expr, from, to token.Pos) {
		if name, ok := e.(*ast.Ident); ok {
			l[name.Name] = append(l[name.Name], [2]token.Pos{name.Pos(), name.End()}, [2]token.Pos{from, to})
		}
	}
	ast.PreorderStack(body, nil, func(n ast.Node, around []ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			if n.Tok == token.DEFINE {
				for _, left := range n.Lhs {
					declare(left, n.End(), around[len(around)-1].End())
				}
			}
		case *ast.RangeStmt:
			if n.Tok == token.DEFINE {
				declare(n.Key, n.Body.Pos(), n.End())
				declare(n.Value, n.Body.Pos(), n.End())
			}
		case *ast.ValueSpec:
			if len(around) >= 3 { // a block, a statement and a declaration
				for _, name := range n.Names {
					declare(name, n.End(), around[len(around)-3].End())
				}
			}
		case *ast.Field:
			for _, parent := range around[max(0, len(around)-3):] {
				if block := bodyOf(parent); block != nil && n.End() <= block.Pos() {
					for _, name := range n.Names {
						declare(name, block.Pos(), block.End())
					}
				}
			}
		}
		return true
	})
	return l
}

// bodyOf returns nil unless the node is a function.
func bodyOf(n ast.Node) *ast.BlockStmt {
	switch n := n.(type) {
	case *ast.FuncDecl:
		return n.Body
	case *ast.FuncLit:
		return n.Body
	}
	return nil
}
