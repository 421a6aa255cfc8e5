package cases

import (
	"bytes"
	"context"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	qt "ringo/qemu-tests"
)

// prepared makes the files of a test case whose machine the test itself watches.
func prepared(t *testing.T, s qt.Case) *qt.Machine {
	t.Helper()
	schedule(t)
	reserve(t, 1)
	s.Name = strings.NewReplacer("/", "-").Replace(t.Name())
	m, err := lab.Prepare(s.WithDefaults(1))
	if err != nil {
		report(t, qt.Result{Name: s.Name, Verdict: qt.Skip, Reason: err.Error()})
	}
	return m
}

// powerOn starts a machine with more arguments, and gives its monitor and what comes from
// its first serial port, if that is "stdio". The machine ends with the test.
func powerOn(t *testing.T, m *qt.Machine, serial string, arguments ...string) (*qt.Monitor, *output) {
	t.Helper()
	q, err := qt.NewMonitor()
	require.NoError(t, err)
	t.Cleanup(q.Close)
	ctx, cancel := context.WithTimeout(t.Context(), max(m.Timeout, 3*time.Minute))
	args := append(append(m.Command(), q.Args()...), arguments...)
	args[slices.Index(args, "stdio")] = serial
	c := exec.CommandContext(ctx, args[0], args[1:]...)
	out, err := c.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, c.Start())
	t.Cleanup(func() {
		cancel()
		_ = c.Wait() // it was ended
	})
	return q, &output{from: out, limit: ctx}
}

// output is what a machine has said so far, and from where more comes.
type output struct {
	all   []byte
	from  io.Reader
	limit context.Context // ends when the test ends the machine
}

// until reads until one of the texts has come, and gives it; "" if the machine ends
// before.
func (o *output) until(texts ...string) string {
	b := make([]byte, 4096)
	for {
		for _, text := range texts {
			if bytes.Contains(o.all, []byte(text)) {
				return text
			}
		}
		n, err := o.from.Read(b)
		o.all = append(o.all, b[:n]...)
		if err != nil {
			return ""
		}
	}
}

// expect wants all the texts to come before the machine ends.
func (o *output) expect(t *testing.T, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if o.until(text) == "" {
			t.Fatalf("%q never appeared; the console ends with %q", text, o.all[max(0, len(o.all)-2000):])
		}
	}
}
