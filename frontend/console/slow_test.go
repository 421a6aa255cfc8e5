package console

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/frontend/tty"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/vm"
)

// gatedScreen is a terminal that can stop to read.
type gatedScreen struct {
	screenBuffer
	gate chan struct{} // holds a token while it reads
	last string        // it stops after this text
}

func (s *gatedScreen) Write(p []byte) (int, error) {
	<-s.gate
	n, err := s.screenBuffer.Write(p)
	if s.last != "" && s.has(s.last) {
		s.last = ""
	} else {
		s.read()
	}
	return n, err
}

// stopAfter has the terminal stop after a text that comes from now on.
func (s *gatedScreen) stopAfter(text string) {
	<-s.gate
	s.take()
	s.last = text
	s.read()
}

// read has it read again.
func (s *gatedScreen) read() { s.gate <- struct{}{} }

// stuckRig is a console with VMs whose terminal can stop to read.
type stuckRig struct {
	t      *testing.T
	node   *node.Node
	screen gatedScreen
	keys   *io.PipeWriter
}

func newStuckRig(t *testing.T, config string) *stuckRig {
	n := newNode(t, config)
	in, keys := io.Pipe()
	r := &stuckRig{t: t, node: n, keys: keys}
	r.screen.gate = make(chan struct{}, 1)
	r.screen.read()
	ended := make(chan error, 1)
	go func() { ended <- New(Config{In: in, Out: &r.screen, Node: n}).Run(context.Background()) }()
	t.Cleanup(func() {
		keys.Close()
		require.NoError(t, <-ended)
	})
	n.Autostart()
	synctest.Wait()
	return r
}

// enter types and waits until nothing is left to be done.
func (r *stuckRig) enter(keys string) {
	_, err := io.WriteString(r.keys, keys)
	require.NoError(r.t, err)
	synctest.Wait()
}

// near says that text comes in what the terminal shows next, at most one piece
// after it stopped to read.
func (r *stuckRig) near(text string) {
	r.t.Helper()
	r.screen.take()
	r.screen.read()
	synctest.Wait()
	shown := r.screen.take()
	at := strings.Index(shown, text)
	require.GreaterOrEqual(r.t, at, 0, "%q is not in %q", text, shown)
	require.LessOrEqual(r.t, at, pieceSize+len(tty.Abort+tty.RestoreFunctions), "%q", shown)
}

const talker = "vms: [{name: demo, memory: 8M, kernel: talk}]"

// TestEscapeFromBacklog: the escape key is obeyed though the terminal does not
// read and much is still to be shown.
func TestEscapeFromBacklog(t *testing.T) {
	for _, c := range []struct{ name, after string }{
		{"of a guest that runs", ""},
		{"of a guest that has crashed", "C"},
		{"of a guest that is off", "Q"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newStuckRig(t, talker)
				r.enter("attach demo\r")
				r.screen.stopAfter("line B")
				r.enter(strings.Repeat("P", 20) + c.after)
				r.enter("\x1d")
				r.enter("not for the guest")
				r.near("[left demo; attach demo returns to it]")
				require.NotContains(t, outputOf(r.node.VMs.List()[0]), "not for")
			})
		})
	}
}

// TestEscapeFromScrollback: the same while old output is replayed.
func TestEscapeFromScrollback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStuckRig(t, talker)
		v := r.node.VMs.List()[0]
		v.Terminal().Type([]byte(strings.Repeat("P", 20) + "Q"))
		synctest.Wait()
		r.screen.stopAfter("line B")
		r.enter("attach demo 1000000\r")
		r.enter("\x1d")
		r.near("[left demo;")
	})
}

// TestInterruptedOutput: Ctrl-C, and the escape key where there is much, end
// the output of a command; other keys wait for their turn.
func TestInterruptedOutput(t *testing.T) {
	for _, key := range []string{"\x03", "\x1d"} {
		synctest.Test(t, func(t *testing.T) {
			r := newStuckRig(t, talker)
			for i := range 500 {
				r.node.Log.Infof("line %d", i)
			}
			synctest.Wait()
			r.screen.stopAfter("line 1")
			r.enter("log 500\r")
			r.enter("vm li" + key)
			r.near("^C\r\n\r" + prompt)
			r.enter("log 300\rvm list\r")
			shown := r.screen.take()
			require.Contains(t, shown, "line 499\r\n\r"+prompt)
			require.Contains(t, shown, "demo  running")
		})
	}
}

// TestCommandThatHangs: Ctrl-C gives the prompt back, and the log tells the end.
func TestCommandThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hold := make(chan struct{})
		all := commands
		defer func() { commands = all }()
		commands = append(slices.Clone(all), command{name: "hang", run: func(context.Context, *Console, []string) (result, error) {
			<-hold
			return result{}, errdefs.WithOtherVMs(errors.New("it was stuck"), func() string { return "there are: demo" })
		}})
		r := newStuckRig(t, talker)
		for range maxBackground {
			r.enter("hang\r")
			r.enter("not run\r\x03")
			time.Sleep(cancelTimeout)
			synctest.Wait()
			require.Contains(t, r.screen.take(), "hang cannot be interrupted and goes on; the log will tell how it ends\r\n\r"+prompt)
		}
		r.enter("hang\r")
		require.Contains(t, r.screen.take(), "too many commands still run")
		close(hold)
		synctest.Wait()
		require.Contains(t, r.screen.take(), "error console: hang: it was stuck; there are: demo")
		r.enter("vm list\r")
		require.Contains(t, r.screen.take(), "demo  running")
	})
}

// TestLogThatNeverEnds: it leaves time to type.
func TestLogThatNeverEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStuckRig(t, talker)
		r.screen.take()
		for i := range 100 {
			for range 20 {
				r.node.Log.Infof("line %d %d", i, time.Now().UnixNano())
				synctest.Wait()
				time.Sleep(time.Millisecond)
			}
		}
		require.LessOrEqual(t, strings.Count(r.screen.take(), "\n"), 3*(maxBurst+1))
	})
}

// TestTerminalThatNeverReads: what waits for it is bounded.
func TestTerminalThatNeverReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newStuckRig(t, talker)
		r.screen.stopAfter("line B")
		r.enter("attach demo\rPPP")
		for range 200 {
			r.enter("attach demo\r" + strings.Repeat("help\r\x1d", 20))
			r.node.Log.Errorf("news")
		}
		r.screen.take()
		r.screen.read()
		synctest.Wait()
		most := maxAhead / len("help\r") * len((&Console{}).help()) // that many fit into what may be typed ahead
		require.Less(t, len(r.screen.take()), most+64<<10)
	})
}

// outputOf is all that a VM has printed and kept.
func outputOf(v *vm.VM) string {
	p := make([]byte, 1<<20)
	n, _ := v.Terminal().Read(p, 0)
	return string(p[:n])
}
