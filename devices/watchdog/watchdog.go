package watchdog

import (
	"sync"
	"time"

	"ringo/devices"
	"ringo/snapshot"
)

// The registers have 32 bits. An access of another size reads 0, and writes nothing.
const (
	RegControl   = 0  // 1 while it runs; a start begins a countdown
	RegTimeout   = 4  // ticks of a countdown
	RegCountdown = 8  // ticks that are left; any write begins a countdown
	RegStatus    = 12 // 1 if it has expired, which outlasts a reset; writing 1 clears that
	Size         = 16
)

// The length of a tick, and the range and the initial value of RegTimeout.
const (
	Tick                   = time.Second
	MinTimeout, MaxTimeout = 2, 0xFFFF
	firstTimeout           = 60
)

// Watchdog is the device. It counts ticks instead of reading the clock. The clock leaps after a pause or a restore, and
// the guest had no chance to feed the watchdog in that time.
type Watchdog struct {
	devices.Passive
	// IsGuestStalled reports whether the host keeps the guest from running. Such ticks do not count. It may be nil.
	IsGuestStalled func() bool

	clock    devices.Clock
	timer    devices.Timer
	onExpiry func()

	mu               sync.Mutex
	running, expired bool
	timeout, left    uint16
	nextTick         time.Duration // while it runs
}

// New returns a stopped watchdog. When it expires, it stops again and calls onExpiry, with no lock held.
func New(clock devices.Clock, onExpiry func()) *Watchdog {
	w := &Watchdog{clock: clock, onExpiry: onExpiry}
	w.timer = clock.NewTimer(w.tick)
	w.Reset()
	return w
}

// Name is "watchdog".
func (w *Watchdog) Name() string { return "watchdog" }

// Reset stops the watchdog, so that the firmware has all the time that it needs.
func (w *Watchdog) Reset() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running, w.timeout = false, firstTimeout
	w.reload()
}

// Close stops the timer for good.
func (w *Watchdog) Close() error {
	w.timer.Stop()
	return nil
}

// reload begins a countdown. The caller holds mu.
func (w *Watchdog) reload() {
	w.left = w.timeout
	w.schedule(Tick)
}

// schedule sets the time of the next tick. The caller holds mu.
func (w *Watchdog) schedule(d time.Duration) {
	if !w.running {
		w.nextTick = 0
		w.timer.Stop()
		return
	}
	w.nextTick = w.clock.Now() + d
	w.timer.Reset(d)
}

func (w *Watchdog) tick() {
	if w.countDown() {
		w.onExpiry()
	}
}

func (w *Watchdog) countDown() (expired bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.running {
		return false
	}
	if early := w.nextTick - w.clock.Now(); early > 0 { // a reload has overtaken this call
		w.timer.Reset(early)
		return false
	}
	if w.IsGuestStalled != nil && w.IsGuestStalled() {
		w.schedule(Tick)
		return false
	}
	if w.left = max(w.left, 1) - 1; w.left == 0 {
		w.running, w.expired = false, true
	}
	w.schedule(Tick)
	return !w.running
}

// Read implements devices.Handler.
func (w *Watchdog) Read(off uint64, p []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var v uint16
	switch {
	case len(p) != 4:
	case off == RegControl && w.running, off == RegStatus && w.expired:
		v = 1
	case off == RegTimeout:
		v = w.timeout
	case off == RegCountdown:
		v = w.left
	}
	devices.PutValue(p, uint64(v))
}

// Write implements devices.Handler.
func (w *Watchdog) Write(off uint64, p []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch v := devices.Value(p); {
	case len(p) != 4:
	case off == RegControl && w.running != (v&1 != 0):
		w.running = !w.running
		w.reload()
	case off == RegTimeout:
		w.timeout = uint16(min(max(v, MinTimeout), MaxTimeout))
	case off == RegCountdown:
		w.reload()
	case off == RegStatus && v&1 != 0:
		w.expired = false
	}
}

var schema = snapshot.Schema{Name: "watchdog", Version: 1}

// Schema names the saved state.
func (w *Watchdog) Schema() snapshot.Schema { return schema }

// Save writes the registers, and the time until the next tick.
func (w *Watchdog) Save(e *snapshot.Encoder) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	e.Bool("running", w.running)
	e.Bool("expired", w.expired)
	e.Uint16("timeout", w.timeout)
	e.Uint16("left", w.left)
	e.Int64("next-tick-ns", int64(max(w.nextTick-w.clock.Now(), 0)))
	return e.Err()
}

// Restore takes back a state, and continues its countdown.
func (w *Watchdog) Restore(from snapshot.Schema, d *snapshot.Decoder) error {
	if err := from.Require(schema); err != nil {
		return err
	}
	running, expired := d.Bool("running"), d.Bool("expired")
	timeout, left, next := d.Uint16("timeout"), d.Uint16("left"), time.Duration(d.Int64("next-tick-ns"))
	if err := d.Done(); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running = running
	w.expired = expired
	w.timeout = max(timeout, MinTimeout)
	w.left = left
	w.schedule(min(max(next, 0), Tick))
	return nil
}
