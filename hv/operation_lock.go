package hv

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"
)

// errTurnedOff cancels an operation because the VM is being powered off.
var errTurnedOff = errors.New("the VM is being turned off")

// operationLock serializes the operations that change a VM. A power-off never blocks on it
// indefinitely: it cancels the holder's wait, and fails if the holder still does not finish.
type operationLock struct {
	token chan struct{} // full while an operation holds the lock

	mu     sync.Mutex              // guards the fields below
	holder string                  // the operation's name
	cancel context.CancelCauseFunc // cancels the holder's wait; nil if it does not wait
	urgent int                     // callers that wait to power the VM off
}

func newOperationLock() *operationLock { return &operationLock{token: make(chan struct{}, 1)} }

// lock acquires the lock for the named operation.
func (l *operationLock) lock(name string) {
	l.token <- struct{}{}
	l.setHolder(name)
}

// tryLock takes the lock if it is free, and reports whether it has.
func (l *operationLock) tryLock(name string) bool {
	select {
	case l.token <- struct{}{}:
		l.setHolder(name)
		return true
	default:
		return false
	}
}

// lockWithin waits up to d for the lock, and cancels the waits of other operations meanwhile. After a timeout it
// returns the holder's name.
func (l *operationLock) lockWithin(name string, d time.Duration) (holder string, ok bool) {
	l.addUrgent(1)
	defer l.addUrgent(-1)
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case l.token <- struct{}{}:
		l.setHolder(name)
		return name, true
	case <-timer.C:
		return l.holderName(), false
	}
}

// holderName names the operation that holds the lock, or held it last.
func (l *operationLock) holderName() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.holder
}

func (l *operationLock) setHolder(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.holder = name
}

// unlock releases the lock.
func (l *operationLock) unlock() { <-l.token }

func (l *operationLock) addUrgent(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.urgent += n
	if l.urgent > 0 && l.cancel != nil {
		l.cancel(errTurnedOff)
	}
}

// cancellable derives a context for a long wait of the holder; a power-off cancels it. The holder
// calls done after the wait.
func (l *operationLock) cancellable(ctx context.Context) (_ context.Context, done func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cancel = cancel
	if l.urgent > 0 {
		cancel(errTurnedOff)
	}
	return ctx, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.cancel = nil
		cancel(nil)
	}
}

// stream is a snapshot's reader or writer that fails once ctx is cancelled.
type stream struct {
	ctx context.Context
	r   io.Reader
	w   io.Writer
}

// Read implements io.Reader.
func (s stream) Read(p []byte) (int, error) {
	if s.ctx.Err() != nil {
		return 0, context.Cause(s.ctx)
	}
	return s.r.Read(p)
}

// Write implements io.Writer.
func (s stream) Write(p []byte) (int, error) {
	if s.ctx.Err() != nil {
		return 0, context.Cause(s.ctx)
	}
	return s.w.Write(p)
}
