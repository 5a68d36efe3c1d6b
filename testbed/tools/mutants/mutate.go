package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// mutant is one small change of a source file.
type mutant struct {
	file        string // relative to the module, with slashes
	line        int
	change      string // for people
	source      string // the unchanged file
	from, to    int    // the bytes that are replaced
	replacement string
}

func (m mutant) place() string  { return fmt.Sprintf("%s:%d", m.file, m.line) }
func (m mutant) String() string { return m.place() + ": " + m.change }
func (m mutant) dir() string    { return path.Dir(m.file) }

// overlap reports whether two mutants replace the same bytes, so that they cannot be applied together.
func overlap(mutants []mutant) bool {
	for i, a := range mutants {
		if slices.ContainsFunc(mutants[:i], func(b mutant) bool { return a.file == b.file && a.from < b.to && b.from < a.to }) {
			return true
		}
	}
	return false
}

// applyAll returns the source of each file that some mutants change. They must not overlap.
func applyAll(mutants []mutant) map[string]string {
	sources := map[string]string{}
	for _, m := range slices.SortedFunc(slices.Values(mutants), func(a, b mutant) int { return b.from - a.from }) {
		source := cmp.Or(sources[m.file], m.source)
		sources[m.file] = source[:m.from] + m.replacement + source[m.to:]
	}
	return sources
}

// otherOperator has the slip for each operator: a bound that is off by one, or the opposite.
var otherOperator = map[token.Token]token.Token{
	token.LSS: token.LEQ, token.LEQ: token.LSS, token.GTR: token.GEQ, token.GEQ: token.GTR,
	token.EQL: token.NEQ, token.NEQ: token.EQL,
	token.ADD: token.SUB, token.SUB: token.ADD, token.MUL: token.QUO, token.QUO: token.MUL,
}

var opposite = map[string]string{"true": "false", "false": "true", "min": "max", "max": "min", "break": "continue", "continue": "break"}

func readMutants(root, file string) ([]mutant, error) {
	source, err := os.ReadFile(filepath.Join(root, file))
	if err != nil {
		return nil, err
	}
	return mutantsOf(file, string(source))
}

// mutantsOf returns all mutants of a file. It knows no types, so some of them do not compile.
func mutantsOf(file, source string) ([]mutant, error) {
	files := token.NewFileSet()
	tree, err := parser.ParseFile(files, file, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	c := collector{file: files.File(tree.Pos()), source: source}
	ast.Inspect(tree, c.visit)
	return c.mutants, nil
}

type collector struct {
	file    *token.File
	source  string
	mutants []mutant
}

func (c *collector) visit(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.BinaryExpr:
		c.operator(n)
	case *ast.IfStmt:
		c.replace(n.Cond, "!("+c.text(n.Cond)+")", "negate "+quote(c.text(n.Cond)))
	case *ast.Ident:
		c.invert(n)
	case *ast.BranchStmt:
		c.invert(n)
	case *ast.BlockStmt:
		c.statements(n.List)
	case *ast.CaseClause:
		c.statements(n.Body)
	}
	return true
}

func (c *collector) operator(e *ast.BinaryExpr) {
	if other, ok := otherOperator[e.Op]; ok {
		changed := c.text(e.X) + " " + other.String() + " " + c.text(e.Y)
		c.replace(e, changed, fmt.Sprintf("%s instead of %s in %s", other, e.Op, quote(c.text(e))))
	}
	if e.Op != token.LAND && e.Op != token.LOR {
		return
	}
	// A forgotten condition stays in the code without being evaluated, so that its variables and imports are still used.
	neutral := map[token.Token]string{token.LAND: "(true || %s)", token.LOR: "(false && (%s))"}[e.Op]
	for _, operand := range []ast.Expr{e.X, e.Y} {
		if chain, ok := operand.(*ast.BinaryExpr); !ok || chain.Op != e.Op {
			c.replace(operand, fmt.Sprintf(neutral, c.text(operand)), "drop the condition "+quote(c.text(operand)))
		}
	}
}

func (c *collector) invert(n ast.Node) {
	if other, ok := opposite[c.text(n)]; ok {
		c.replace(n, other, fmt.Sprintf("%s instead of %s in column %d", other, c.text(n), c.file.Position(n.Pos()).Column))
	}
}

// statements drops calls and assignments. They stay in the code without being run, like a forgotten condition.
func (c *collector) statements(list []ast.Stmt) {
	for _, s := range list {
		if a, ok := s.(*ast.AssignStmt); ok && a.Tok == token.DEFINE {
			continue
		}
		switch s.(type) {
		case *ast.AssignStmt, *ast.ExprStmt, *ast.IncDecStmt:
			c.replace(s, "if false { "+c.text(s)+" }", "drop "+quote(c.text(s)))
		}
	}
}

func (c *collector) text(n ast.Node) string {
	return c.source[c.file.Offset(n.Pos()):c.file.Offset(n.End())]
}

func (c *collector) replace(n ast.Node, replacement, change string) {
	c.mutants = append(c.mutants, mutant{file: c.file.Name(), line: c.file.Line(n.Pos()), change: change,
		source: c.source, from: c.file.Offset(n.Pos()), to: c.file.Offset(n.End()), replacement: replacement})
}

// quote returns the beginning of some code, on one line.
func quote(code string) string {
	const longest = 80
	text := []rune(strings.Join(strings.Fields(code), " "))
	if len(text) > longest {
		text = append(text[:longest], '…')
	}
	return "`" + string(text) + "`"
}
