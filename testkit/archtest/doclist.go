package archtest

import (
	"fmt"
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// importList is the paragraph of a package comment, joined into one line, that lists the
// project's packages which the package may import: "Imports allowed: a, b/c." or
// "Imports allowed: none."
var importList = regexp.MustCompile(`^Imports allowed: ([a-z0-9/-]+(?:, [a-z0-9/-]+)*)\.$`)

// UnlistedImports gives the imports of the project's packages that the importer's doc.go does not
// allow, and each doc.go of hv or below without a readable list. Above hv a list is optional, and no list needs to name
// the error codes. It reads the files of every system and build tag, but no tests.
func (t Tree) UnlistedImports() []string {
	var wrong []string
	for _, doc := range t.names() {
		if path.Base(doc) != "doc.go" || strings.Contains(doc, "testdata/") {
			continue
		}
		allowed, ok := t.allowedImports(doc)
		_, hv := layerOf("hv")
		if _, row := layerOf(doc); !ok && row >= 0 && row < hv && !strings.Contains(string(t[doc]), "Imports allowed") {
			continue
		} else if !ok {
			wrong = append(wrong, fmt.Sprintf(`%s needs a paragraph "Imports allowed: a, b/c." or "Imports allowed: none."`, doc))
			continue
		}
		for _, imported := range t.localImports(path.Dir(doc)) {
			if !slices.Contains(allowed, imported) && !within(imported, errorCodes) {
				wrong = append(wrong, fmt.Sprintf("%s imports %s, which %s does not allow", path.Dir(doc), imported, doc))
			}
		}
	}
	return wrong
}

// allowedImports reads the list of a doc.go; ok is false if it has none in the right form.
func (t Tree) allowedImports(doc string) (allowed []string, ok bool) {
	f, err := parser.ParseFile(token.NewFileSet(), doc, t[doc], parser.PackageClauseOnly|parser.ParseComments)
	if err != nil {
		return nil, false
	}
	for paragraph := range strings.SplitSeq(f.Doc.Text(), "\n\n") {
		switch m := importList.FindStringSubmatch(strings.Join(strings.Fields(paragraph), " ")); {
		case m == nil:
		case m[1] == "none":
			return nil, true
		default:
			return strings.Split(m[1], ", "), true
		}
	}
	return nil, false
}

// localImports returns the project's packages that a folder's files import, without its tests.
func (t Tree) localImports(dir string) []string {
	var all []string
	for name, data := range t {
		if path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") || path.Dir(name) != dir {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), name, data, parser.ImportsOnly)
		if err != nil {
			continue // the compiler reports it
		}
		for _, i := range f.Imports {
			p, _ := strconv.Unquote(i.Path.Value)
			if p, ok := local(p); ok {
				all = append(all, p)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}
