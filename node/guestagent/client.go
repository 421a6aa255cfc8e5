package guestagent

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"ringo/api/errcode"
)

// Errors of a Client.
var (
	ErrAbsent  = errcode.Conflict.New("the guest agent does not run", "")
	ErrSilent  = errcode.Timeout.New("the guest agent does not answer", "")
	ErrRefused = errcode.Conflict.New("the guest agent has refused", "")
	ErrReply   = errcode.Conflict.New("the guest agent's answer is not valid", "")
	ErrFrozen  = errcode.Timeout.New("the guest's file systems are frozen", "try again")
	ErrTooLong = errcode.TooLarge.New("the request is too long for the guest agent", "")
)

// How long the agent may take.
const (
	SyncTimeout   = 3 * time.Second // to show that it listens, including the wait for an earlier request
	ReplyTimeout  = 5 * time.Second
	FreezeTimeout = 30 * time.Second // to write out and freeze all file systems
	// objection is how long an error is waited for after a request that has no answer.
	objection = time.Second
)

// Port is the host's end of the agent's virtio port; see devices/virtio/serial. Its mark says that
// the guest may be frozen, and goes with a snapshot or a live migration.
type Port interface {
	IsOpen() bool
	Send(request []byte)
	SetReceiver(func([]byte))
	SetMark(bool)
	Marked() bool
}

// Client talks to the agent of one run of a VM. Any goroutine may use it.
type Client struct {
	port   Port
	turn   chan struct{} // full during a request
	frozen atomic.Bool   // somebody needs the file systems to stay frozen
}

// New makes a client.
func New(p Port) *Client { return &Client{port: p, turn: make(chan struct{}, 1)} }

// Listens reports whether a program in the guest has the port open.
func (c *Client) Listens() bool { return c.port.IsOpen() }

// Ping returns nil if the agent answers.
func (c *Client) Ping(ctx context.Context) error {
	return c.converse(ctx, func(caller) error { return nil })
}

// caller sends one command, and decodes what it returns into result, unless that is nil.
type caller func(command string, arguments, result any, timeout time.Duration) error

// converse has the port to itself, brings the stream in sync, and lets f send at most one command.
func (c *Client) converse(ctx context.Context, f func(caller) error) error {
	return c.converseWithin(ctx, replyLimits{line: MaxReply, text: MaxReply + 1}, f)
}

// call sends one command that has the usual timeout.
func (c *Client) call(ctx context.Context, command string, arguments, result any) error {
	return c.converse(ctx, func(call caller) error { return call(command, arguments, result, ReplyTimeout) })
}

func (c *Client) converseWithin(ctx context.Context, limits replyLimits, f func(caller) error) error {
	if !c.port.IsOpen() {
		return ErrAbsent
	}
	late := time.After(SyncTimeout)
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-late:
		return ErrSilent
	case <-ctx.Done():
		return ctx.Err()
	}
	id := rand.Int64N(1 << 53)
	x := newExchange(id, limits)
	c.port.SetReceiver(x.receive)
	defer c.port.SetReceiver(nil)
	c.port.Send(append([]byte{sentinel}, request("guest-sync-delimited", map[string]int64{"id": id})...))
	select {
	case <-x.synced:
	case <-late:
		return ErrSilent
	case <-ctx.Done():
		return ctx.Err()
	}
	return f(func(command string, arguments, result any, timeout time.Duration) error {
		text := request(command, arguments)
		if len(text) > MaxRequest {
			return ErrTooLong
		}
		c.port.Send(text)
		select {
		case line := <-x.reply:
			return decode(line, result)
		case <-time.After(timeout):
			return ErrSilent
		case <-ctx.Done():
			return ctx.Err()
		}
	})
}

func request(command string, arguments any) []byte {
	text, _ := json.Marshal(struct { // of strings and numbers
		Execute   string `json:"execute"`
		Arguments any    `json:"arguments,omitempty"`
	}{command, arguments})
	return append(text, '\n')
}

// Freeze has the guest write out and freeze its file systems, until Release and Thaw. After an error
// they may be frozen too, or become so later: see NeedsThaw.
func (c *Client) Freeze(ctx context.Context) error {
	return c.converse(ctx, func(call caller) error {
		c.port.SetMark(true)
		err := call("guest-fsfreeze-freeze", nil, new(int), FreezeTimeout)
		c.frozen.Store(err == nil)
		return err
	})
}

// Release ends the need for a Freeze.
func (c *Client) Release() { c.frozen.Store(false) }

// MayBeFrozen reports whether a Freeze has not been followed by a confirmed Thaw.
func (c *Client) MayBeFrozen() bool { return c.port.Marked() }

// NeedsThaw reports whether the guest may be frozen although nobody needs that any more.
func (c *Client) NeedsThaw() bool { return c.port.Marked() && !c.frozen.Load() }

// Thaw thaws the guest's file systems if NeedsThaw. That stays true until the agent has confirmed it.
func (c *Client) Thaw(ctx context.Context) error {
	if !c.NeedsThaw() {
		return nil
	}
	return c.converse(ctx, func(call caller) error {
		if !c.NeedsThaw() {
			return nil
		}
		err := call("guest-fsfreeze-thaw", nil, new(int), ReplyTimeout)
		c.port.SetMark(err != nil)
		return err
	})
}

// SetClock sets the guest's clock to the host's.
func (c *Client) SetClock(ctx context.Context) error {
	return c.converse(ctx, func(call caller) error {
		return call("guest-set-time", map[string]int64{"time": time.Now().UnixNano()}, nil, ReplyTimeout)
	})
}

// Shutdown has the guest shut down and power off. The agent answers only if that fails.
func (c *Client) Shutdown(ctx context.Context) error {
	return c.converse(ctx, func(call caller) error {
		if err := call("guest-shutdown", map[string]string{"mode": "powerdown"}, nil, objection); err != ErrSilent {
			return err
		}
		return nil
	})
}
