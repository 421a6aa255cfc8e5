package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
)

// underLock follows a statement on its line, so that reports and the compiler's profile keep their line numbers.
const underLock = "; plantedUnderLock()"

// plantUnderLocks returns the text of a Go file with underLock after each statement that takes a lock.
func plantUnderLocks(name string, text []byte) ([]byte, error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, name, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	var offsets []int
	ast.Inspect(file, func(node ast.Node) bool {
		for _, last := range lockings(statementsOf(node)) {
			offsets = append(offsets, positions.Position(last.End()).Offset)
		}
		return !onlyLocks(node)
	})
	slices.Sort(offsets)
	text = slices.Clone(text)
	for _, at := range slices.Backward(offsets) {
		text = slices.Insert(text, at, []byte(underLock)...)
	}
	return text, nil
}

// onlyLocks reports whether a node is a function that takes a lock for its caller, which defers the unlock.
func onlyLocks(node ast.Node) bool {
	f, ok := node.(*ast.FuncDecl)
	return ok && f.Name.Name == "lock"
}

func statementsOf(node ast.Node) []ast.Stmt {
	switch n := node.(type) {
	case *ast.BlockStmt:
		return n.List
	case *ast.CaseClause:
		return n.Body
	case *ast.CommClause:
		return n.Body
	}
	return nil
}

// lockings returns each statement that takes a lock, or the defer that follows it: nothing can panic between the two.
func lockings(list []ast.Stmt) (found []ast.Stmt) {
	for i, s := range list {
		if !takesLock(s) {
			continue
		}
		if i+1 < len(list) {
			if unlock, ok := list[i+1].(*ast.DeferStmt); ok {
				s = unlock
			}
		}
		found = append(found, s)
	}
	return found
}

func takesLock(s ast.Stmt) bool {
	statement, ok := s.(*ast.ExprStmt)
	if !ok {
		return false
	}
	call, ok := statement.X.(*ast.CallExpr)
	if !ok {
		return false
	}
	method, ok := call.Fun.(*ast.SelectorExpr)
	return ok && (method.Sel.Name == "Lock" || method.Sel.Name == "RLock")
}
