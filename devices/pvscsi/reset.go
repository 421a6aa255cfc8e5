package pvscsi

import (
	"time"

	"ringo/devices/diskio"
	"ringo/devices/scsi"
)

// A driver takes a reset for complete when its write to the register returns, and then reuses the commands' buffers. A disk
// may not be able to give a request up at once. So the guest is stalled until no request of a reset can land any more.
//
// An abort needs no stall: the driver waits for the command's completion.

// settleTime is how often the adapter looks whether the commands of a reset or an abort have ended.
const settleTime = 10 * time.Millisecond

// scope is what a reset covers. Each covers those before it.
type scope uint8

const (
	oneTarget scope = iota
	wholeBus
	wholeAdapter // its commands get no completions
)

// reset is a reset that is under way.
type reset struct {
	scope  scope
	target uint32
}

func (x *reset) reaches(a scsi.Address) bool {
	return x.scope != oneTarget || uint32(a.Target) == x.target
}

// mark ends a command if the reset covers it.
func (x *reset) mark(c *diskio.Command) {
	switch {
	case x.scope == wholeBus:
		c.Kind = hostBusReset
	case x.scope == oneTarget && uint32(c.Raw[rawTarget]) == x.target:
		c.Kind = hostSentReset
	}
}

// isEnded reports whether a reset or an abort has ended a command.
func isEnded(c *diskio.Command) bool {
	return c.Kind == hostBusReset || c.Kind == hostSentReset || c.Kind == hostAborted
}

// beginReset is called on a vCPU's thread, with commanding held.
func (a *Adapter) beginReset(x reset) {
	a.bus.ResetUnits(x.reaches)
	other := a.resetting.Load() // from another vCPU, which the stall has not stopped yet
	if other != nil && x.scope == oneTarget && *other != x {
		x.scope = wholeBus
	}
	a.resetting.Store(&x)
	a.queue.Unfinished(func(c *diskio.Command, done bool) {
		if !done {
			x.mark(c)
		}
	})
	a.queue.Hasten(isEnded)
	a.queue.Serve()
	if other == nil && a.hasSettled() {
		a.resetting.Store(nil)
		return
	}
	a.stall.BeginNow()
	a.settling.Reset(settleTime)
}

// abort ends the command with a context. One that is not fetched yet goes on, and the driver gets its completion too.
func (a *Adapter) abort(context uint64) {
	a.queue.Unfinished(func(c *diskio.Command, done bool) {
		if !done && le.Uint64(c.Raw[rawContext:]) == context {
			c.Kind = hostAborted
		}
	})
	a.settling.Reset(0)
}

// hasSettled reports whether the driver has got back all commands that were ended, as far as it leaves room for them.
func (a *Adapter) hasSettled() bool {
	x := a.resetting.Load()
	if x != nil && a.queue.IsCancelling() {
		return false
	}
	stuck := a.full.Load() || a.halted.Load()
	settled := x == nil || stuck || !a.hasUnfetched()
	a.queue.Unfinished(func(c *diskio.Command, done bool) {
		settled = settled && (!isEnded(c) || done && stuck)
	})
	return settled
}

// hasUnfetched reports whether the request ring has a command that the adapter is going to fetch.
func (a *Adapter) hasUnfetched() bool {
	r := a.requests.Load()
	var word [4]byte
	if r == nil || !a.function.Master() || !a.memory.TryRead(word[:], r.words+producerAt) {
		return false
	}
	offered := le.Uint32(word[:]) - a.fetched.Load()
	return offered != 0 && offered <= r.size()
}

// settle is the timer that runs until all commands that were ended are posted.
func (a *Adapter) settle() {
	a.commanding.Lock()
	defer a.commanding.Unlock()
	if a.hasSettled() {
		if a.resetting.Swap(nil) != nil {
			a.stall.End()
		}
		return
	}
	if a.resetting.Load() != nil {
		a.stall.Begin()
	}
	a.queue.Hasten(isEnded)
	a.settling.Reset(settleTime)
}
