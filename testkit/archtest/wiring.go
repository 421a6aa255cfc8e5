package archtest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"regexp"
	"slices"
	"strings"
)

// allowedSetter is the only setter that the package control calls. A node's membership exists before the transport
// to the other members, because the transport looks up their addresses in it.
const allowedSetter = "SetDialer"

var setterName = regexp.MustCompile(`^Set[A-Z]`)

// LateWiring returns the places in control where a part gets a dependency after its construction:
//
//   - an exported method without results, other than Run, that stores a parameter in its receiver, unless the
//     parameter is plain data,
//   - in the package control itself, a call of a method SetX, or an assignment to a field of a part.
//
// Tests and the packages that support them are exempt.
func (t Tree) LateWiring() []string {
	var wrong []string
	for _, name := range t.names() {
		folder := path.Dir(name)
		isTest := strings.HasSuffix(name, "_test.go") || strings.HasSuffix(folder, "test")
		if !strings.HasPrefix(name, "control/") || path.Ext(name) != ".go" || isTest {
			continue
		}
		files := token.NewFileSet()
		f, err := parser.ParseFile(files, name, t[name], parser.SkipObjectResolution)
		if err != nil {
			wrong = append(wrong, err.Error())
			continue
		}
		ast.Inspect(f, func(n ast.Node) bool {
			if isSetter(n) || folder == "control" && changesPart(n) {
				line := files.Position(n.Pos()).Line
				wrong = append(wrong, fmt.Sprintf("%s:%d: pass the dependency when the part is constructed", name, line))
			}
			return true
		})
	}
	return wrong
}

// changesPart reports whether n calls a setter, or assigns to a field of a field, as in x.Tasks.Ended = f.
func changesPart(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.CallExpr:
		method, ok := n.Fun.(*ast.SelectorExpr)
		return ok && setterName.MatchString(method.Sel.Name) && method.Sel.Name != allowedSetter
	case *ast.AssignStmt:
		return slices.ContainsFunc(n.Lhs, func(target ast.Expr) bool {
			field, ok := target.(*ast.SelectorExpr)
			if ok {
				_, ok = field.X.(*ast.SelectorExpr)
			}
			return ok
		})
	}
	return false
}

// isSetter reports whether n declares an exported method without results that stores a dependency in its receiver.
func isSetter(n ast.Node) bool {
	method, ok := n.(*ast.FuncDecl)
	if !ok || method.Recv == nil || len(method.Recv.List[0].Names) == 0 {
		return false
	}
	if !method.Name.IsExported() || method.Type.Results != nil {
		return false
	}
	if method.Name.Name == "Run" { // its parameters serve only the goroutines that it runs
		return false
	}
	dependencies := map[string]bool{}
	for _, parameter := range method.Type.Params.List {
		for _, name := range parameter.Names {
			dependencies[name.Name] = !isPlainData(parameter.Type)
		}
	}
	receiver := method.Recv.List[0].Names[0].Name
	for n := range ast.Preorder(method.Body) {
		for field, value := range stores(n) {
			if strings.HasPrefix(field, receiver+".") && dependencies[strings.TrimPrefix(value, "&")] {
				return true
			}
		}
	}
	return false
}

// stores maps each target of "a = b", "a = append(a, b)" or "a.Store(b)" to its b.
func stores(n ast.Node) map[string]string {
	stored := map[string]string{}
	switch n := n.(type) {
	case *ast.AssignStmt:
		for i, value := range n.Rhs {
			if call, ok := value.(*ast.CallExpr); ok && types.ExprString(call.Fun) == "append" {
				value = call.Args[len(call.Args)-1]
			}
			if field, ok := n.Lhs[i].(*ast.SelectorExpr); ok {
				stored[types.ExprString(field)] = types.ExprString(value)
			}
		}
	case *ast.CallExpr:
		if method, ok := n.Fun.(*ast.SelectorExpr); ok && method.Sel.Name == "Store" && len(n.Args) == 1 {
			stored[types.ExprString(method.X)] = types.ExprString(n.Args[0])
		}
	}
	return stored
}

// isPlainData reports whether a type is predeclared, is a type of the API or of the package time, or is a list of these.
func isPlainData(typ ast.Expr) bool {
	name := strings.TrimLeft(types.ExprString(typ), ".[]*")
	return types.Universe.Lookup(name) != nil || strings.HasPrefix(name, "v1.") || strings.HasPrefix(name, "time.")
}
