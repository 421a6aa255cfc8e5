package share

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"
	"time"

	"ringo/internal/wait"
)

const (
	// maxOperations is how many operations of one Connection run at once. It bounds the memory of their buffers.
	maxOperations = 32
	// The pause between two attempts doubles from FirstPause to LastPause.
	FirstPause = 20 * time.Millisecond
	LastPause  = 2 * time.Second
	// WithdrawalTime is how long a server that stops or starts may refuse a share that it has.
	WithdrawalTime = 20 * time.Second
)

// A Protocol is what a Connection needs of the NFS or the SMB client. M is the client's mount: one TCP connection that
// is attached to the share.
type Protocol[M any] interface {
	// Mount makes one attempt to connect. Only one call runs at a time. If the error wraps ErrRefused, final says
	// that the refusal cannot come from a server that is stopping or starting, as with a wrong password.
	Mount(ctx context.Context) (m *M, final bool, err error)
	// Busy reports whether an error of Mount asks for another attempt after a pause.
	Busy(err error) bool
	// Works reports whether a mount's connection is still open.
	Works(m *M) bool
	// Unmount ends a mount.
	Unmount(m *M)
}

// An Attempt tries an operation once. With again it asks to be repeated after a pause, on a new mount if this one has
// failed. It must not ask for that if its request may have taken effect and cannot safely be sent twice.
type Attempt[M any] func(ctx context.Context, m *M) (again bool, err error)

// A Connection keeps a share mounted, and repeats operations when the mount is lost. It connects when it is first used.
// Any goroutine may use it.
//
// It waits for an unreachable server only if the share has worked before. So a wrong address fails at once, and a
// restart of the server fails nothing.
type Connection[M any] struct {
	protocol   Protocol[M]
	scheme     string
	timeout    time.Duration
	life       context.Context
	end        context.CancelFunc
	operations chan struct{}     // holds a token for each operation that runs
	current    atomic.Pointer[M] // the last mount, which may have failed; nil before the first

	mounting chan struct{} // a mutex, held while connecting; it protects refused
	refused  time.Time     // since when the server has been refusing a share that worked before
}

// NewConnection returns a connection whose operations wait for the server for at most timeout. scheme names the
// protocol in errors.
func NewConnection[M any](p Protocol[M], scheme string, timeout time.Duration) *Connection[M] {
	c := &Connection[M]{
		protocol: p, scheme: scheme, timeout: timeout,
		operations: make(chan struct{}, maxOperations), mounting: make(chan struct{}, 1),
	}
	c.life, c.end = context.WithCancel(context.Background())
	return c
}

// Life returns a context that ends with Close.
func (c *Connection[M]) Life() context.Context { return c.life }

// Current returns the last mount, which may have failed. It is nil until an operation has connected.
func (c *Connection[M]) Current() *M { return c.current.Load() }

// Do runs an operation until it succeeds, fails for good, or runs out of time.
func (c *Connection[M]) Do(caller context.Context, attempt Attempt[M]) error {
	ctx, cancel := context.WithTimeout(caller, c.timeout)
	defer cancel()
	defer context.AfterFunc(c.life, cancel)()
	select {
	case c.operations <- struct{}{}:
		defer func() { <-c.operations }()
	case <-ctx.Done():
	}
	var last error
	for pause := FirstPause; ctx.Err() == nil && c.life.Err() == nil; pause = min(2*pause, LastPause) {
		again, err := c.try(ctx, attempt)
		if err == nil {
			return nil
		}
		if ctx.Err() != nil { // the previous error says more than the cancellation does
			break
		}
		if !again {
			return err
		}
		last = err
		wait.Sleep(ctx, pause)
	}
	return c.giveUp(caller, last)
}

// try connects if necessary, and makes one attempt.
func (c *Connection[M]) try(ctx context.Context, attempt Attempt[M]) (again bool, err error) {
	m, err := c.connect(ctx)
	if err != nil {
		return c.protocol.Busy(err) || errors.Is(err, ErrUnreachable) && c.Current() != nil, err
	}
	return attempt(ctx, m)
}

// giveUp returns the error of an operation that has run out of time, or was cancelled. last is the error of its last
// complete attempt, or nil.
func (c *Connection[M]) giveUp(caller context.Context, last error) error {
	if last == nil {
		last = fmt.Errorf("the %s server has not answered", c.scheme)
	}
	switch {
	case caller.Err() != nil:
		return fmt.Errorf("%v: %w", last, caller.Err())
	case c.life.Err() != nil:
		return fs.ErrClosed
	case errors.Is(last, ErrUnreachable):
		return last
	}
	return fmt.Errorf("%w for %v: %v", ErrUnreachable, c.timeout, last)
}

// connect returns the current mount if it works, and otherwise makes a new one.
func (c *Connection[M]) connect(ctx context.Context) (*M, error) {
	if m := c.Current(); m != nil && c.protocol.Works(m) {
		return m, nil
	}
	select {
	case c.mounting <- struct{}{}:
		defer func() { <-c.mounting }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	old := c.Current()
	if old != nil && c.protocol.Works(old) { // another operation has connected meanwhile
		return old, nil
	}
	if c.life.Err() != nil {
		return nil, fs.ErrClosed
	}
	m, final, err := c.protocol.Mount(ctx)
	if old != nil && errors.Is(err, ErrRefused) {
		return nil, c.explainRefusal(err, final)
	}
	c.refused = time.Time{}
	if err != nil {
		return nil, err
	}
	c.current.Store(m)
	return m, nil
}

// explainRefusal returns the error for a refusal of a share that has worked before. A NAS withdraws its shares before
// it stops, and offers them some time after it starts. So for WithdrawalTime a refusal counts as an outage.
func (c *Connection[M]) explainRefusal(err error, final bool) error {
	if c.refused.IsZero() {
		c.refused = time.Now()
	}
	if final || time.Since(c.refused) >= WithdrawalTime {
		return err
	}
	return fmt.Errorf("%w: %v", ErrUnreachable, err)
}

// Close implements FS.Close.
func (c *Connection[M]) Close() {
	c.end()
	c.mounting <- struct{}{}
	defer func() { <-c.mounting }()
	if m := c.Current(); m != nil {
		c.protocol.Unmount(m)
	}
}
