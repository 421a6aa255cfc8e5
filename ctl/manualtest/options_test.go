package manualtest

import (
	"go/ast"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// optionComment matches the comment of an entry of optionNames: the syntax, the meaning and the default.
var optionComment = regexp.MustCompile(`(?s)^(\S+)\n(.+)\.\nDefault: (.+)\.\n$`)

// loaderWords are accepted on the command line, but come from boot loaders. The page describes them by hand.
var loaderWords = []string{"BOOT_IMAGE", "initrd"}

// bootOptions lists the entries of optionNames in cmd/ringo with their comments. It fails if parseOptions
// accepts other options than these.
func bootOptions(t *testing.T, _ []string) string {
	positions, files := source(t, "cmd/ringo/options.go")
	above := map[int]string{} // comments, by the line that follows them
	for _, c := range files[0].Comments {
		above[positions.Position(c.End()).Line+1] = c.Text()
	}
	rows := map[string]string{}
	var accepted []string
	for n := range ast.Preorder(files[0]) {
		switch n := n.(type) {
		case *ast.ValueSpec:
			if n.Names[0].Name != "optionNames" {
				continue
			}
			for _, entry := range n.Values[0].(*ast.CompositeLit).Elts {
				name := unquoted(entry)
				m := optionComment.FindStringSubmatch(above[positions.Position(entry.Pos()).Line])
				require.NotNil(t, m, "the option %s needs a comment with its syntax, meaning and default", name)
				rows[name] = row(code(m[1]), m[3], m[2])
			}
		case *ast.SwitchStmt:
			if n.Tag != nil && types.ExprString(n.Tag) == "key" {
				accepted = append(accepted, caseValues(n)...)
			}
		}
	}
	names := slices.Sorted(maps.Keys(rows))
	require.ElementsMatch(t, slices.Concat(names, loaderWords), accepted, "optionNames and the switch of parseOptions differ")
	out := header("Option", "Default", "Meaning")
	for _, name := range names {
		out += rows[name]
	}
	return out
}

// caseValues returns the strings in the cases of a switch.
func caseValues(s *ast.SwitchStmt) (values []string) {
	for _, clause := range s.Body.List {
		for _, value := range clause.(*ast.CaseClause).List {
			values = append(values, unquoted(value))
		}
	}
	return values
}

func unquoted(literal ast.Expr) string { return strings.Trim(types.ExprString(literal), `"`) }
