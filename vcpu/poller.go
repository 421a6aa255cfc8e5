package vcpu

// Poller is a further ability of a VCPU: its thread polls a device's queue while the guest runs, so that the
// guest need not exit to notify it.
type Poller interface {
	// Poll has the next Run call poll(false) at short intervals, until that returns false. If the guest halts,
	// loses its CPU or needs Go before, Run calls poll(true) instead, for the last time. Poll is called
	// outside Run, by the same goroutine.
	Poll(poll func(last bool) (more bool))
	// ExpectCompletion is a hint that the last exit has begun a request. If the guest usually halts then, the next
	// Run may wait briefly for an interrupt before it enters. It is called like Poll.
	ExpectCompletion()
	// HaltPollTicks is the time that CPUs have spun while the guest halted. Any goroutine may ask before Close.
	HaltPollTicks() uint64
}
