package main

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
)

// mutant is a condition that always has one value.
type mutant struct {
	number int    // selects it in the test binaries of its area
	name   string // FILE FUNCTION: CONDITION => VALUE; it outlasts edits
	key    string // a hash of the name and of the function's text
	file   string
	line   int
	scope  string // FILE FUNCTION
}

func hash(parts ...string) string {
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.Join(parts, "\x00"))))
}

// instrumenter finds the mutants of one file, and rewrites each of their conditions C as mutated(NUMBER, VALUE, C).
type instrumenter struct {
	file, text string
	positions  *token.File
	first      int // the number of the first mutant
	mutants    []mutant
	insertions []insertion

	scope, function string         // the name and the text of the function under way
	seen            map[string]int // how often each name has occurred
}

type insertion struct {
	offset int
	text   string
}

// instrument returns a file's package name, its instrumented text, and its mutants, numbered from first on.
// If functions are named, it leaves the others as they are.
func instrument(file, text string, functions []string, first int) (pkg, instrumented string, all []mutant, err error) {
	files := token.NewFileSet()
	tree, err := parser.ParseFile(files, file, text, parser.SkipObjectResolution)
	if err != nil {
		return "", "", nil, err
	}
	in := &instrumenter{file: file, text: text, positions: files.File(tree.Pos()), first: first, seen: map[string]int{}}
	missing := slices.Clone(functions)
	for _, d := range tree.Decls {
		f, ok := d.(*ast.FuncDecl)
		if !ok || f.Body == nil || len(functions) > 0 && !slices.Contains(functions, f.Name.Name) {
			continue
		}
		missing = slices.DeleteFunc(missing, func(name string) bool { return name == f.Name.Name })
		in.scope, in.function = file+" "+f.Name.Name, in.source(f)
		ast.Inspect(f.Body, in.visit)
	}
	if len(missing) > 0 {
		return "", "", nil, fmt.Errorf("%s has no function %s; adapt cmd/mutate/areas.go", file, missing[0])
	}
	slices.SortStableFunc(in.insertions, func(a, b insertion) int { return a.offset - b.offset })
	var out strings.Builder
	at := 0
	for _, x := range in.insertions {
		out.WriteString(text[at:x.offset] + x.text)
		at = x.offset
	}
	return tree.Name.Name, out.String() + text[at:], in.mutants, nil
}

// source returns the text of a node on one line.
func (in *instrumenter) source(n ast.Node) string {
	return strings.Join(strings.Fields(in.text[in.positions.Offset(n.Pos()):in.positions.Offset(n.End())]), " ")
}

// visit mutates the conditions of branches, the comparisons that are returned or assigned, and all operands
// of && and ||.
func (in *instrumenter) visit(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.GenDecl:
		return n.Tok != token.CONST
	case *ast.IfStmt:
		in.condition(n.Cond, n.Init)
	case *ast.SwitchStmt:
		for _, clause := range n.Body.List {
			for _, e := range clause.(*ast.CaseClause).List {
				if n.Tag == nil {
					in.condition(e, nil)
				}
			}
		}
	case *ast.ReturnStmt:
		in.comparisons(n.Results)
	case *ast.AssignStmt:
		in.comparisons(n.Rhs)
	case *ast.BinaryExpr:
		if n.Op == token.LAND || n.Op == token.LOR {
			in.operand(n.X, n.Op)
			in.operand(n.Y, n.Op)
		}
	}
	return true
}

// condition makes a condition true, and false. Two kinds of mutants are left out: an error path that is always
// taken, and an && that is always true or an || that is always false, which the mutants of its operands cover.
func (in *instrumenter) condition(e ast.Expr, init ast.Stmt) {
	text, op := in.source(e), operator(e)
	label := text
	if init != nil {
		label = in.source(init) + "; " + text
	}
	if text != "err != nil" && op != token.LAND {
		in.add(e, label, true)
	}
	if text != "err == nil" && op != token.LOR {
		in.add(e, label, false)
	}
}

func (in *instrumenter) comparisons(list []ast.Expr) {
	for _, e := range list {
		switch operator(e) {
		case token.LAND, token.LOR, token.NOT, token.EQL, token.NEQ, token.LSS, token.LEQ, token.GTR, token.GEQ:
			in.condition(e, nil)
		}
	}
}

// operand removes an operand of && or ||, unless it is a part of the same chain.
func (in *instrumenter) operand(e ast.Expr, op token.Token) {
	if operator(e) != op {
		in.add(e, in.source(e), op == token.LAND)
	}
}

func operator(e ast.Expr) token.Token {
	switch e := ast.Unparen(e).(type) {
	case *ast.BinaryExpr:
		return e.Op
	case *ast.UnaryExpr:
		return e.Op
	}
	return token.ILLEGAL
}

// maxLabel bounds a condition in a mutant's name.
const maxLabel = 100

func (in *instrumenter) add(e ast.Expr, label string, value bool) {
	name := fmt.Sprintf("%s: %s => %v", in.scope, strings.TrimSpace(fmt.Sprintf("%.*s", maxLabel, label)), value)
	in.seen[name]++
	if in.seen[name] > 1 {
		name += fmt.Sprintf(" (%d)", in.seen[name])
	}
	m := mutant{number: in.first + len(in.mutants), name: name, key: hash(name, in.function), file: in.file, line: in.positions.Line(e.Pos()), scope: in.scope}
	in.mutants = append(in.mutants, m)
	in.insertions = append(in.insertions,
		insertion{in.positions.Offset(e.Pos()), fmt.Sprintf("mutated(%d, %v, ", m.number, value)}, insertion{in.positions.Offset(e.End()), ")"})
}

// The variables by which a test binary is told which mutant is on, and where to trace the others.
const (
	mutantVariable = "RINGO_MUTANT"
	traceVariable  = "RINGO_MUTANT_TRACE"
)

// switchFile is added to each instrumented package. Its arguments are the package's name and the number of mutants.
const switchFile = `package %s

import (
	"os"
	"strconv"
	"sync/atomic"
)

var (
	mutantOn, _    = strconv.Atoi(os.Getenv("` + mutantVariable + `"))
	mutantTrace, _ = os.OpenFile(os.Getenv("` + traceVariable + `"), os.O_WRONLY|os.O_APPEND, 0)
	mutantTraced   [%d + 1]atomic.Bool
)

func mutated(number int, value, actual bool) bool {
	if number == mutantOn {
		return value
	}
	if mutantTrace != nil && actual != value && !mutantTraced[number].Swap(true) {
		mutantTrace.WriteString(strconv.Itoa(number) + "\n")
	}
	return actual
}
`
