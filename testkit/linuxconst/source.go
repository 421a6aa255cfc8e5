package linuxconst

import (
	"errors"
	"go/ast"
	"go/constant"
	goparser "go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"strings"
)

// Constant is an integer constant of Ringo, or the offset of a structure's field.
type Constant struct {
	Name  string
	Value uint64
	At    token.Position
	Linux string // what its comment names; "" if nothing
	// Derived says that it is made of other constants, without a number of its own.
	Derived bool
}

// Source reads Ringo's packages as far as their constants need.
type Source struct {
	root     string
	files    *token.FileSet
	packages map[string]*sourcePackage
}

type sourcePackage struct {
	types   *types.Package
	linux   map[token.Pos]string // the comments of names
	derived map[token.Pos]bool
	idents  map[*ast.Ident]types.Object
}

// NewSource reads below the module's root.
func NewSource(root string) *Source {
	return &Source{root: root, files: token.NewFileSet(), packages: map[string]*sourcePackage{}}
}

// Import implements types.Importer for the packages with the architecture's constants.
func (s *Source) Import(path string) (*types.Package, error) {
	if dir, ok := strings.CutPrefix(path, "ringo/"); ok && (dir == "x86" || dir == "drivers/pci") {
		return s.load(dir).types, nil
	}
	return nil, errors.ErrUnsupported
}

var counterpart = regexp.MustCompile(`\bLinux: ([^;\n]+)`)

func (s *Source) load(dir string) *sourcePackage {
	if p := s.packages[dir]; p != nil {
		return p
	}
	p := &sourcePackage{linux: map[token.Pos]string{}, derived: map[token.Pos]bool{}, idents: map[*ast.Ident]types.Object{}}
	note := func(names []*ast.Ident, comment *ast.CommentGroup) {
		if m := counterpart.FindStringSubmatch(comment.Text()); m != nil && len(names) == 1 {
			p.linux[names[0].Pos()] = strings.TrimSpace(m[1])
		}
	}
	var files []*ast.File
	names, _ := filepath.Glob(filepath.Join(s.root, dir, "*.go"))
	for _, name := range names {
		f, err := goparser.ParseFile(s.files, name, nil, goparser.ParseComments|goparser.SkipObjectResolution)
		if err != nil || strings.HasSuffix(name, "_test.go") {
			continue
		}
		files = append(files, f)
		for n := range ast.Preorder(f) {
			switch n := n.(type) {
			case *ast.ValueSpec:
				note(n.Names, n.Comment)
				p.derived[n.Pos()] = len(n.Values) == 1 && !hasNumber(n.Values[0])
			case *ast.Field:
				note(n.Names, n.Comment)
			}
		}
	}
	// Missing imports are errors, which leave the constants intact.
	config := types.Config{Importer: s, Error: func(error) {}}
	p.types, _ = config.Check(dir, s.files, files, &types.Info{Defs: p.idents})
	s.packages[dir] = p
	return p
}

func hasNumber(e ast.Expr) bool {
	for n := range ast.Preorder(e) {
		if _, is := n.(*ast.BasicLit); is {
			return true
		}
	}
	return false
}

// Constants returns the integer constants of a package, including the ones
// declared inside functions.
func (s *Source) Constants(dir string) (all []Constant) {
	p := s.load(dir)
	for _, o := range p.idents {
		if c, ok := o.(*types.Const); ok && c.Name() != "_" && c.Val().Kind() == constant.Int {
			if v, exact := constant.Uint64Val(c.Val()); exact {
				all = append(all, Constant{c.Name(), v, s.files.Position(c.Pos()), p.linux[c.Pos()], p.derived[c.Pos()]})
			}
		}
	}
	return all
}

// Offsets returns the named fields of a structure.
func (s *Source) Offsets(dir, name string) (all []Constant) {
	p := s.load(dir)
	var fields []*types.Var
	for f := range p.types.Scope().Lookup(name).Type().Underlying().(*types.Struct).Fields() {
		fields = append(fields, f)
	}
	for i, at := range types.SizesFor("gc", "amd64").Offsetsof(fields) {
		if f := fields[i]; f.Name() != "_" {
			all = append(all, Constant{f.Name(), uint64(at), s.files.Position(f.Pos()), p.linux[f.Pos()], false})
		}
	}
	return all
}
