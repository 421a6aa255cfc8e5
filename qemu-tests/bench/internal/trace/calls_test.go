package trace

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/pprof/profile"
	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

// buildCalls builds the program of testdata with its debug information.
func buildCalls(t *testing.T) *Source {
	t.Helper()
	tier.DependsOn(t, "testdata/calls")
	program := filepath.Join(t.TempDir(), "calls")
	cmd := exec.Command("go", "build", "-gcflags=-dwarf=true", "-o", program, "./testdata/calls")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux", "GOARCH=amd64")
	text, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", text)
	source, err := ReadSource(program)
	require.NoError(t, err)
	return source
}

// named finds a function of the program.
func (s *Source) named(t *testing.T, name string) *function {
	t.Helper()
	i := slices.IndexFunc(s.functions, func(f function) bool { return f.frame.Function == name })
	require.GreaterOrEqual(t, i, 0, name)
	return &s.functions[i]
}

// TestCalls has a log in which outer, in the lines that it has of inner, calls callee
// three times, and a guest runs.
func TestCalls(t *testing.T) {
	source := buildCalls(t)
	outer, callee := source.named(t, "main.outer"), source.named(t, "main.callee")
	require.True(t, source.Begins(callee.low))
	require.False(t, source.Begins(callee.low+1))
	require.NotEmpty(t, outer.inlined)
	from := outer.inlined[0].ranges[0][0]

	var log strings.Builder
	step := func(pc uint64, flags uint32) {
		fmt.Fprintf(&log, "Trace 0: 0x7fd908e162c0 [0000000000000000/%016x/%08x/ff020201]\n", pc, flags)
	}
	for range 3 {
		step(from, 0)
		step(callee.low, 0)
		step(callee.low+4, 0)
	}
	step(from, guestMode)
	step(callee.low, guestMode)
	step(callee.low, 0) // an exit is no call
	calls := Calls{Source: source}
	require.NoError(t, calls.AddQEMU(strings.NewReader(log.String())))
	var out bytes.Buffer
	require.NoError(t, calls.Write(&out))

	p, err := profile.Parse(&out)
	require.NoError(t, err)
	require.Len(t, p.Sample, 1)
	require.Equal(t, []int64{3}, p.Sample[0].Value)
	var stack []string
	for _, l := range p.Sample[0].Location {
		for _, line := range l.Line {
			stack = append(stack, fmt.Sprintf("%s+%d", line.Function.Name, line.Line-line.Function.StartLine))
		}
	}
	require.Equal(t, []string{"main.callee+0", "main.inner+1", "main.outer+4"}, stack)
}

func TestSourceRefuses(t *testing.T) {
	_, err := ReadSource("calls_test.go")
	require.Error(t, err)
	_, err = ReadSource("testdata/no such program")
	require.ErrorIs(t, err, os.ErrNotExist)
}
