package main

import (
	"errors"
	"io"
	"sync"
	"time"

	"ringo/nucleus"
)

// A wire between two ends in one image, with the speed and the delay of a cable.
const (
	wireSpeed = 1_250_000_000 // bytes a second: 10 Gbit/s
	wireDelay = 50 * time.Microsecond
	wireRoom  = 1 << 20  // bytes that the sender's and the receiver's buffers hold
	wirePiece = 64 << 10 // bytes that come at once
)

// end is one end of a cable.
type end struct{ in, out *way }

func newCable() (a, b *end, err error) {
	x, err1 := newWay()
	y, err2 := newWay()
	return &end{x, y}, &end{y, x}, errors.Join(err1, err2)
}

func (e *end) Read(p []byte) (int, error)  { return e.in.read(p) }
func (e *end) Write(p []byte) (int, error) { return e.out.write(p) }

// Close ends both directions.
func (e *end) Close() error {
	e.in.close()
	e.out.close()
	return nil
}

// way is one direction of a cable.
type way struct {
	mu       sync.Mutex
	change   sync.Cond
	ring     [wireRoom]byte
	in, out  int       // bytes that were written and read in all
	arrivals []arrival // of what is in the ring
	free     time.Time // when the last bit has left
	busy     time.Duration
	closed   bool
	// alarm wakes the reader as a NIC does. The Go runtime's timers have
	// milliseconds for a processor with nothing else to do.
	alarm *nucleus.Alarm
}

// arrival is when all bytes up to a number are there.
type arrival struct {
	upTo int
	due  time.Time
}

func newWay() (w *way, err error) {
	w = &way{}
	w.change.L = &w.mu
	w.alarm, err = nucleus.NewAlarm()
	return w, err
}

func (w *way) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
	w.change.Broadcast()
}

func (w *way) write(p []byte) (n int, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for n < len(p) {
		for w.in-w.out == wireRoom && !w.closed {
			w.change.Wait()
		}
		if w.closed {
			return n, io.ErrClosedPipe
		}
		at := w.in % wireRoom
		more := copy(w.ring[at:min(wireRoom, at+wirePiece, at+wireRoom-(w.in-w.out))], p[n:])
		n, w.in = n+more, w.in+more
		if now := time.Now(); w.free.Before(now) {
			w.free = now
		}
		takes := time.Duration(more) * time.Second / wireSpeed
		w.free, w.busy = w.free.Add(takes), w.busy+takes
		w.arrivals = append(w.arrivals, arrival{w.in, w.free.Add(wireDelay)})
		w.change.Broadcast()
	}
	return n, nil
}

func (w *way) read(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.arrivals) == 0 {
		if w.closed {
			return 0, io.EOF
		}
		w.change.Wait()
	}
	first := w.arrivals[0]
	if wait := time.Until(first.due); wait > 0 {
		w.mu.Unlock()
		w.alarm.Set(nucleus.TSC() + uint64(wait.Seconds()*float64(nucleus.TSCFrequency())))
		err := w.alarm.Wait()
		w.mu.Lock()
		if err != nil {
			return 0, err
		}
	}
	at := w.out % wireRoom
	n := copy(p, w.ring[at:min(wireRoom, at+first.upTo-w.out)])
	w.out += n
	if w.out == first.upTo {
		w.arrivals = w.arrivals[1:]
	}
	w.change.Broadcast()
	return n, nil
}

func (w *way) written() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.in
}

// room returns how many bytes a write takes without waiting.
func (w *way) room() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return wireRoom - (w.in - w.out)
}
