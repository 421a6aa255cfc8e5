package hv

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"ringo/devices"
)

// Console connects a serial port of the VM to a terminal. It belongs to the VM rather than to its
// board, so that an attached user stays attached across resets.
type Console struct {
	mu      sync.Mutex
	output  func([]byte)
	drained func()
	wire    *wire // nil while the VM does not run
}

// serialPort is the part of a serial port that a Console uses.
type serialPort interface {
	Input(p []byte) int
	SetDrained(f func())
}

// wire carries console input to the serial port of one board while it runs.
type wire struct {
	port   serialPort
	broken func(any)      // is called after a panic in the port
	calls  *devices.Calls // inside port; they begin under the Console's lock
}

func newWire(p serialPort, broken func(any)) *wire {
	return &wire{port: p, broken: broken, calls: devices.NewCalls()}
}

// SetOutput sets the receiver of the guest's output; nil discards it. f is called on the printing
// vCPU's goroutine, so it must not block, and must not retain p.
func (c *Console) SetOutput(f func(p []byte)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.output = f
}

// SetDrained sets the callback for when the input buffer has room again after a short Input. f must
// not block.
func (c *Console) SetDrained(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.drained = f
}

// Input writes p to the serial port's buffer, and returns the number of bytes accepted; 0 while the
// VM does not run.
func (c *Console) Input(p []byte) (n int) {
	w := c.enter()
	if w == nil {
		return 0
	}
	defer w.calls.End()
	defer func() {
		if v := recover(); v != nil {
			w.broken(v)
			n = 0
		}
	}()
	return w.port.Input(p)
}

// enter begins a call on the wire, if there is one.
func (c *Console) enter() *wire {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.wire != nil {
		c.wire.calls.Begin()
	}
	return c.wire
}

// print forwards the guest's output.
func (c *Console) print(p []byte) {
	c.mu.Lock()
	f := c.output
	c.mu.Unlock()
	if f != nil {
		f(p)
	}
}

// room signals that the port's buffer has room again.
func (c *Console) room() {
	c.mu.Lock()
	f := c.drained
	c.mu.Unlock()
	if f != nil {
		f()
	}
}

// connect attaches the console to a port that accepts input.
func (c *Console) connect(w *wire) {
	w.port.SetDrained(c.room)
	c.mu.Lock()
	c.wire = w
	c.mu.Unlock()
	c.room()
}

// disconnect detaches the wire, and waits for the calls into its port to return. It is idempotent.
func (c *Console) disconnect(ctx context.Context, w *wire) error {
	c.mu.Lock()
	if c.wire == w {
		c.wire = nil
	}
	c.mu.Unlock()
	if err := w.calls.Wait(ctx); err != nil {
		return fmt.Errorf("input of the console: %w", err)
	}
	return nil
}

// connectConsoles lets input reach the board's serial ports.
func (b *board) connectConsoles() {
	b.vm.console.connect(b.wire)
	if b.com2Wire != nil {
		b.vm.com2.connect(b.com2Wire)
	}
}

// disconnectConsoles ends the input to all serial ports, also if one of them does not come to rest.
func (b *board) disconnectConsoles(ctx context.Context) error {
	err := b.vm.console.disconnect(ctx, b.wire)
	if b.com2Wire != nil {
		err = errors.Join(err, b.vm.com2.disconnect(ctx, b.com2Wire))
	}
	return err
}
