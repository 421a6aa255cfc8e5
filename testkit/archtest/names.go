package archtest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"strings"
)

var (
	codeSpan   = regexp.MustCompile("`[^`\n]+`")
	fileName   = regexp.MustCompile(`(?:^|[\s(` + "`" + `])((?:[a-z0-9-]+/)*[a-z][a-z0-9_]*\.(?:go\.txt|go|s|sh|tsx?))\b`)
	folderName = regexp.MustCompile("^`([a-z0-9-]+(?:/[a-z0-9-]+)+)/?`$")
	// symbolName is package.Name or Type.member. The capital tells it from a key of ringo.yaml.
	symbolName = regexp.MustCompile(`(?:^|[^\w.])([A-Za-z]\w*)\.((?:[a-z][a-z0-9]*)?[A-Z]\w*)`)
	testName   = regexp.MustCompile(`\b(?:Test|Fuzz|Benchmark)[A-Z]\w*\b\*?`)
)

// index holds the names that the tree's code has.
type index struct {
	paths       map[string]bool // of files and folders, and each of their endings after a slash
	identifiers map[string]bool
	owners      map[string]bool // names of packages and types
	members     map[string]bool // "package.Name" as declared or as used, and "Type" + "." for each type
	comments    map[string][]string
}

// StaleNames returns the files, packages, symbols and tests that the manual or a Go comment names,
// and that do not exist. foreign reports whether a name is another project's.
func (t Tree) StaleNames(foreign func(name string) bool) (wrong []string) {
	x := t.index()
	for _, name := range t.names() {
		texts := x.comments[name]
		if path.Ext(name) == ".md" && !strings.Contains(name, "testdata/") {
			texts = codeSpan.FindAllString(string(t[name]), -1)
		}
		for _, text := range texts {
			for _, stale := range x.stale(text, foreign) {
				wrong = append(wrong, fmt.Sprintf("%s names %s, which does not exist", name, stale))
			}
		}
	}
	return wrong
}

func (x *index) stale(text string, foreign func(string) bool) (names []string) {
	for _, m := range fileName.FindAllStringSubmatch(text, -1) {
		if !x.paths[m[1]] && !foreign(m[1]) {
			names = append(names, m[1])
		}
	}
	if m := folderName.FindStringSubmatch(text); m != nil && !x.paths[m[1]] && !foreign(m[1]) {
		if _, row := layerOf(m[1]); row >= 0 {
			names = append(names, m[1])
		}
	}
	for _, m := range symbolName.FindAllStringSubmatch(text, -1) {
		// A type may have its member by embedding, so any identifier of that name will do.
		if x.owners[m[1]] && !x.members[m[1]+"."+m[2]] && !(x.members[m[1]+"."] && x.identifiers[m[2]]) && !foreign(m[1]+"."+m[2]) {
			names = append(names, m[1]+"."+m[2])
		}
	}
	for _, test := range testName.FindAllString(text, -1) {
		if !x.identifiers[test] && !x.beginsTest(strings.TrimSuffix(test, "*")) {
			names = append(names, test)
		}
	}
	return names
}

// beginsTest reports whether "go test -run" would find a test by a name.
func (x *index) beginsTest(prefix string) bool {
	for id := range x.identifiers {
		if strings.HasPrefix(id, prefix) {
			return true
		}
	}
	return false
}

func (t Tree) index() *index {
	x := &index{map[string]bool{}, map[string]bool{}, map[string]bool{}, map[string]bool{}, map[string][]string{}}
	for name, data := range t {
		for p := name; p != "."; p = path.Dir(p) {
			for end, more := p, true; more; _, end, more = strings.Cut(end, "/") {
				x.paths[end] = true
			}
		}
		if path.Ext(name) != ".go" || strings.Contains(name, "testdata/") {
			continue
		}
		if f, err := parser.ParseFile(token.NewFileSet(), name, data, parser.ParseComments|parser.SkipObjectResolution); err == nil {
			x.add(name, f)
		}
	}
	return x
}

func (x *index) add(name string, f *ast.File) {
	pkg := strings.TrimSuffix(f.Name.Name, "_test")
	x.owners[pkg] = true
	for _, group := range f.Comments {
		x.comments[name] = append(x.comments[name], group.Text())
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Ident:
			x.identifiers[n.Name] = true
		case *ast.FuncDecl:
			if n.Recv == nil {
				x.members[pkg+"."+n.Name.Name] = true
			}
		case *ast.ValueSpec:
			for _, id := range n.Names {
				x.members[pkg+"."+id.Name] = true
			}
		case *ast.TypeSpec:
			x.members[pkg+"."+n.Name.Name] = true
			x.owners[n.Name.Name], x.members[n.Name.Name+"."] = true, true
		case *ast.SelectorExpr: // also of another module's package with the same name
			if left, ok := n.X.(*ast.Ident); ok {
				x.members[left.Name+"."+n.Sel.Name] = true
			}
		}
		return true
	})
}
