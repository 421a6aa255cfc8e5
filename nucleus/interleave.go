package nucleus

// Background work also causes work in ordinary host threads, such as the TCP segments of a backup. That cannot be told
// apart from work for guests or for the cluster. So while a CPU runs background turns, all the time for which host
// threads displace its guests postpones the next reserved turn.
//
// Guests are also interleaved with a long run of host threads. The threads keep three quarters of the CPU, and wait for
// half a slice at most.

// Interleaving applies for activeSlices slices after a background turn. That outlasts the wait for the next turn, which
// waiting host threads stretch to twice maxGapSlices.
const activeSlices = 3 * maxGapSlices

// interleaving is the per-CPU state of interleaving.
type interleaving struct {
	displaced uint64 // TSC since when host threads have kept a guest waiting, or 0
	// A displacement that follows another closely continues it: carried has the ticks so far, ended their end.
	carried, ended uint64
	until          uint64 // TSC at which the guests' turn ends, or 0; CPU.lock guards changes
	held           uint32 // threads in the run queue meanwhile, which runCount leaves out
}

func (c *CPU) interleaves(now uint64) bool {
	return c.turnStart != 0 && now-c.turnStart <= activeSlices*reservedSlice()
}

// maxDisplacement is the time after which guests get a turn.
func maxDisplacement() uint64 { return reservedSlice() * 3 / 2 }

// due is when the current displacement has lasted that long.
func (s *interleaving) due() uint64 { return s.displaced + maxDisplacement() - s.carried }

// noteDisplacement is called while c runs a host thread that is not a vCPU's.
func (c *CPU) noteDisplacement(now uint64) {
	s := &c.interleaving
	switch {
	case c.guestCount.Load() == 0 || !c.interleaves(now):
		s.displaced = 0
		return
	case s.displaced == 0:
		s.displaced = now
		if now-s.ended >= reservedSlice()/2 {
			s.carried = 0
		}
	}
	if due := s.due(); due > now && (c.reviewAt == 0 || due < c.reviewAt) {
		c.reviewAt = due
		c.armBy(due)
	}
}

// endDisplacement is called when a guest or its thread gets c.
func (c *CPU) endDisplacement(now uint64) {
	s := &c.interleaving
	c.chargeBackground(max(c.reservedAt, s.displaced), now-s.displaced)
	s.carried = min(s.carried+now-s.displaced, maxDisplacement()-reservedSlice()/10)
	s.displaced, s.ended = 0, now
}

// owesGuests reports whether a displacement has lasted too long.
func (c *CPU) owesGuests(now uint64) bool {
	s := &c.interleaving
	return s.displaced != 0 && now >= s.due() && c.guestCount.Load() != 0 && !worldStops()
}

// interleave is called when c schedules during a displacement.
func (c *CPU) interleave(now uint64) {
	if c.owesGuests(now) {
		c.holdThreads(now)
	} else if c.guestCount.Load() == 0 || c.runCount.Load() == 0 {
		c.endDisplacement(now)
	}
}

// holdThreads begins the guests' turn: c's run queue looks empty until releaseThreads.
func (c *CPU) holdThreads(now uint64) {
	s := &c.interleaving
	c.endDisplacement(now)
	c.lock.lock()
	s.until, s.carried = now+reservedSlice()/2, 0
	s.held += c.runCount.Swap(0)
	queuedMask[c.number/64].And(^uint64(1 << (c.number % 64)))
	c.lock.unlock()
	c.armBy(s.until)
}

// releaseThreads ends the guests' turn, when its time is up or no guest is left.
func (c *CPU) releaseThreads() {
	s := &c.interleaving
	c.lock.lock()
	if s.held != 0 {
		c.runCount.Store(s.held)
		queuedMask[c.number/64].Or(1 << (c.number % 64))
		c.resched.Store(1)
	}
	held := s.held
	s.until, s.held = 0, 0
	c.lock.unlock()
	for ; held > 1; held-- { // CPUs that went idle meanwhile have not seen them
		wakeIdle(c.number, &noCPUs, c)
	}
}
