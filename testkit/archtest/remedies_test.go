package archtest

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path"
	"regexp"
	"slices"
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

// mayNameRingoctl lists the files and folders of a node whose strings may name ringoctl, each with the reason.
var mayNameRingoctl = map[string]string{
	"api/advice":                      "it has the command line's wording",
	"api/bundle":                      "its problems concern ringo.yaml and bundles, which people write for ringoctl",
	"api/keys":                        "only ringoctl has the key folder, and only it rotates keys",
	"control/backup/folder.go":        "only ringoctl reads a backup folder",
	"control/backup/replace.go":       "only ringoctl shows TargetError.Flag",
	"control/vm/define/appliance.go":  "only ringoctl checks the chunks of an appliance",
	"control/alert/notify":            "mails and webhooks have only text",
	"control/alert/refusal.go":        "mails and webhooks have only text",
	"frontend/adopt":                  "the text is for a person who has no page yet",
	"frontend/console":                "its help refers to ringoctl",
	"frontend/facts":                  "only ringoctl and the console print it",
	"node/migration":                  "the migration protocol carries obstacles as text",
	"node/store/nvram.go":             "the log has only text",
	"storage/iscsi/login.go":          "the state of a path has only text",
	"control/imports/job.go":          taskResult,
	"control/pools/adopt.go":          taskResult,
	"control/pools/encryption.go":     taskResult,
	"control/replica/failovertest.go": taskResult,
	"control/replica/promote.go":      taskResult,
	"control/replica/reverse.go":      "the note on a VM's snapshots is collected as text, with the other notes of a reversal",
	"node/install/replace.go":         taskResult,
}

const taskResult = "the result of a task has only text"

// A node's texts also reach the page. Advice that names ringoctl must therefore be a remedy, which the page can word
// for itself.
func TestNodesDoNotNameRingoctl(t *testing.T) {
	notOnNodes := []string{"cmd", "ctl", "qemu-tests", "testkit"}
	unused := maps.Clone(mayNameRingoctl)
	for name, text := range tree(t) {
		inside := func(folder string) bool { return within(name, folder) }
		if path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") || slices.ContainsFunc(notOnNodes, inside) {
			continue
		}
		found := stringsNamingRingoctl(t, name, text)
		if len(found) == 0 {
			continue
		}
		maps.DeleteFunc(unused, func(exception, _ string) bool { return inside(exception) })
		if !slices.ContainsFunc(slices.Collect(maps.Keys(mayNameRingoctl)), inside) {
			t.Errorf("%v: a string names ringoctl; suggest a remedy of api/errcode/remedy", found)
		}
	}
	assert.Empty(t, unused, "these exceptions are no longer needed")
}

// stringsNamingRingoctl returns the positions of a file's strings that name ringoctl. It skips struct tags, which
// document the API.
func stringsNamingRingoctl(t *testing.T, name string, text []byte) (found []token.Position) {
	if !bytes.Contains(text, []byte("ringoctl")) {
		return nil
	}
	files := token.NewFileSet()
	f, err := parser.ParseFile(files, name, text, parser.SkipObjectResolution)
	require.NoError(t, err)
	tags := map[*ast.BasicLit]bool{}
	for n := range ast.Preorder(f) {
		switch n := n.(type) {
		case *ast.Field:
			tags[n.Tag] = true
		case *ast.BasicLit:
			if !tags[n] && strings.Contains(n.Value, "ringoctl") {
				found = append(found, files.Position(n.Pos()))
			}
		}
	}
	return found
}
