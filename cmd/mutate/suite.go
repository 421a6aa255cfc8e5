package main

import (
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"ringo/testkit/deterministic"
)

// suite is the instrumented code of an area, and its tests.
type suite struct {
	root, work string // of the module; for the overlay and the binaries
	mutants    []mutant
	overlay    map[string]string // texts by absolute file name
	version    string            // a hash of the instrumented code
	tests      []*test
	binaries   map[string]string // by package; each is built when it is first needed
}

// test is a top-level test, or a subtest of a slow one.
type test struct {
	pkg, function string
	subtest       string // with its leading slash
	key           string // its name, and a hash of its file
	trace         trace
}

// pattern selects the test, as an argument of -test.run.
func (t *test) pattern() string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(t.function+t.subtest), "/", "$/^") + "$"
}

// subtestsIn returns the first-level subtests that have passed, by the test's verbose output.
func (t *test) subtestsIn(output []byte) (all []string) {
	for _, m := range regexp.MustCompile(`(?m)^    --- PASS: `+t.function+`(/\S+) `).FindAllSubmatch(output, -1) {
		all = append(all, string(m[1]))
	}
	return all
}

func (t *test) below(subtest string) *test {
	return &test{pkg: t.pkg, function: t.function, subtest: subtest, key: hash(t.key, subtest)}
}

// name returns the package and the name of the top-level test.
func (t *test) name() string { return t.pkg + "." + t.function }

// newSuite reads an area. It builds nothing yet.
func newSuite(root, work string, a area) (*suite, error) {
	s := &suite{root: root, work: work, overlay: map[string]string{}, binaries: map[string]string{}}
	packages := map[string]string{}
	for _, target := range a.code {
		words := strings.Fields(target)
		text, err := os.ReadFile(filepath.Join(root, words[0]))
		if err != nil {
			return nil, fmt.Errorf("%w; adapt cmd/mutate/areas.go", err)
		}
		pkg, instrumented, mutants, err := instrument(words[0], string(text), words[1:], len(s.mutants)+1)
		if err != nil {
			return nil, err
		}
		s.overlay[filepath.Join(root, words[0])], packages[path.Dir(words[0])] = instrumented, pkg
		s.mutants, s.version = append(s.mutants, mutants...), hash(s.version, instrumented)
	}
	for dir, pkg := range packages {
		s.overlay[filepath.Join(root, dir, "mutated.go")] = fmt.Sprintf(switchFile, pkg, len(s.mutants))
	}
	for _, pkg := range a.tests {
		if err := s.findTests(pkg); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// findTests adds the tests of a package, but for those that build and run other binaries.
func (s *suite) findTests(pkg string) error {
	files, _ := filepath.Glob(filepath.Join(s.root, pkg, "*_test.go"))
	if len(files) == 0 {
		return fmt.Errorf("%s has no tests; adapt cmd/mutate/areas.go", pkg)
	}
	found := map[string]*test{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		tree, err := parser.ParseFile(token.NewFileSet(), file, text, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		if strings.Contains(string(text), "deterministic.Build(") {
			continue
		}
		for _, d := range tree.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Recv == nil && isTest(f.Name.Name) {
				t := &test{pkg: pkg, function: f.Name.Name}
				t.key, found[t.function] = hash(t.name(), string(text)), t
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(found)) {
		s.tests = append(s.tests, found[name])
	}
	return nil
}

func isTest(function string) bool {
	return function != "TestMain" && (strings.HasPrefix(function, "Test") || strings.HasPrefix(function, "Fuzz"))
}

// binary returns the file with the tests of a package.
func (s *suite) binary(ctx context.Context, pkg string) (string, error) {
	if file, ok := s.binaries[pkg]; ok {
		return file, nil
	}
	overlay, err := deterministic.WriteOverlay(s.work, s.overlay)
	if err != nil {
		return "", err
	}
	file := filepath.Join(s.work, fmt.Sprint("test", len(s.binaries)))
	build := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-ldflags=-w", "-overlay", overlay, "-o", file, "./"+pkg)
	build.Dir = s.root
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go test -c ./%s: %w\n%s", pkg, err, out)
	}
	s.binaries[pkg] = file
	return file, nil
}
