package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestEachFrontEndWordsEachRemedy(t *testing.T) {
	files := tree(t)
	firstGroups := func(file, pattern string) (found []string) {
		for _, match := range regexp.MustCompile(pattern).FindAllSubmatch(files[file], -1) {
			found = append(found, string(match[1]))
		}
		require.NotEmpty(t, found, file)
		return found
	}
	const declared = "api/errcode/remedy/remedy.go"
	assert.ElementsMatch(t, firstGroups(declared, `(\w+) += errcode\.Remedy`), firstGroups("api/advice/commandline.go", `remedy\.(\w+):`))
	assert.ElementsMatch(t, firstGroups(declared, `Name: "(.+)"`), firstGroups("frontend/web/src/remedies.ts", `(?m)^\t"?([a-z-]+)"?:`))
}

// Advice in an error's own words reaches the page too, whose user has no command line.
func TestAdviceThatNamesACommandIsARemedy(t *testing.T) {
	commandOrFlag := regexp.MustCompile(`ringoctl|--[a-z]`)
	for name, text := range tree(t) {
		if path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") || within(name, "ctl") || !commandOrFlag.Match(text) {
			continue
		}
		files := token.NewFileSet()
		f, err := parser.ParseFile(files, name, text, parser.SkipObjectResolution)
		require.NoError(t, err)
		source := func(n ast.Node) []byte { return text[files.Position(n.Pos()).Offset:files.Position(n.End()).Offset] }
		for n := range ast.Preorder(f) {
			call, ok := n.(*ast.CallExpr)
			if ok && len(call.Args) == 2 && takesAdvice.Match(source(call.Fun)) && commandOrFlag.Match(source(call.Args[1])) {
				t.Errorf("%v: the advice names a command or a flag; suggest a remedy of api/errcode/remedy", files.Position(call.Pos()))
			}
		}
	}
}

var takesAdvice = regexp.MustCompile(`^errcode\.\w+\.(New|Wrap)$`)
