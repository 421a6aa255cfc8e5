package nucleus

// What a guest has had of the CPUs: its time in the run function, and what host
// threads do for it between two entries. Without the second a guest whose exits
// all need Go would have had next to nothing, and be preferred for ever.

// hostTime is chargeHost's record of the exit that returned a guest's thread to Go.
type hostTime struct {
	thread uint32
	ticks  uint64 // the thread's run time
	run    uint64 // Guest.RunTicks
}

// charge books ticks that g ran.
func (c *CPU) charge(g *Guest, ran uint64) {
	c.stats.GuestTicks += ran
	g.use(ran)
}

// Charge books ticks that Go has worked for the guest on any other thread than the
// one that enters it. The owner calls it outside Enter.
func (g *Guest) Charge(ticks uint64) {
	g.use(ticks)
	if g.CapPercent != 0 {
		g.endQuickEntries()
	}
}

// use counts ticks for the guest's share and its cap.
func (g *Guest) use(ticks uint64) {
	g.capUsed += ticks
	g.vtime += g.weighted(ticks)
}

// weighted scales run time by the guest's weight, so that guests that have had their shares have equal values.
func (g *Guest) weighted(ticks uint64) uint64 {
	if g.Weight == 100 || g.Weight == 0 {
		return ticks
	}
	return ticks * 100 / uint64(g.Weight)
}

// chargeHost books what t, the thread that enters g now, has done for it since it last
// came out of the patient form. t's run time is up to date. What it ran of the guest
// itself, by quick entries, is booked already.
func (g *Guest) chargeHost(t *Thread) {
	l := &g.left
	if did := t.ticks - l.ticks - (g.RunTicks - l.run); l.thread == t.id && int64(did) > 0 {
		g.use(did) // else the vCPU was started anew, maybe with the number of a thread that has ended
	}
}
