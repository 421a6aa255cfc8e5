package nucleus

// Priority inheritance for the locks of the runtime. Every thread takes them, a vCPU's too, and a background thread may
// lose its CPU while it holds one. The runtime does not record who holds a lock, only how many each thread holds. So
// while an ordinary thread sleeps for a lock, all background threads that hold one run as ordinary threads.

// inherits reports whether an ordinary thread may be waiting for t.
func (t *Thread) inherits() bool { return background.lockWaiters.Load() != 0 && t.holdsRuntimeLock() }

// beginLockWait is called when t goes to sleep on a futex. It reports whether t lends its priority. The runtime counts a
// lock from the attempt to take it.
func (t *Thread) beginLockWait() bool {
	if !t.holdsRuntimeLock() || t.hasBackgroundWork() {
		return false
	}
	t.awaitsLock = 1
	background.lockWaiters.Add(1)
	return true
}

// endLockWait is called when t leaves a futex.
func (t *Thread) endLockWait() {
	if t.awaitsLock != 0 {
		t.awaitsLock = 0
		background.lockWaiters.Add(^uint32(0))
	}
}

// readyLockHolders moves the threads that inherit from the background queue to the CPUs' queues.
func readyLockHolders() {
	b := &background
	if b.waiting.Load() == 0 {
		return
	}
	var holders uint32
	b.lock.lock()
	b.tail = 0
	for link := &b.head; *link != 0; {
		t := threadAt(*link)
		if !t.inherits() {
			link, b.tail = &t.next, t.id
			continue
		}
		*link = t.next
		t.next, holders = holders, t.id
		b.waiting.Add(^uint32(0))
	}
	b.lock.unlock()
	for holders != 0 {
		t := threadAt(holders)
		holders = t.next
		ready(t)
	}
}

// giveWayToWaiter is called when t wakes another thread. If that may be a lock's waiter, t's turn ends. The locks are not
// fair, so t would otherwise take the lock again before the waiter runs.
func (t *Thread) giveWayToWaiter() {
	if t.inherits() && t.hasBackgroundWork() {
		c := thisCPU()
		c.sliceOver = 1
		c.resched.Store(1)
	}
}
