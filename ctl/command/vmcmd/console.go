package vmcmd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/coder/websocket"
	"github.com/spf13/cobra"
	"golang.org/x/term"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/frontend/tty"
)

const (
	escape = 0x1D // Ctrl-]
	// lateTime is how long a terminal's replies to a guest are discarded after detaching, so that
	// the shell does not read them.
	lateTime = 300 * time.Millisecond
)

func consoleCommand() *cobra.Command {
	lines, watch, take := 100, false, false
	port := 1
	c := &cobra.Command{
		Use: "console NAME", Short: "use a VM's console; Ctrl-] leaves it", Args: cli.Exactly(1),
	}
	c.Flags().IntVar(&lines, "lines", lines, "lines of earlier output to show")
	c.Flags().BoolVar(&watch, "watch", false, "only look")
	c.Flags().BoolVar(&take, "take", false, "take the keyboard from whoever has it")
	c.Flags().IntVar(&port, "port", port, "the serial port: 1, or 2 for a VM with second-serial-port")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		open := c.Console
		if port == 2 {
			open = c.SecondConsole
		} else if port != 1 {
			return fmt.Errorf("%w: --port: found %d, expected 1 or 2", cli.ErrUsage, port)
		}
		s, err := open(cmd.Context(), args[0], lines, watch)
		if err != nil {
			return err
		}
		defer s.CloseNow()
		if take {
			if err := s.Write(cmd.Context(), websocket.MessageText, []byte(`{"take":true}`)); err != nil {
				return err
			}
		}
		x := &attached{name: args[0], socket: s, out: cli.Unfiltered(cmd.OutOrStdout()), errOut: cmd.ErrOrStderr(), in: cmd.InOrStdin()}
		return x.run(cmd.Context())
	})
	return c
}

// attached is a terminal at the console of a VM.
type attached struct {
	name        string
	socket      *websocket.Conn
	in          io.Reader
	out, errOut io.Writer

	filter tty.Filter
	at     uint64 // position of the next byte of output
	now    v1.ConsoleMessage
	known  bool
}

var errLeft = errors.New("left")

// run shows the console until Ctrl-] or until the node goes away.
func (a *attached) run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if f, ok := a.in.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		was, err := term.MakeRaw(int(f.Fd()))
		if err != nil {
			return err
		}
		defer func() { _ = term.Restore(int(f.Fd()), was) }()
		defer time.Sleep(lateTime) // keys typed meanwhile are dropped, see typeKeys
	}
	go a.typeKeys(ctx, cancel)
	err := a.show(ctx)
	fmt.Fprint(a.out, a.filter.Restore())
	if errors.Is(context.Cause(ctx), errLeft) {
		a.say("left " + a.name)
		return nil
	}
	return err
}

// typeKeys sends what is typed. After Ctrl-] it goes on to read, and drops what comes.
func (a *attached) typeKeys(ctx context.Context, cancel context.CancelCauseFunc) {
	buf := make([]byte, 4096)
	for {
		n, err := a.in.Read(buf)
		keys, _, left := bytes.Cut(buf[:n], []byte{escape})
		if len(keys) > 0 && ctx.Err() == nil {
			if err := a.socket.Write(ctx, websocket.MessageBinary, keys); err != nil {
				cancel(err)
			}
		}
		if left {
			cancel(errLeft)
		}
		if err != nil {
			return // no more keys, as from a file; the output goes on
		}
	}
}

// show prints the guest's output.
func (a *attached) show(ctx context.Context) error {
	for {
		kind, p, err := a.socket.Read(ctx)
		if err != nil {
			return err
		}
		if kind == websocket.MessageText {
			var m v1.ConsoleMessage
			if err := json.Unmarshal(p, &m); err != nil {
				return err
			}
			a.note(m)
			continue
		}
		for len(p) > 0 {
			old := a.at < a.now.Live
			n := uint64(len(p))
			if old {
				n = min(n, a.now.Live-a.at)
			}
			if _, err := a.out.Write(a.filter.Pass(p[:n], old)); err != nil {
				return err
			}
			a.at, p = a.at+n, p[n:]
		}
	}
}

// note prints the console's status if it has changed.
func (a *attached) note(m v1.ConsoleMessage) {
	was := a.now
	a.now, a.at = m, m.At
	if m.Lost > 0 {
		a.filter.Cut()
		fmt.Fprint(a.out, tty.Abort)
		a.say(fmt.Sprintf("%d bytes of output are lost", m.Lost))
	}
	if !a.known || m.State != was.State {
		status := (&v1.VM{State: m.State, Reason: m.Reason}).CurrentStatus()
		text := a.name + " is " + status.State
		if status.Reason != "" {
			text += ": " + status.Reason
		}
		a.say(text + "; Ctrl-] leaves it")
	}
	if m.Typist != "" && m.Typist != was.Typist {
		a.say(m.Typist + " has the keyboard; --take takes it")
	}
	a.known = true
}

// say prints a line of ringoctl's own.
func (a *attached) say(text string) { fmt.Fprintf(a.errOut, "\r\n[%s]\r\n", cli.OneLine(text)) }
