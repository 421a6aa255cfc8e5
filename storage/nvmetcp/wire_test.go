package nvmetcp

import (
	"context"
	"net"
	"slices"
	"sync"

	"ringo/internal/oplock"
)

// wires are a host's connections. They can keep what it sends, and deliver that later, even after
// the host has closed them, as a network may.
type wires struct {
	dial func(ctx context.Context, network, address string) (net.Conn, error)
	mu   sync.Mutex // protects all
	all  []*wire
}

type wire struct {
	net.Conn
	portal string

	mu           oplock.Mutex // protects the rest, and orders writes
	writes       int
	io           bool // it carries an I/O queue
	held, closed bool
	kept         []byte
}

func (w *wires) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	far, err := w.dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	x := &wire{Conn: far, portal: address}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all = append(w.all, x)
	ours, theirs := net.Pipe() // so that Close ends a Read while the far end stays open
	go func() {
		for b := make([]byte, 64<<10); ; {
			n, err := far.Read(b)
			_, _ = theirs.Write(b[:n])
			if err != nil {
				_ = theirs.Close()
				return
			}
		}
	}()
	return &nearEnd{ours, x}, nil
}

type nearEnd struct {
	net.Conn
	wire *wire
}

func (e *nearEnd) Write(p []byte) (int, error) {
	x := e.wire
	x.mu.Lock()
	defer x.mu.Unlock()
	x.writes++
	if x.writes == 2 { // Connect
		x.io = p[commonHeader+42] != 0
	}
	if x.held {
		x.kept = append(x.kept, p...)
		return len(p), nil
	}
	return x.Write(p)
}

func (e *nearEnd) Close() error {
	_ = e.Conn.Close()
	x := e.wire
	x.mu.Lock()
	defer x.mu.Unlock()
	x.closed = true
	if x.held {
		return nil
	}
	return x.Close()
}

func (w *wires) each(f func(*wire)) {
	w.mu.Lock()
	all := slices.Clone(w.all)
	w.mu.Unlock()
	for _, x := range slices.Backward(all) { // I/O queues before their admin queues
		x.mu.Lock()
		f(x)
		x.mu.Unlock()
	}
}

// hold keeps what is sent from now on by the present connections that match.
func (w *wires) hold(match func(*wire) bool) { w.each(func(x *wire) { x.held = x.held || match(x) }) }

func ioQueues(x *wire) bool { return x.io }
func allWires(*wire) bool   { return true }

// keeps reports whether an I/O queue's wire has kept anything.
func (w *wires) keeps() (any bool) {
	w.each(func(x *wire) { any = any || x.io && len(x.kept) > 0 })
	return any
}

// deliver passes on what was kept, but not yet the end of a connection.
func (w *wires) deliver() {
	w.each(func(x *wire) {
		if len(x.kept) > 0 {
			_, _ = x.Write(x.kept) // the target may have closed it
		}
		x.held, x.kept = false, nil
	})
}

func (w *wires) release() {
	w.deliver()
	w.each(func(x *wire) {
		if x.closed {
			_ = x.Close()
		}
	})
}
