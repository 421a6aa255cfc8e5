package migrate

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

// heartbeatInterval is well below the idle timeout of a connection.
const heartbeatInterval = 2 * time.Second

var errStarved = errors.New("the destination has no free memory for the last pages, and the VM cannot stay paused for longer")

// withHeartbeats runs f, which may wait for frames or swap and does not use the stream, and keeps the
// peer from timing out meanwhile. beat gets the result of each heartbeat.
func (l *stream) withHeartbeats(f func() error, beat func(error)) error {
	var mu sync.Mutex // guards ended, timer and the stream
	var timer *time.Timer
	ended := false
	mu.Lock()
	timer = time.AfterFunc(heartbeatInterval, func() {
		mu.Lock()
		if ended {
			mu.Unlock()
			return
		}
		err := l.sendNow(kindAlive)
		if err == nil {
			timer.Reset(heartbeatInterval)
		}
		mu.Unlock()
		beat(err)
	})
	mu.Unlock()
	defer func() {
		mu.Lock()
		defer mu.Unlock()
		ended = true
		timer.Stop()
	}()
	return f()
}

// beatWhile sends heartbeats whenever waiting says so, until stop is called. If one fails, it calls
// broken and ends.
func (l *stream) beatWhile(waiting func() bool, broken func()) (stop func()) {
	stopped := make(chan struct{})
	var beating sync.WaitGroup
	beating.Go(func() {
		tick := time.NewTicker(heartbeatInterval)
		defer tick.Stop()
		for {
			select {
			case <-stopped:
				return
			case <-tick.C:
			}
			if waiting() && l.sendNow(kindAlive) != nil {
				broken()
				return
			}
		}
	})
	return func() {
		close(stopped)
		beating.Wait()
	}
}

// discardHeartbeats reads a further connection until it ends. Each heartbeat keeps a blocked write alive.
func (l *stream) discardHeartbeats() { _, _, _ = l.receiveAlive(nil, func() {}) }

// receiveAlive reads the next message that is not a heartbeat, and calls beat for each heartbeat before it.
func (l *stream) receiveAlive(buf []byte, beat func()) (kind, []byte, error) {
	for {
		k, p, err := l.receive(buf)
		if err != nil || k != kindAlive {
			return k, p, err
		}
		beat()
	}
}

// listener reads the destination's messages on a goroutine of its own, since heartbeats come while
// the source is blocked in a write.
type listener struct {
	messages chan message
	stop     chan struct{}
	err      error                     // set before messages is closed
	deadline atomic.Pointer[time.Time] // after which heartbeats no longer count, or nil
	starved  atomic.Bool               // one came after that
}

type message struct {
	kind kind
	body []byte
}

// listen starts a listener, which ends with c.
func (l *stream) listen(c io.ReadWriter) (stop func()) {
	r := &listener{messages: make(chan message), stop: make(chan struct{})}
	l.listener = r
	go func() {
		defer close(r.messages)
		if r.err = r.run(l); r.err == errStarved {
			if c, ok := c.(io.Closer); ok {
				_ = c.Close() // which ends the write
			}
		}
	}()
	return func() { close(r.stop) }
}

func (r *listener) run(l *stream) error {
	for {
		k, p, err := l.read(nil)
		if err != nil {
			return err
		}
		if k == kindAlive {
			if deadline := r.deadline.Load(); deadline != nil && time.Now().After(*deadline) {
				r.starved.Store(true)
				return errStarved
			}
			continue
		}
		select {
		case r.messages <- message{k, p}:
		case <-r.stop:
			return io.ErrClosedPipe
		}
	}
}

func (r *listener) next() (kind, []byte, error) {
	m, ok := <-r.messages
	if !ok {
		return 0, nil, r.err
	}
	return m.kind, m.body, nil
}
