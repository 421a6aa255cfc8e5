package manualtest

import (
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "rewrite the generated parts of docs/reference")

var generated = regexp.MustCompile(`(?s)<!-- generated: (\w+)([^\n]*) -->\n.*?<!-- end -->`)

func TestReferenceIsCurrent(t *testing.T) {
	keys := readSchema(t)
	generators := map[string]func(t *testing.T, args []string) string{
		"keys": keys.table, "commands": commands, "routes": routes, "codes": errorCodes, "limits": inputLimits, "alerts": alertKinds,
		"metrics": metrics, "options": bootOptions,
	}
	pages, err := filepath.Glob("../../docs/reference/*.md")
	require.NoError(t, err)
	require.NotEmpty(t, pages)
	for _, page := range pages {
		have, err := os.ReadFile(page)
		require.NoError(t, err)
		want := generated.ReplaceAllStringFunc(string(have), func(part string) string {
			m := generated.FindStringSubmatch(part)
			require.Contains(t, generators, m[1], page)
			return "<!-- generated: " + m[1] + m[2] + " -->\n" + generators[m[1]](t, strings.Fields(m[2])) + "\n<!-- end -->"
		})
		if *update {
			require.NoError(t, os.WriteFile(page, []byte(want), 0o644))
		} else if want != string(have) {
			t.Errorf("%s is stale; run: go test ./ctl/manualtest -update", filepath.Base(page))
		}
	}
	for name := range keys {
		t.Errorf("no marker of bundle.md names the table %s; add PATH=%s to one", name, name)
	}
}

func header(columns ...string) string {
	return row(columns...) + strings.Repeat("|---", len(columns)) + "|\n"
}

func row(cells ...string) string {
	for i, c := range cells {
		cells[i] = strings.ReplaceAll(strings.Join(strings.Fields(c), " "), "|", `\|`)
	}
	return "| " + strings.Join(cells, " | ") + " |\n"
}

func code(text string) string { return "`" + text + "`" }

// source parses the files that match a pattern, without tests.
func source(t *testing.T, pattern string) (positions *token.FileSet, files []*ast.File) {
	names, err := filepath.Glob("../../" + pattern)
	require.NoError(t, err)
	positions = token.NewFileSet()
	for _, name := range names {
		if !strings.HasSuffix(name, "_test.go") {
			file, err := parser.ParseFile(positions, name, nil, parser.ParseComments)
			require.NoError(t, err)
			files = append(files, file)
		}
	}
	return positions, files
}

// declarations returns the blocks of constants or variables of a file.
func declarations(file *ast.File, kind token.Token) (blocks []*ast.GenDecl) {
	for _, decl := range file.Decls {
		if block, ok := decl.(*ast.GenDecl); ok && block.Tok == kind {
			blocks = append(blocks, block)
		}
	}
	return blocks
}
