package archtest

import (
	"fmt"
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Requirements compares go.mod with what the tree imports: a module that it
// imports is listed as direct, and every other one is marked as indirect.
func (t Tree) Requirements() []string {
	indirect := map[string]bool{} // by module
	for line := range strings.Lines(string(t["go.mod"])) {
		words := strings.Fields(strings.TrimPrefix(strings.TrimSpace(line), "require "))
		if len(words) >= 2 && strings.HasPrefix(words[1], "v") {
			indirect[words[0]] = strings.HasSuffix(strings.TrimSpace(line), "// indirect")
		}
	}
	used := t.importedModules(indirect)
	var wrong []string
	for module, marked := range indirect {
		switch {
		case marked && used[module]:
			wrong = append(wrong, fmt.Sprintf("go.mod marks %s as indirect, but the tree imports it", module))
		case !marked && !used[module]:
			wrong = append(wrong, fmt.Sprintf("go.mod requires %s, which nothing imports", module))
		}
	}
	slices.Sort(wrong)
	return wrong
}

// importedModules returns which of the modules have a package that the tree imports.
func (t Tree) importedModules(modules map[string]bool) map[string]bool {
	used := map[string]bool{}
	for name, data := range t {
		if path.Ext(name) != ".go" || strings.Contains(name, "testdata/") {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), name, data, parser.ImportsOnly)
		if err != nil {
			continue // the compiler tells
		}
		for _, i := range f.Imports {
			p, _ := strconv.Unquote(i.Path.Value)
			for ; p != "."; p = path.Dir(p) {
				if _, ok := modules[p]; ok {
					used[p] = true
					break
				}
			}
		}
	}
	return used
}
