package limits

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "write the reference page")

const (
	referencePage = "../../docs/reference/limits.md"
	introduction  = `# Limits of input

A node and ` + "`ringoctl`" + ` check these limits while they read, before any work. A refusal names the limit.
The limits of settings are in [ringo.yaml](bundle.md), and in the rules for [VMs](vm-rules.md), [storage](storage-rules.md), [nodes](node-rules.md) and [clusters](cluster-rules.md). This page is generated from ` + "`internal/limits`" + `.
`
)

func TestReferenceListsEveryLimit(t *testing.T) {
	page := introduction
	names, err := filepath.Glob("*.go")
	require.NoError(t, err)
	for _, name := range names {
		if name == "doc.go" || strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		require.NoError(t, err)
		for _, decl := range file.Decls {
			if block, ok := decl.(*ast.GenDecl); ok && block.Tok == token.CONST {
				page += section(t, block)
			}
		}
	}
	if *update {
		require.NoError(t, os.WriteFile(referencePage, []byte(page), 0o644))
	}
	have, err := os.ReadFile(referencePage)
	require.NoError(t, err)
	require.Equal(t, page, string(have), "run: go test ./internal/limits -update")
}

// section renders a block of constants. The first line of its comment is the heading.
func section(t *testing.T, block *ast.GenDecl) string {
	heading, text, _ := strings.Cut(block.Doc.Text(), "\n")
	require.NotEmpty(t, heading, "a block of limits needs a comment")
	out := "\n## " + heading + "\n" + text + "\n| Limit | Of |\n|--:|---|\n"
	for _, spec := range block.Specs {
		limit := spec.(*ast.ValueSpec)
		require.NotNil(t, limit.Doc, "%s needs a comment", limit.Names[0])
		value := strings.NewReplacer(" * ", " ", "_", ",").Replace(types.ExprString(limit.Values[0]))
		require.Regexp(t, `^[0-9,]+( [KMG]iB)?$`, value, "write %s as a number, or a number times a unit", limit.Names[0])
		out += fmt.Sprintf("| %s | %s |\n", value, strings.Join(strings.Fields(limit.Doc.Text()), " "))
	}
	return out
}
