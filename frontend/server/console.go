package server

import (
	"context"
	"encoding/json"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/frontend/server/auth"
	"ringo/hv"
	"ringo/internal/jsonscan"
	"ringo/internal/limits"
	"ringo/node/log"
	"ringo/node/terminal"
	"ringo/node/vm"
)

const (
	// pieceSize is how much output goes into one message.
	pieceSize = 16 << 10
	// typeWait is how often typed text is offered to a guest that does not read, and
	// typeTime how long. Then it is lost, as on a machine whose keyboard buffer is full.
	typeWait = 50 * time.Millisecond
	typeTime = 10 * time.Second
)

// consoleClient is one client at the console of a VM.
type consoleClient struct {
	server   *Server
	vm       *vm.VM
	terminal *terminal.Terminal
	who      *auth.Identity
	viewer   *viewer
	socket   *websocket.Conn
	at       uint64 // position in the output
	live     uint64
	sent     v1.ConsoleMessage
	// backlog is set when typed text has had to wait for the guest since the last ping.
	backlog atomic.Bool
}

// findVM returns the VM of a request for its console, its screen or a vsock connection.
func (s *Server) findVM(r *http.Request) (*vm.VM, error) {
	return s.control.VMs.LookupHere(r.PathValue("name"), nil)
}

// console answers GET /v1/vms/NAME/console.
func (s *Server) console(w http.ResponseWriter, r *http.Request) {
	v, err := s.findVM(r)
	if err != nil {
		fail(w, r, err)
		return
	}
	s.serveTerminal(w, r, v, v.Terminal())
}

// secondConsole answers GET /v1/vms/NAME/second-console. It has a path of its own, because an earlier release would
// ignore a parameter, and connect to the first port.
func (s *Server) secondConsole(w http.ResponseWriter, r *http.Request) {
	v, err := s.findVM(r)
	if err != nil {
		fail(w, r, err)
		return
	}
	t, err := v.SecondTerminal()
	if err != nil {
		fail(w, r, err)
		return
	}
	s.serveTerminal(w, r, v, t)
}

func (s *Server) serveTerminal(w http.ResponseWriter, r *http.Request, v *vm.VM, t *terminal.Terminal) {
	lines, err := number(r, "lines", 0)
	if err != nil {
		fail(w, r, err)
		return
	}
	from, err := number(r, "from", t.Tail(int(min(lines, 1<<20))))
	if err != nil {
		fail(w, r, err)
		return
	}
	socket, err := accept(w, r)
	if err != nil {
		return // it has sent the error response
	}
	defer socket.CloseNow()
	who := auth.From(r.Context())
	c := &consoleClient{
		server: s, vm: v, terminal: t, who: who, socket: socket, at: min(from, t.End()), live: t.End(),
		viewer: &viewer{user: who.Name, mayWrite: who.May(keys.RightConsole), changed: make(chan struct{}, 1)},
	}
	s.writers.join(t, c.viewer)
	defer s.writers.leave(t, c.viewer)
	if r.URL.Query().Get("watch") != "1" {
		s.writers.take(t, c.viewer, false)
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	s.spawn("a console", func() {
		defer cancel()
		c.listen(ctx)
	})
	c.show(ctx)
}

// listen reads the client's input until it disconnects.
func (c *consoleClient) listen(ctx context.Context) {
	for {
		kind, p, err := c.socket.Read(ctx)
		if err != nil {
			return
		}
		if kind == websocket.MessageText {
			var m v1.ConsoleMessage
			if jsonscan.Unmarshal(p, limits.JSONValues, &m) == nil && m.Take {
				c.server.writers.take(c.terminal, c.viewer, true)
			}
			continue
		}
		if !c.server.writers.take(c.terminal, c.viewer, false) {
			continue // input of a read-only viewer is dropped
		}
		if !c.typed(ctx, p) {
			return
		}
	}
}

// typed passes input to the guest as fast as the guest reads; false if ctx ends.
func (c *consoleClient) typed(ctx context.Context, p []byte) bool {
	for end := time.Now().Add(typeTime); ; {
		p = p[c.terminal.Type(p):]
		if len(p) == 0 || time.Now().After(end) {
			return true
		}
		c.backlog.Store(true)
		select {
		case <-time.After(typeWait):
		case <-ctx.Done():
			return false
		}
	}
}

// show sends the guest's output and status changes.
func (c *consoleClient) show(ctx context.Context) {
	printed, changed := c.terminal.Watch(), c.server.cfg.Node.VMs.Watch()
	defer printed.Close()
	defer changed.Close()
	beat := time.NewTicker(beatTime)
	defer beat.Stop()
	for {
		if !c.catchUp(ctx) {
			return
		}
		select {
		case <-printed.C:
		case <-changed.C:
		case <-c.viewer.changed:
		case <-beat.C:
			if !c.server.auth.Valid(c.who, time.Now()) || !c.alive(ctx) {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// alive pings the client. A pong cannot overtake input that waits for the guest, so such input
// counts as a pong.
func (c *consoleClient) alive(ctx context.Context) bool {
	if c.backlog.Swap(false) {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, stallTime)
	defer cancel()
	return c.socket.Ping(ctx) == nil || c.backlog.Swap(false)
}

// catchUp sends all pending output; false if the client has disconnected.
func (c *consoleClient) catchUp(ctx context.Context) bool {
	t := c.terminal
	buf := make([]byte, pieceSize)
	for {
		n, first := t.Read(buf, c.at)
		lost := first - c.at
		c.at = first
		if !c.status(ctx, lost) {
			return false
		}
		if n == 0 {
			return true
		}
		if !c.send(ctx, websocket.MessageBinary, buf[:n]) {
			return false
		}
		c.at += uint64(n)
	}
}

// status sends the console's status if it has changed. A VM's stop is reported after all of its
// output.
func (c *consoleClient) status(ctx context.Context, lost uint64) bool {
	m := v1.ConsoleMessage{At: c.at, Live: c.live, Lost: lost, State: c.sent.State, Reason: c.sent.Reason}
	m.Keyboard, m.Typist = c.server.writers.who(c.terminal, c.viewer)
	st := c.vm.Status()
	if m.State == "" || c.at == c.terminal.End() {
		m.State, m.Reason = st.State.String(), ""
		if st.State != hv.StateRunning {
			m.Reason = log.Printable(st.Reason.String())
		}
	}
	was := c.sent
	was.At, was.Lost = m.At, 0
	if m == was {
		return true
	}
	c.sent = m
	text, err := json.Marshal(m)
	return err == nil && c.send(ctx, websocket.MessageText, text)
}

func (c *consoleClient) send(ctx context.Context, kind websocket.MessageType, p []byte) bool {
	ctx, cancel := context.WithTimeout(ctx, stallTime)
	defer cancel()
	return c.socket.Write(ctx, kind, p) == nil
}
