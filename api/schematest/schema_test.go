package schematest

import (
	"cmp"
	"flag"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
)

var update = flag.Bool("update", false, "rewrite the generated files")

const (
	root   = "../../"
	banner = "// Code generated from the rows of api/bundle by \"go test ./api/schematest -update\". DO NOT EDIT.\n\n"
)

func TestGeneratedFilesAreCurrent(t *testing.T) {
	all := readSchema(t)
	for name, text := range map[string]string{
		"api/v1/definition_generated.go":               apiTypes(t, all),
		"control/vm/vms/definition_generated.go":       conversion(t, all),
		"frontend/web/src/vm/schema.ts":                pageSchema(all),
		"cmd/terraform-provider-ringo/vm_generated.go": providerSchema(all),
	} {
		want := []byte(banner + text)
		if strings.HasSuffix(name, ".go") {
			var err error
			want, err = format.Source(want)
			require.NoError(t, err, name)
		}
		if *update {
			require.NoError(t, os.WriteFile(root+name, want, 0o644))
			continue
		}
		have, err := os.ReadFile(root + name)
		require.NoError(t, err)
		if string(have) != string(want) {
			t.Errorf("%s is stale; run: go test ./api/schematest -update", name)
		}
	}
}

// key is a row of api/bundle, with its comment and its field.
type key struct {
	bundle.Setting
	name    string       // the last part of Path
	parent  string       // the other parts
	manual  string       // the text for the manual
	apiText string       // the text for the API, if the row has one
	owner   reflect.Type // the struct into which the row reads, such as bundle.Disk
	// field is the field of owner with the letters of name. It is zero if there is none.
	field reflect.StructField
}

func readSchema(t *testing.T) (all []key) {
	comments := readComments(t)
	owners := map[string]reflect.Type{"": reflect.TypeFor[bundle.VM]()}
	for _, s := range bundle.Settings() {
		k := key{Setting: s, name: s.Path}
		if i := strings.LastIndex(s.Path, "."); i >= 0 {
			k.parent, k.name = s.Path[:i], s.Path[i+1:]
		}
		k.owner = owners[k.parent]
		letters := strings.ReplaceAll(k.name, "-", "")
		k.field, _ = k.owner.FieldByNameFunc(func(name string) bool { return strings.EqualFold(name, letters) })
		if s.Kind == bundle.KindKeys {
			require.NotNil(t, k.field.Type, "%s needs a field for the key %s", k.owner, k.name)
			owners[s.Path] = element(k.field.Type)
		}
		manual, api, _ := strings.Cut("\n"+comments[k.owner.Name()+"."+k.name], "\nAPI: ")
		k.manual, k.apiText = oneLine(manual), oneLine(api)
		all = append(all, k)
	}
	return all
}

// readComments returns the comment above each row of a table, by type and key, such as Disk.rate.
func readComments(t *testing.T) map[string]string {
	names, err := filepath.Glob(root + "api/bundle/*.go")
	require.NoError(t, err)
	comments, positions := map[string]string{}, token.NewFileSet()
	for _, name := range names {
		file, err := parser.ParseFile(positions, name, nil, parser.ParseComments)
		require.NoError(t, err)
		above := map[int]string{} // by the line that follows the comment
		for _, c := range file.Comments {
			above[positions.Position(c.End()).Line+1] = c.Text()
		}
		for n := range ast.Preorder(file) {
			list, ok := n.(*ast.CompositeLit)
			if !ok {
				continue
			}
			table, ok := list.Type.(*ast.IndexExpr)
			if !ok || types.ExprString(table.X) != "table" {
				continue
			}
			for _, row := range list.Elts {
				first := row.(*ast.CompositeLit).Elts[0].(*ast.KeyValueExpr)
				require.Equal(t, "name", types.ExprString(first.Key), "%v: a row begins with its name", positions.Position(row.Pos()))
				key := strings.Trim(types.ExprString(first.Value), `"`)
				comments[types.ExprString(table.Index)+"."+key] = above[positions.Position(row.Pos()).Line]
			}
		}
	}
	return comments
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// element returns the type of a list's entries or of a pointer's target. Any other type is returned as it is.
func element(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Slice || t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// plainText returns the manual's text without its markup.
func (k key) plainText() string { return strings.NewReplacer("`", "", "**", "").Replace(k.manual) }

func (k key) required() bool { return strings.HasSuffix(k.manual, " Required.") }

var statedDefault = regexp.MustCompile("Default: (?:`([^`]+)`|(\\d+))\\.$")

// defaultText returns the default as ringo.yaml spells it. It returns "" if the default is no fixed value.
func (k key) defaultText() string {
	m := statedDefault.FindStringSubmatch(k.manual)
	if m == nil || k.Kind == bundle.KindOther || bundle.SettingAt(m[1]).Path != "" {
		return ""
	}
	return cmp.Or(m[1], m[2])
}

// acceptsZero reports whether false or 0 is a value of the key. Otherwise a field that is zero means an omitted key.
func (k key) acceptsZero() bool {
	switch k.Kind {
	case bundle.KindBool:
		return true
	case bundle.KindNumber, bundle.KindSize, bundle.KindDuration:
		return k.Min <= 0
	}
	return false
}
