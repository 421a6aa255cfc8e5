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

// UnsafeAfterPanic returns the places in some packages, and below them, that must not be there if a node is to survive
// their panics:
//
//   - a go statement or a sync.WaitGroup, after whose panic a waiter would hang or use an incomplete result,
//   - an unlock that is not deferred.
func (t Tree) UnsafeAfterPanic(packages []string) []string {
	return t.find(packages, unwatchedGoroutine, undeferredUnlock)
}

// UndeferredUnlocks returns the places in some packages, and below them, at which a recovered panic would leave a lock held.
func (t Tree) UndeferredUnlocks(packages []string) []string {
	return t.find(packages, undeferredUnlock)
}

// A syntaxRule returns the part of a node that breaks it, and the remedy.
type syntaxRule func(ast.Node) (at ast.Node, problem string)

func (t Tree) find(packages []string, rules ...syntaxRule) []string {
	var wrong []string
	for _, name := range t.names() {
		below := func(p string) bool { return strings.HasPrefix(Module+"/"+name, p+"/") }
		if path.Ext(name) != ".go" || supportsTests(name) || !slices.ContainsFunc(packages, below) {
			continue
		}
		files := token.NewFileSet()
		f, err := parser.ParseFile(files, name, t[name], parser.SkipObjectResolution)
		if err != nil {
			wrong = append(wrong, err.Error())
			continue
		}
		ast.Inspect(f, func(n ast.Node) bool {
			for _, rule := range rules {
				if at, problem := rule(n); problem != "" {
					wrong = append(wrong, fmt.Sprintf("%s:%d: %s", name, files.Position(at.Pos()).Line, problem))
				}
			}
			return true
		})
	}
	return wrong
}

// supportsTests reports whether a file is a test, or in a package that only tests and benchmarks import.
func supportsTests(name string) bool {
	return strings.HasSuffix(name, "_test.go") || strings.Contains(name, "test/") || strings.Contains(name, "bench/")
}

func unwatchedGoroutine(n ast.Node) (at ast.Node, problem string) {
	switch n := n.(type) {
	case *ast.GoStmt:
		return n, "use panics.Go, or a panics.Group"
	case *ast.SelectorExpr:
		if types.ExprString(n) == "sync.WaitGroup" {
			return n, "use a panics.Group"
		}
	}
	return nil, ""
}

func undeferredUnlock(n ast.Node) (at ast.Node, problem string) {
	var statements []ast.Stmt
	switch n := n.(type) {
	case *ast.BlockStmt:
		statements = n.List
	case *ast.CaseClause:
		statements = n.Body
	case *ast.CommClause:
		statements = n.Body
	}
	for i, s := range statements {
		// A block may begin with an unlock: it gives up a lock that it has just taken, or that its caller holds.
		if i > 0 && isUnlock(s) {
			return s, "defer the unlock, or use locked.Do"
		}
	}
	return nil, ""
}

func isUnlock(s ast.Stmt) bool {
	e, ok := s.(*ast.ExprStmt)
	if !ok {
		return false
	}
	text := types.ExprString(e.X)
	return text == "unlock()" || strings.HasSuffix(text, ".Unlock()") || strings.HasSuffix(text, ".RUnlock()")
}
