package archtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

// Otherwise "make test" compiles the whole node twice. A package's build ID covers its flags and all that it imports.
func TestTestsShareTheCompiledPackagesOfTheImage(t *testing.T) {
	buildIDs := func(command ...string) []string {
		args := slices.Concat(command[1:], []string{"-deps", "-export", "-f", "{{if .DepOnly}}{{.ImportPath}} {{.BuildID}}{{end}}", "./cmd/ringo"})
		list := exec.CommandContext(t.Context(), command[0], args...)
		list.Dir = root(t)
		list.Env = append(list.Environ(), "CGO_ENABLED=0", "GOFLAGS=-buildvcs=false")
		out, err := list.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return strings.Split(string(out), "\n")
	}
	asImage := []string{"go", "list", "-trimpath", "-pgo=cmd/ringo/calls.pgo"}
	for line := range strings.Lines(string(tree(t)["cmd/ringo/build.flags"])) {
		if strings.HasPrefix(line, "-") {
			asImage = append(asImage, strings.TrimSpace(line))
		}
	}
	image, tests := buildIDs(asImage...), buildIDs("scripts/with-test-flags.sh", "go", "list")
	require.Len(t, tests, len(image))
	for i := range image {
		require.Equal(t, image[i], tests[i], "the first package that differs")
	}
}

func TestLinterHasTheChecksOfVetAndStaticcheck(t *testing.T) {
	if _, err := os.Stat(filepath.Join(root(t), "build/bin/lint")); err != nil {
		tier.Missing(t, `the linter is not built ("make lint" builds it)`)
	}
	module := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":    "module faulty\ngo 1.26\n",
		"a.go":      "package faulty\nfunc Add(a int)\nfunc unused() {}\n",
		"a_amd64.s": "TEXT ·Add(SB),4,$0-24\n\tRET\n",
		"a_test.go": "package faulty\nimport \"testing\"\nfunc TestA(t *testing.T) { t.Logf(\"%d\", \"text\") }\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(module, name), []byte(text), 0o600))
	}
	lint := exec.CommandContext(t.Context(), filepath.Join(root(t), "scripts/lint.sh"), module)
	lint.Env = append(os.Environ(), "GOARCH=amd64")
	out, err := lint.CombinedOutput()
	require.Error(t, err, "%s", out)
	for _, check := range []string{"(U1000)", "(asmdecl)", "(printf)"} {
		assert.Contains(t, string(out), check)
	}
}
