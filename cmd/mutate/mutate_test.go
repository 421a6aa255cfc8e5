package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMutants(t *testing.T) {
	const source = `package p

func f(a, b, c bool, n int) (bool, error) {
	const never = false && true
	if err := g(); err != nil {
		return n > 0, err
	}
	switch {
	case a && b && !c:
	case a || (b && c):
	}
	switch n {
	case 1:
	}
	return a, nil
}

func other(a bool) bool { return !a }
`
	pkg, text, all, err := instrument("p.go", source, []string{"f"}, 1)
	require.NoError(t, err)
	require.Equal(t, "p", pkg)
	var names []string
	for _, m := range all {
		names = append(names, strings.TrimPrefix(m.name, "p.go f: "))
	}
	require.ElementsMatch(t, []string{
		"err := g(); err != nil => false", "n > 0 => true", "n > 0 => false",
		"a && b && !c => false", "a => true", "b => true", "!c => true",
		"a || (b && c) => true", "a => false", "(b && c) => false", "b => true (2)", "c => true",
	}, names)
	require.Contains(t, text, "return mutated(2, true, mutated(3, false, n > 0)), err")
	require.Equal(t, strings.Count(source, "\n"), strings.Count(text, "\n"))

	_, _, moved, err := instrument("p.go", strings.Replace(source, "func f", "var x int\n\nfunc f", 1), nil, 1)
	require.NoError(t, err)
	require.Equal(t, all[0].key, moved[0].key)
	_, _, edited, err := instrument("p.go", strings.Replace(source, "case 1", "case 2", 1), nil, 1)
	require.NoError(t, err)
	require.NotEqual(t, all[0].key, edited[0].key)
	_, _, _, err = instrument("p.go", source, []string{"gone"}, 1)
	require.ErrorContains(t, err, "no function gone")
}

func TestRunListsSurvivorsAndContinues(t *testing.T) {
	o := options{root: t.TempDir(), state: t.TempDir()}
	write := func(name, text string) {
		require.NoError(t, os.MkdirAll(filepath.Join(o.root, "door"), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(o.root, name), []byte(text), 0o600))
	}
	writeTest := func(name, condition string) {
		write("door/"+name+"_test.go", "package door\nimport \"testing\"\nfunc Test"+name+"(t *testing.T) { if "+condition+" { t.Fail() } }\n")
	}
	run := func() string {
		var out strings.Builder
		survivors, err := o.run(t.Context(), []area{{"door", []string{"door/door.go"}, []string{"door"}}}, &out)
		require.NoError(t, err)
		require.Equal(t, strings.Count(out.String(), "\tline "), survivors)
		return strings.Join(strings.Fields(out.String()), " ")
	}
	write("go.mod", "module example\n\ngo 1.26\n")
	write("door/door.go", "package door\nfunc opens(key, code, day bool) bool { return key && code && day }\n")
	writeTest("Opens", "!opens(true, true, true) || opens(false, true, true)")
	writeTest("Blind", "opens(true, false, true) && false")
	writeTest("Broken", "!opens(true, true, false)")
	out := run()
	require.Contains(t, out, "door.TestBroken fails without a mutant")
	require.Contains(t, out, "door/door.go opens: code => true line 2: 1 of the 1 tests")
	require.Contains(t, out, "door/door.go opens: day => true line 2: no test reaches it")
	require.Contains(t, out, "door 4 4 2 0 2")

	require.NoError(t, os.Remove(filepath.Join(o.root, "door/Broken_test.go")))
	writeTest("Code", "opens(true, false, true)")
	o.harmless = map[string]bool{"door/door.go opens: day => true": true}
	out = run()
	require.Contains(t, out, "door 4 4 3 1 0")

	t.Setenv("PATH", "") // nothing is left to build or to run
	require.Contains(t, run(), "door 4 4 3 1 0")
}

func TestSubtestsAreFoundAndSelected(t *testing.T) {
	parent := &test{function: "TestA"}
	names := parent.subtestsIn([]byte("--- PASS: TestA (1s)\n    --- PASS: TestA/x=(1) (0s)\n        --- PASS: TestA/x=(1)/y (0s)\n    --- SKIP: TestA/z (0s)\n"))
	require.Equal(t, []string{"/x=(1)"}, names)
	require.Equal(t, `^TestA$/^x=\(1\)$`, parent.below(names[0]).pattern())
}

func TestSampleDependsOnTheSeed(t *testing.T) {
	var all []mutant
	for _, name := range strings.Split("abcdefghijklmnop", "") {
		all = append(all, mutant{name: name})
	}
	four := (&options{sample: 4, seed: 1}).choose(all)
	require.Equal(t, four, (&options{seed: 1}).choose(all)[:4])
	require.NotEqual(t, four, (&options{sample: 4, seed: 2}).choose(all))
}

func TestHarmlessMutantsHaveReasons(t *testing.T) {
	_, err := parseHarmless(harmlessText)
	require.NoError(t, err)
	_, err = parseHarmless("# why\na\n\nb\n")
	require.ErrorContains(t, err, "harmless.txt:4")
}

func TestAreasFitTheSource(t *testing.T) {
	gone, err := parseHarmless(harmlessText)
	require.NoError(t, err)
	for _, a := range areas {
		s, err := newSuite("../..", "", a)
		require.NoError(t, err)
		require.NotEmpty(t, s.mutants, a.name)
		for _, m := range s.mutants {
			delete(gone, m.name)
		}
	}
	for name := range gone {
		t.Errorf("harmless.txt lists a mutant that is gone: %s", name)
	}
}
