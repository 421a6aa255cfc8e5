package diskio

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"ringo/devices"
	"ringo/devices/dma"
)

// Engine is the queues of one controller, which embeds it for its life as a devices.Device.
type Engine struct {
	devices.Passive
	name    string
	host    dma.Host
	queues  []*Queue
	running atomic.Bool
	broken  atomic.Bool   // by a panic
	told    atomic.Bool   // Log was called
	landed  chan struct{} // has a token after a queue's last request came back during a pause
}

// NewEngine makes a paused engine without queues.
func NewEngine(name string, h dma.Host) *Engine {
	return &Engine{name: name, host: h, landed: make(chan struct{}, 1)}
}

// Name is the name given to NewEngine.
func (e *Engine) Name() string { return e.name }

// Complain logs the first rule that the guest's driver has broken.
func (e *Engine) Complain(err error) {
	if !e.host.Memory.Excuses(err) && e.host.Log != nil && !e.told.Swap(true) {
		e.host.Log("%s: the guest's driver gave an address that is not RAM, the controller waits for a reset: %v", e.name, err)
	}
}

// ServeAll serves every queue.
func (e *Engine) ServeAll() {
	for _, q := range e.queues {
		q.Serve()
	}
}

// CancelAll cancels the commands of every queue.
func (e *Engine) CancelAll() {
	for _, q := range e.queues {
		q.Cancel()
	}
}

// Busy reports whether a disk has a request.
func (e *Engine) Busy() bool { return slices.ContainsFunc(e.queues, (*Queue).Busy) }

// patience is how long Pause waits for requests before it aborts them.
const patience = 500 * time.Millisecond

// Pause returns when only frozen disks have requests in flight. Requests that take long are aborted, and kept for the
// Resume.
func (e *Engine) Pause(ctx context.Context) error {
	e.running.Store(false)
	var draining []*Queue
	cancelling := slices.ContainsFunc(e.queues, (*Queue).IsCancelling) // such a state cannot be saved
	for _, q := range e.queues {
		q.settle()
		if q.Busy() && (cancelling || !q.freeze()) {
			q.recall()
			draining = append(draining, q)
		}
	}
	if len(draining) == 0 {
		return nil
	}
	late := time.NewTimer(patience)
	defer late.Stop()
	for slices.ContainsFunc(draining, (*Queue).Busy) {
		select {
		case <-e.landed:
		case <-late.C:
			for _, q := range draining {
				q.abort()
			}
			late.Reset(patience) // an abort misses a request that is between two layers of a disk
		case <-ctx.Done():
			return fmt.Errorf("requests are still in flight: %w", ctx.Err())
		}
	}
	return nil
}

// Resume goes on, with the commands that were kept first.
func (e *Engine) Resume() error {
	e.running.Store(true)
	for _, q := range e.queues {
		q.replay()
		q.Serve()
	}
	return nil
}

// Close stops the timers of a paused engine, and repays its loans.
func (e *Engine) Close() error {
	for _, q := range e.queues {
		q.task.Stop()
		q.retry.Stop()
		q.serving.Lock()
		q.loan.Close()
		q.serving.Unlock()
	}
	return nil
}

// Guard is deferred by what a disk's driver calls. A panic then ends the VM and not the caller,
// and the controller touches nothing any more.
func (e *Engine) Guard() {
	if p := recover(); p != nil {
		e.broken.Store(true)
		e.host.Panicked(e.name, p)
	}
}
