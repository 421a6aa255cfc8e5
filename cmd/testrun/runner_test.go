package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

// sampleTests note their names in build/ran. Each fails while build/fail-NAME exists, and hangs with a child
// process while build/hang-NAME does.
const sampleTests = `package sample

import ("fmt"; "os"; "os/exec"; "strings"; "testing")

func step(t *testing.T) {
	name := PACKAGE + "." + strings.ReplaceAll(t.Name(), "/", ".")
	f, _ := os.OpenFile("../build/ran", os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	fmt.Fprintln(f, name+os.Getenv("BATCH")+os.Getenv("RINGO_QUICK"))
	if _, err := os.Stat("../build/fail-" + name); err == nil {
		t.Error("wrong sum")
	}
	if _, err := os.Stat("../build/hang-" + name); err == nil {
		exec.Command("sh", "-c", "trap '' INT; echo $$ >../build/pid; exec sleep 600").Run()
	}
}

func TestOne(t *testing.T) { step(t) }
func TestSkip(t *testing.T) { t.Skip("no such tool") }
func TestCases(t *testing.T) {
	for _, name := range []string{"x", "x+"} {
		t.Run(name, func(t *testing.T) { t.Parallel(); step(t) })
	}
}
`

// checkout is a module with the packages a and b, for the real git, make and go.
type checkout struct {
	*testing.T
	root string
}

func newCheckout(t *testing.T) checkout {
	c := checkout{t, t.TempDir()}
	c.write("go.mod", "module sample\n\ngo 1.26\n")
	c.write(".gitignore", "build/\n")
	c.write("Makefile", "tool:\n\t@test ! -e build/fail-tool\n")
	c.write("build/ran", "")
	for _, pkg := range []string{"a", "b"} {
		c.write(pkg+"/sample_test.go", strings.Replace(sampleTests, "PACKAGE", strconv.Quote(pkg), 1))
	}
	c.git("init", "-q")
	return c
}

func (c checkout) git(args ...string) {
	out, err := exec.Command("git", append([]string{"-C", c.root}, args...)...).CombinedOutput()
	require.NoError(c, err, "%s", out)
}

func (c checkout) write(name, text string) {
	name = filepath.Join(c.root, name)
	require.NoError(c, os.MkdirAll(filepath.Dir(name), 0o755))
	require.NoError(c, os.WriteFile(name, []byte(text), 0o644))
}

func (c checkout) remove(name string) { require.NoError(c, os.Remove(filepath.Join(c.root, name))) }

func (c checkout) read(name string) string {
	text, _ := os.ReadFile(filepath.Join(c.root, name))
	return string(text)
}

// expect runs a suite, compares its result and the tests that ran, and returns its output.
func (c checkout) expect(ctx context.Context, s suite, o options, pass bool, ran ...string) string {
	c.Helper()
	c.write("build/ran", "")
	var out strings.Builder
	ok, err := execute(ctx, c.root, s, o, &out)
	require.NoError(c, err)
	require.Equal(c, pass, ok, out.String())
	require.ElementsMatch(c, ran, strings.Fields(c.read("build/ran")), out.String())
	return out.String()
}

func suiteOf(parts ...part) suite { return suite{name: "all", parts: parts} }

func TestContinuesAfterFailures(t *testing.T) {
	t.Setenv("RINGO_QUICK", "1")
	c, ctx := newCheckout(t), t.Context()
	s := suiteOf(
		part{name: "unit", work: eachPackage{goTest: goTest{packages: []string{"./..."}, run: "One|Skip"}}},
		part{name: "cases", work: eachTest{goTest: goTest{packages: []string{"./a"}}}},
	)
	c.write("build/fail-b.TestOne", "")
	c.write("build/fail-a.TestCases.x", "")
	out := c.expect(ctx, s, options{}, false, "a.TestOne", "b.TestOne", "a.TestOne", "a.TestCases.x", "a.TestCases.x+")
	require.Regexp(t, `(?s)wrong sum.*unit +FAILED .* 1; sample/b TestOne\ncases +FAILED .* 2; sample/a TestCases/x\nmake all: FAILED`, out)

	c.remove("build/fail-b.TestOne")
	c.remove("build/fail-a.TestCases.x")
	c.expect(ctx, s, options{parts: "cases"}, true, "a.TestCases.x")
	require.Regexp(t, `unit +unfinished.*\ncases +passed`, c.expect(ctx, s, options{list: true, fresh: true}, true))
	c.expect(ctx, s, options{}, true, "b.TestOne")
	require.Regexp(t, `(?s)skipped sample/a TestSkip: no such tool\n.*unit +passed +earlier`, c.expect(ctx, s, options{}, true))
	c.expect(ctx, s, options{parts: "unit", fresh: true}, true, "a.TestOne", "b.TestOne")
}

func TestMissingPrerequisite(t *testing.T) {
	t.Parallel()
	c, ctx := newCheckout(t), t.Context()
	one := func(pkg string) work { return eachTest{goTest: goTest{packages: []string{pkg}, run: "One"}} }
	s := suiteOf(part{name: "needs", needs: []string{"tool"}, work: one("./a")}, part{name: "wants", wants: []string{"tool"}, work: one("./b")})
	c.write("build/fail-tool", "")
	require.Regexp(t, `needs +not run .*make tool failed\nwants +FAILED .*make tool failed\n`, c.expect(ctx, s, options{}, false, "b.TestOne"))
	c.expect(ctx, s, options{}, false)
	c.remove("build/fail-tool")
	c.expect(ctx, s, options{}, true, "a.TestOne", "b.TestOne")
}

func TestWhatRunsNothingFails(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.write("b/broken_test.go", "package sample\n\nvar _ = missing\n")
	out := c.expect(t.Context(), suiteOf(
		part{name: "renamed", work: eachTest{goTest: goTest{packages: []string{"./a"}, run: "Gone"}}},
		part{name: "broken", work: eachPackage{goTest: goTest{packages: []string{"./b"}}}},
		part{name: "lint", work: makeTarget("absent")},
	), options{}, false)
	require.Regexp(t, `(?s)undefined: missing.*renamed +FAILED.*no test has passed\nbroken +FAILED.*\nlint +FAILED`, out)
}

func TestInterruptKeepsPassesAndEndsChildren(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	s := suiteOf(
		part{name: "cases", work: eachTest{goTest: goTest{packages: []string{"./a"}, flags: []string{"-parallel=2"}}}},
		part{name: "later", work: makeTarget("tool")},
	)
	c.write("build/hang-a.TestCases.x", "")
	tree, err := hashTree(c.root)
	require.NoError(t, err)
	ctx, interrupt := context.WithTimeout(t.Context(), 5*time.Minute)
	go func() {
		defer interrupt()
		for ctx.Err() == nil && (c.read("build/pid") == "" || !strings.Contains(c.read(stateFolder+"/"+tree+"/all/cases"), "x+")) {
			time.Sleep(10 * time.Millisecond)
		}
	}()
	out := c.expect(ctx, s, options{}, false, "a.TestOne", "a.TestCases.x", "a.TestCases.x+")
	require.ErrorIs(t, ctx.Err(), context.Canceled, "the pass is recorded while the other test runs")
	require.Regexp(t, `cases +unfinished.*\nlater +not run.*\nmake all: INCOMPLETE`, out)
	require.NotContains(t, out, "FAIL")
	require.Eventually(t, func() bool {
		stat, err := os.ReadFile("/proc/" + strings.TrimSpace(c.read("build/pid")) + "/stat")
		return err != nil || strings.Contains(string(stat), ") Z ")
	}, time.Minute, 10*time.Millisecond, "a child that ignores the interrupt is killed")

	c.remove("build/hang-a.TestCases.x")
	c.expect(t.Context(), s, options{}, true, "a.TestCases.x")
}

func TestBatchesGoOnWithNewSeeds(t *testing.T) {
	t.Parallel()
	c, ctx := newCheckout(t), t.Context()
	seeds := func(total uint64) suite {
		return suiteOf(part{name: "seeds", work: batches{unit: "seeds", total: total, first: 2, test: func(done, n uint64) goTest {
			return goTest{packages: []string{"./a"}, run: "One", env: []string{fmt.Sprintf("BATCH=:%d-%d", done+1, done+n)}}
		}}})
	}
	c.expect(ctx, seeds(3), options{}, true, "a.TestOne:1-2", "a.TestOne:3-3")
	c.write("build/fail-a.TestOne", "")
	require.Contains(t, c.expect(ctx, seeds(5), options{}, false, "a.TestOne:4-5"), "3 of 5 seeds")
	c.remove("build/fail-a.TestOne")
	c.expect(ctx, seeds(5), options{}, true, "a.TestOne:4-5")
}

func TestTreeIsItsContent(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	hash := func() string {
		tree, err := hashTree(c.root)
		require.NoError(t, err)
		return tree
	}
	first := hash()
	c.git("add", "a")
	c.write("build/ignored", "x")
	require.Equal(t, first, hash())
	c.write("untracked", "")
	require.NotEqual(t, first, hash())
	c.remove("untracked")
	require.Equal(t, first, hash())
	c.write("a/sample_test.go", "package sample\n")
	edited := hash()
	c.remove("a/sample_test.go")
	require.NotContains(t, []string{first, hash()}, edited)
}

func TestEditDuringTheRunEndsTheRecording(t *testing.T) {
	t.Parallel()
	c := newCheckout(t)
	c.write("Makefile", "edit:\n\t@touch new; echo edit >>build/ran\n")
	s := suiteOf(part{name: "edit", work: makeTarget("edit")})
	for range 2 {
		require.Contains(t, c.expect(t.Context(), s, options{}, true, "edit"), "the source has changed")
		c.remove("new")
	}
}

func TestTornJournal(t *testing.T) {
	name := filepath.Join(t.TempDir(), "journal")
	require.NoError(t, os.WriteFile(name, []byte("\n{\"Passed\":\"a\"}\n{\"Passed\":\"b"), 0o644))
	require.NoError(t, appendJournal(name, record{Passed: "c"}))
	records, err := readJournal(name)
	require.NoError(t, err)
	require.Equal(t, []string{"a", "c"}, sumUp(records, "").passed)
}

func TestSecondRunIsRefused(t *testing.T) {
	root := t.TempDir()
	unlock, err := lockState(root)
	require.NoError(t, err)
	defer unlock()
	_, err = execute(t.Context(), root, suiteOf(), options{}, nil)
	require.ErrorContains(t, err, "another run")
}

func TestCommandLine(t *testing.T) {
	for _, line := range []string{"", "test", "-budget 2 soak", "-budget 0s soak", "-seeds many soak", "-soak -1m soak"} {
		_, _, err := parse(strings.Fields(line))
		require.ErrorIs(t, err, errUsage, line)
	}
	_, s, err := parse([]string{"test-all"})
	require.NoError(t, err)
	_, err = s.choose("unit,rac")
	require.ErrorContains(t, err, `no part "rac"; its parts are lint, unit, race`)
}

func TestSeedOffset(t *testing.T) {
	t.Setenv(seedOffsetVariable, "5000")
	_, s, err := parse([]string{"soak"})
	require.NoError(t, err)
	parts, err := s.choose("node-seeds")
	require.NoError(t, err)
	b, ok := parts[0].work.(batches)
	require.True(t, ok)
	require.Subset(t, b.test(20, 10).env, []string{"RINGO_FIRST_SEED=5421", "RINGO_NODE_SEEDS=5430"})

	for _, bad := range []string{"-1", "many"} {
		t.Setenv(seedOffsetVariable, bad)
		_, _, err = parse([]string{"soak"})
		require.ErrorContains(t, err, "want a number of seeds")
	}
}

// TestPrerequisitesAreTargets: the Makefile knows all that the parts need.
func TestPrerequisitesAreTargets(t *testing.T) {
	t.Parallel()
	args := []string{"-n", "-C", "../.."}
	for _, p := range append(testAll(options{}).parts, soak(options{}).parts...) {
		args = append(append(args, p.needs...), p.wants...)
	}
	tier.DependsOn(t, "../../Makefile")
	out, err := exec.Command("make", args...).CombinedOutput()
	require.NoError(t, err, "%s", out)
}

func TestSlowReaderGetsAllOutput(t *testing.T) {
	defer func(d time.Duration) { graceTime = d }(graceTime)
	graceTime = time.Millisecond
	var out []byte
	require.NoError(t, runGroup(t.Context(), ".", nil, []string{"echo", "all"}, func(r io.Reader) {
		time.Sleep(200 * time.Millisecond)
		out, _ = io.ReadAll(r)
	}))
	require.Equal(t, "all\n", string(out))
}

func TestOtherUsersReachTheTemporaryFolder(t *testing.T) {
	var mode []byte
	require.NoError(t, runGroup(t.Context(), ".", nil, []string{"sh", "-c", `ls -ld "$TMPDIR"`}, func(r io.Reader) { mode, _ = io.ReadAll(r) }))
	require.Regexp(t, "^drwx--x--x", string(mode))
}
