package archtest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"slices"
	"strings"
)

// maxParallelValues is the most values on the right of one assignment. With more, a reader has to count
// commas to see which value goes where.
const maxParallelValues = 3

// HiddenStatements returns the places in Go files where a statement lacks a line of its own:
//
//   - an if or switch that begins with a statement which its condition does not test,
//   - an assignment of more than maxParallelValues values,
//   - several statements of a block on one line.
func (t Tree) HiddenStatements() []string {
	var wrong []string
	for _, name := range t.names() {
		if path.Ext(name) != ".go" || strings.Contains(name, "testdata/") {
			continue
		}
		files := token.NewFileSet()
		f, err := parser.ParseFile(files, name, t[name], parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			wrong = append(wrong, err.Error())
			continue
		}
		if ast.IsGenerated(f) {
			continue
		}
		ast.Inspect(f, func(n ast.Node) bool {
			if problem := hiddenStatement(files, n); problem != "" {
				wrong = append(wrong, fmt.Sprintf("%s:%d: %s", name, files.Position(n.Pos()).Line, problem))
			}
			return true
		})
	}
	return wrong
}

// hiddenStatement says how n hides a statement, or returns "".
func hiddenStatement(files *token.FileSet, n ast.Node) string {
	switch n := n.(type) {
	case *ast.IfStmt:
		if n.Init != nil && !feedsCondition(n.Init, n.Cond) {
			return "the statement before the condition belongs on a line of its own"
		}
	case *ast.SwitchStmt:
		if n.Init != nil && !feedsCondition(n.Init, switchConditions(n)...) {
			return "the statement before the cases belongs on a line of its own"
		}
	case *ast.AssignStmt:
		if len(n.Rhs) > maxParallelValues {
			return fmt.Sprintf("%d values are assigned at once; give each a line", len(n.Rhs))
		}
	case *ast.BlockStmt:
		if shareLine(files, n.List) {
			return "several statements share a line"
		}
	}
	return ""
}

// feedsCondition reports whether init is Go's idiom of fetching a value and testing it, as in
// "if err := f(); err != nil". A call, a send or an increment is an effect instead, and reads as conditional.
func feedsCondition(init ast.Stmt, conditions ...ast.Expr) bool {
	assign, ok := init.(*ast.AssignStmt)
	if !ok || assign.Tok != token.DEFINE && assign.Tok != token.ASSIGN {
		return false
	}
	tested := 0
	for _, target := range assign.Lhs {
		if slices.ContainsFunc(conditions, func(condition ast.Expr) bool { return mentions(condition, target) }) {
			tested++
		}
	}
	// "a, b = x, y" is two assignments that outlive the if, so one tested value does not excuse the other.
	if assign.Tok == token.ASSIGN && len(assign.Rhs) > 1 {
		return tested == len(assign.Lhs)
	}
	return tested > 0
}

// switchConditions returns the tag of a switch and the expressions of its cases.
func switchConditions(s *ast.SwitchStmt) []ast.Expr {
	var conditions []ast.Expr
	if s.Tag != nil {
		conditions = append(conditions, s.Tag)
	}
	for _, clause := range s.Body.List {
		conditions = append(conditions, clause.(*ast.CaseClause).List...)
	}
	return conditions
}

// mentions reports whether target is a part of the expression.
func mentions(expression, target ast.Expr) bool {
	text := types.ExprString(target)
	found := false
	var visit func(n ast.Node) bool
	visit = func(n ast.Node) bool {
		if part, ok := n.(ast.Expr); ok && types.ExprString(part) == text {
			found = true
		}
		if selector, ok := n.(*ast.SelectorExpr); ok { // the field x.n is not the variable n
			ast.Inspect(selector.X, visit)
			return false
		}
		return !found
	}
	ast.Inspect(expression, visit)
	return found
}

// shareLine reports whether a statement begins on the line on which the one before it ends.
func shareLine(files *token.FileSet, statements []ast.Stmt) bool {
	for i := 1; i < len(statements); i++ {
		if files.Position(statements[i-1].End()).Line == files.Position(statements[i].Pos()).Line {
			return true
		}
	}
	return false
}
