package manualtest

import (
	"errors"
	"go/ast"
	"go/token"
	"go/types"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/config/levels"
	"ringo/internal/release"
)

// schema has the rows of each table of keys in api/bundle that no page has listed yet.
type schema map[string][]key

type key struct{ name, comment string }

var tableType = regexp.MustCompile(`^(\[\]key|table)\[`)

func readSchema(t *testing.T) schema {
	s := schema{}
	positions, files := source(t, "api/bundle/*.go")
	for _, file := range files {
		above := map[int]string{} // comments, by the line that follows them
		for _, c := range file.Comments {
			text, _, _ := strings.Cut("\n"+c.Text(), "\nAPI: ")
			above[positions.Position(c.End()).Line+1] = strings.Join(strings.Fields(text), " ")
		}
		for _, block := range declarations(file, token.VAR) {
			table := block.Specs[0].(*ast.ValueSpec).Names[0].Name
			ast.Inspect(block, func(n ast.Node) bool {
				if list, ok := n.(*ast.CompositeLit); ok && list.Type != nil && tableType.MatchString(types.ExprString(list.Type)) {
					for _, e := range list.Elts {
						first := e.(*ast.CompositeLit).Elts[0]
						if named, ok := first.(*ast.KeyValueExpr); ok {
							first = named.Value
						}
						name := strings.Trim(types.ExprString(first), `"`)
						s[table] = append(s[table], key{name, above[positions.Position(e.Pos()).Line]})
					}
				}
				return true
			})
		}
	}
	delete(s, "topKeys") // these are the page's sections
	return s
}

var keyComment = regexp.MustCompile(`^(.*?)\.?(?: (?:Default: (.*)|(Required.*))\.)?$`)

// table lists the keys of the arguments, each of which is PATH=TABLE.
func (s schema) table(t *testing.T, args []string) string {
	out := header("Key", "Value", "Default", "Since", "Meaning")
	for _, arg := range args {
		parent, table, _ := strings.Cut(arg, "=")
		require.Contains(t, s, table)
		for _, k := range s[table] {
			path := parent + "." + k.name
			if k.comment == "" && (expected(path, "{x: 1}") == "" || expected(path+"[]", "{x: 1}") == "" && isList(path)) {
				continue // it only holds other keys
			}
			require.NotEmpty(t, k.comment, "the row of %s in %s needs a comment", k.name, table)
			m := keyComment.FindStringSubmatch(k.comment)
			level := max(release.Level01, levels.Added(nil, []byte(strings.ReplaceAll(path, "[]", "")+": x")).Level)
			short := strings.TrimPrefix(strings.TrimPrefix(path, "node."), "vms[].")
			out += row(code(short), values(path), m[2]+strings.Replace(m[3], "R", "r", 1), level.String(), m[1])
		}
		delete(s, table)
	}
	return out
}

// refusal returns the parser's message about a value of a key.
func refusal(path, value string) string {
	for _, name := range slices.Backward(strings.Split(path, ".")) {
		name, list := strings.CutSuffix(name, "[]")
		if list {
			value = "[" + value + "]"
		}
		value = "{" + name + ": " + value + "}"
	}
	var problems bundle.Problems
	errors.As(bundle.Make(io.Discard, []byte(value), func(string) ([]byte, error) { return []byte("x"), nil }), &problems)
	for _, p := range problems {
		if p.Key == strings.ReplaceAll(path, "[]", "[0]") && p.Err != bundle.ErrMissing {
			return p.Msg
		}
	}
	return ""
}

func expected(path, value string) string {
	_, what, _ := strings.Cut(refusal(path, value), "expected ")
	return what
}

func isList(path string) bool { return strings.HasPrefix(expected(path, "{}"), "a list, ") }

var (
	listLimit = regexp.MustCompile(`at most (\d+) are allowed`)
	nameRule  = regexp.MustCompile(`a name of 1 to (\d+) letters.*`)
	wordy     = strings.NewReplacer("a number from ", "", "a time with its unit, such as 500ms or 2s, from ", "", "one of ", "", "h0m0s", "h", "m0s", "m")
)

// values says what a key takes. It asks the parser, so a range is written only where it is checked.
func values(path string) string {
	if isList(path) {
		limit := listLimit.FindStringSubmatch(refusal(path, "["+strings.Repeat("a,", 2000)+"]"))
		each := values(path + "[]")
		if limit != nil {
			return strings.TrimSuffix("list of up to "+limit[1]+": "+each, ": ")
		}
	}
	what := expected(path, "{}")
	if strings.HasPrefix(what, "a size") || strings.HasPrefix(what, "a time such") {
		what = expected(path, "70000T") // exceeds every size, and is no time
	}
	return wordy.Replace(nameRule.ReplaceAllString(what, "a name of up to $1 characters"))
}
