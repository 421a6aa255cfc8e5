package console

import (
	"context"
	"io"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node/nodetest"
)

// lines are what the users of TestRandomKeys type. What is no command at the
// prompt may be something for a guest.
var lines = []string{
	"vm start a\r", "vm start b\r", "vm stop a\r", "vm reset b\r", "vm pause a\r", "vm resume a\r", "vm nmi b\r",
	"vm list\r", "vm show a\r", "vm shutdown b\r", "stats\r", "stats a\r", "log\r", "help\r", "poweroff\r\x03",
	"attach a\r", "attach b 1000\r", "attach a 0\r", "PPP", "C", "R", "Q", "\x1b[6n\x1b]0;x", "\x1bP1$rvm stop a\r\x1b\\",
	"\x1d", "\x1d", "\x1d", "\x03", "\t", "vm \t", "\x1b[A\r", "\x15", "\xff\x9b",
}

// TestRandomKeys has two consoles of one node do anything at once. It is for the
// race detector; whatever was typed, the prompt comes back.
func TestRandomKeys(t *testing.T) {
	n := newNode(t, `
vms:
  - {name: a, memory: 8M, kernel: talk, on-crash: restart, console: {scrollback: 16K}}
  - {name: b, memory: 8M, kernel: talk, on-crash: keep}
`)
	go n.Autostart()
	seed := nodetest.Seed(t)
	var users sync.WaitGroup
	for i := range uint64(2) {
		users.Go(func() {
			r := rand.New(rand.NewPCG(seed, i))
			in, keys := io.Pipe()
			var screen screenBuffer
			ended := make(chan error, 1)
			go func() {
				ended <- New(Config{In: in, Out: &screen, Node: n, Attach: i == 0}).Run(context.Background())
			}()
			for range 200 {
				_, _ = io.WriteString(keys, lines[r.IntN(len(lines))])
				time.Sleep(time.Duration(r.IntN(3)) * time.Millisecond)
			}
			// An answer that was begun lasts until a key after a silence.
			for tries := 0; tries < 60 && !screen.has("no such VM: \"end\""); tries++ {
				time.Sleep(answerGap + 100*time.Millisecond)
				_, _ = io.WriteString(keys, "\x1d\x03")
				_, _ = io.WriteString(keys, "\x03vm show end\r")
			}
			if !screen.has("no such VM: \"end\"") {
				t.Errorf("user %d has no prompt", i)
			}
			keys.Close()
			if err := <-ended; err != nil {
				t.Errorf("user %d: %v", i, err)
			}
		})
	}
	users.Wait()
	for _, e := range n.Log.Since(0) {
		require.NotContains(t, e.Text, "Ringo", "a panic of ours")
	}
}
