package cli

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
)

const erased = "\r\x1b[K"

// drawnAfter returns what a terminal has got since the last call, once some time has passed.
func drawnAfter(d time.Duration, terminal *strings.Builder) string {
	time.Sleep(d)
	synctest.Wait()
	defer terminal.Reset()
	return terminal.String()
}

func TestASlowRequestShowsItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var terminal strings.Builder
		line := &waitingLine{terminal: &terminal}
		out := textWriter{&terminal, line}

		line.begin()()
		require.Empty(t, drawnAfter(time.Minute, &terminal), "a quick request")

		end := line.begin()
		require.Equal(t, "\rwaiting for the node: 1s\x1b[K\rwaiting for the node: 2s\x1b[K", drawnAfter(2*time.Second, &terminal))
		fmt.Fprint(out, "Continue? ")
		require.Equal(t, erased+"Continue? ", drawnAfter(2*time.Second, &terminal), "a line of other output stays")
		fmt.Fprintln(out)
		require.Equal(t, "\n\rwaiting for the node: 5s\x1b[K", drawnAfter(time.Second, &terminal))
		end()
		require.Equal(t, erased, drawnAfter(time.Minute, &terminal))
	})
}

func TestATaskWithoutBytesShowsItsStepAndTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var terminal strings.Builder
		p := &Progress{out: &terminal, what: "drain b", begun: time.Now()}
		p.ShowTask(v1.Task{})
		require.Empty(t, drawnAfter(3*time.Second, &terminal))
		p.ShowTask(v1.Task{Step: "web\x1b", Unit: "steps", Done: 1, Total: 4})
		require.Equal(t, "\rdrain b: web?, 1 of 4, 3s \x1b[K", drawnAfter(0, &terminal))
	})
}

func TestEachStepOfATaskHasItsOwnBarAndSpeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var terminal strings.Builder
		p := &Progress{out: &terminal, what: "drain b", begun: time.Now()}
		p.ShowTask(v1.Task{Step: "VM db, 1 of 2", Done: 1 << 20, Total: 2 << 20})
		drawnAfter(time.Minute, &terminal)
		p.ShowTask(v1.Task{Step: "VM web, 2 of 2"})
		drawnAfter(2*time.Second, &terminal)
		p.ShowTask(v1.Task{Step: "VM web, 2 of 2", Done: 4 << 20, Total: 8 << 20})
		require.Regexp(t, `^\rdrain b: VM web, 2 of 2 \[=+ +\]  50%  4M of 8M, 2M/s, 2s left`, drawnAfter(0, &terminal))
	})
}
