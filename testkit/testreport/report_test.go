package testreport

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// goTest runs the real "go test -json" on a package with these test functions.
func goTest(t *testing.T, functions string) []byte {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module sample\n\ngo 1.26\n"), 0o644))
	source := "package sample\n\nimport \"testing\"\n\n" + functions
	require.NoError(t, os.WriteFile(filepath.Join(dir, "sample_test.go"), []byte(source), 0o644))
	cmd := exec.Command("go", "test", "-json", "-vet=off", "-count=1", ".")
	cmd.Dir = dir
	out, _ := cmd.Output() // the report must see failures without the exit code
	require.NotEmpty(t, out)
	return out
}

func reportOf(events []byte) (text string, passed bool) {
	var out strings.Builder
	r := New(&out)
	r.Read(bytes.NewReader(events), r.Add)
	passed = r.Finish()
	return out.String(), passed
}

func TestPassingRun(t *testing.T) {
	events := goTest(t, `
func TestA(t *testing.T) { t.Log("noise"); t.Attr("summary", "3 machines") }
func TestB(t *testing.T) { t.Skip("not here") }`)
	text, passed := reportOf(events)
	require.True(t, passed, text)
	require.Contains(t, text, "3 machines\ntests: 1 passed, 0 failed, 1 skipped\n")
	require.Regexp(t, `the slowest tests:\n +\d+\.\d s  sample TestA\n$`, text)
	require.NotContains(t, text, "noise")

	lastEvent := bytes.LastIndexByte(bytes.TrimSpace(events), '\n')
	text, passed = reportOf(events[:lastEvent+10])
	require.False(t, passed, "go test was killed")
	require.Contains(t, text, "FAIL sample\n")
}

func TestFailingRuns(t *testing.T) {
	const good = "func TestGood(t *testing.T) {}\n"
	for name, c := range map[string]struct{ functions, want string }{
		"assertion": {good + `func TestA(t *testing.T) { t.Error("wrong sum") }`, `(?s)wrong sum.*FAIL sample TestA\n.*1 passed, 1 failed`},
		"panic":     {good + `func TestA(t *testing.T) { go panic("lost"); select {} }`, `(?s)panic: lost.*FAIL sample TestA\n`},
		"build":     {`func TestA(t *testing.T) { missing() }`, `(?s)undefined: missing.*FAIL sample\n`},
		"no test":   {`func TestA(t *testing.T) { t.Skip() }`, `0 passed, 0 failed, 1 skipped`},
	} {
		t.Run(name, func(t *testing.T) {
			text, passed := reportOf(goTest(t, c.functions))
			require.False(t, passed)
			require.Regexp(t, c.want, text)
		})
	}
}

func TestSlowest(t *testing.T) {
	var events bytes.Buffer
	add := func(e Event) {
		e.Package = "p"
		require.NoError(t, json.NewEncoder(&events).Encode(e))
	}
	for i := range 12 {
		add(Event{Action: "pass", Test: fmt.Sprintf("TestTable/%d", i), Elapsed: float64(i)})
	}
	add(Event{Action: "pass", Test: "TestTable", Elapsed: 66})
	add(Event{Action: "pass", Test: "TestParent/heavy", Elapsed: 40})
	add(Event{Action: "pass", Test: "TestParent", Elapsed: 41})
	add(Event{Action: "attr", Test: "TestQueued", Key: "queued", Value: "1m"})
	add(Event{Action: "attr", Test: "TestQueued", Key: "queued", Value: "20s"})
	add(Event{Action: "pass", Test: "TestQueued", Elapsed: 100})
	add(Event{Action: "pass", Elapsed: 200})

	text, passed := reportOf(events.Bytes())
	require.True(t, passed)
	_, list, _ := strings.Cut(text, "the slowest tests:\n")
	require.Equal(t, `66.0 s p TestTable 40.0 s p TestParent/heavy 20.0 s p TestQueued 11.0 s p TestTable/11 10.0 s p TestTable/10 `+
		`9.0 s p TestTable/9 8.0 s p TestTable/8 7.0 s p TestTable/7 6.0 s p TestTable/6 5.0 s p TestTable/5`, strings.Join(strings.Fields(list), " "))
}

func TestCachedTestsAreNotAmongTheSlowest(t *testing.T) {
	var out strings.Builder
	r := New(&out)
	for _, e := range []Event{
		{Action: "pass", Package: "old", Test: "TestSlow", Elapsed: 9},
		{Action: "output", Package: "old", Output: "ok  \told\t(cached)\n"},
		{Action: "pass", Package: "old"},
		{Action: "pass", Package: "new", Test: "TestQuick", Elapsed: 1},
		{Action: "pass", Package: "new", Elapsed: 1},
	} {
		r.Add(e)
	}
	require.True(t, r.Finish())
	require.Contains(t, out.String(), "cached  old\n")
	require.Contains(t, out.String(), "packages with results from Go's test cache: 1\ntests: 2 passed")
	require.Contains(t, out.String(), "new TestQuick")
	require.NotContains(t, out.String(), "TestSlow")
}
