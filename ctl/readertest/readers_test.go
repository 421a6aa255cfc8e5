package readertest

import (
	"bytes"
	"cmp"
	"math"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/limits"
	"ringo/testkit/alloctest"
	"ringo/testkit/tier"
)

const (
	kib = limits.KiB
	mib = limits.MiB
	// longestError leaves room in limits.ErrorText for what callers add.
	longestError = limits.ErrorText / 4
)

// reader is a way in which Ringo reads a file.
type reader struct {
	name     string
	packages []string
	// read returns how many bytes of data the file yields. It may stop after most.
	read func(t *testing.T, file []byte, most int64) (int64, error)
	// It may allocate fixed bytes and perByte for each byte of the file, and yield ratio for each.
	fixed, perByte, ratio int64
	ceiling               int64 // if not 0, the most that it may allocate for any file

	sound  func(t *testing.T) []byte
	inputs []input
}

// input is a file that is made to be expensive, or one of a real tool that must not be refused.
type input struct {
	name string
	make func(t *testing.T, sound []byte) []byte
	says string // a regular expression for the error, or one of these:
	slow bool
}

const (
	accepted = ""
	either   = "either"
)

func (i input) long() input {
	i.slow = true
	return i
}

func text(name string, make func() string, says string) input {
	return input{name: name, says: says, make: func(*testing.T, []byte) []byte { return []byte(make()) }}
}

// around returns an input at a limit, which is accepted, and one past it.
func around(name string, limit int, make func(t *testing.T, n int) []byte, says string) []input {
	return []input{
		{name: name + " at the limit", make: func(t *testing.T, _ []byte) []byte { return make(t, limit) }},
		{name: name + " past the limit", make: func(t *testing.T, _ []byte) []byte { return make(t, limit+1) }, says: says},
	}
}

func aroundText(name string, limit int, make func(n int) string, says string) []input {
	return around(name, limit, func(_ *testing.T, n int) []byte { return []byte(make(n)) }, says)
}

func allLong(inputs []input) []input {
	for i := range inputs {
		inputs[i].slow = true
	}
	return inputs
}

// common are the inputs that every reader gets.
var common = []input{
	{name: "sound", make: func(_ *testing.T, b []byte) []byte { return b }},
	{name: "half", says: either, make: func(_ *testing.T, b []byte) []byte { return b[:len(b)/2] }},
	{name: "repeated", says: either, make: func(_ *testing.T, b []byte) []byte { return bytes.Repeat(b, 2+min(200, mib/len(b))) }},
	{name: "a long tail", says: either, make: func(_ *testing.T, b []byte) []byte { return append(b, bytes.Repeat([]byte{1}, mib)...) }},
	{name: "zeroes", says: either, make: func(*testing.T, []byte) []byte { return make([]byte, 2*mib) }},
}

func readers() []reader {
	return slices.Concat(imageReaders(), compressionReaders(), applianceReaders(), guestReaders(), stateReaders())
}

func TestNoFileCostsMoreThanItsJob(t *testing.T) { runInputs(t, false) }

func TestNoLargeFileCostsMoreThanItsJob(t *testing.T) {
	tier.Long(t)
	runInputs(t, true)
}

func runInputs(t *testing.T, slow bool) {
	for _, r := range readers() {
		t.Run(r.name, func(t *testing.T) {
			sound := r.sound(t)
			for _, in := range slices.Concat(common, r.inputs) {
				if in.slow == slow {
					t.Run(in.name, func(t *testing.T) { r.check(t, in.make(t, bytes.Clone(sound)), in.says) })
				}
			}
		})
	}
}

func (r *reader) check(t *testing.T, file []byte, says string) {
	var yielded int64
	var err error
	size := int64(len(file))
	bound := min(r.fixed+r.perByte*size, cmp.Or(r.ceiling, math.MaxInt64)) + alloctest.Slack
	allocated := alloctest.Allocated(func() { yielded, err = r.read(t, file, r.ratio*size) })
	t.Logf("%d KiB: allocated %d KiB, %d%% of the bound; %.150v", size/kib, allocated/kib, 100*allocated/bound, err)
	require.LessOrEqual(t, allocated, bound, "bytes allocated")
	require.LessOrEqual(t, yielded, r.ratio*size, "bytes yielded")
	if err != nil {
		require.LessOrEqual(t, len(err.Error()), longestError, "length of the error")
	}
	switch says {
	case either:
	case accepted:
		require.NoError(t, err)
	default:
		require.Error(t, err)
		require.Regexp(t, says, err.Error())
	}
}

// run runs a tool with an input, and returns its output.
func run(t *testing.T, command string, in []byte) []byte {
	words := strings.Fields(command)
	if _, err := exec.LookPath(words[0]); err != nil {
		tier.Missing(t, words[0], "is not installed")
	}
	c := exec.CommandContext(t.Context(), words[0], words[1:]...)
	c.Stdin = bytes.NewReader(in)
	out, err := c.Output()
	require.NoError(t, err, command)
	return out
}
