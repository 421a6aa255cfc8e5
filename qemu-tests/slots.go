package qemutests

import (
	"sync"
	"time"
)

var (
	// slots bounds the emulators that run at once: each keeps several threads busy.
	slots = make(chan struct{}, 2)
	// slotQueue is held while slots are taken, so that two tests that each need
	// several do not wait for each other.
	slotQueue sync.Mutex
)

// TakeSlots waits until n emulators may run. It returns the function that frees
// their slots, and how long it waited.
func TakeSlots(n int) (free func(), queued time.Duration) {
	n = min(n, cap(slots)) // more than that are idle most of the time
	start := time.Now()
	slotQueue.Lock()
	defer slotQueue.Unlock()
	for range n {
		slots <- struct{}{}
	}
	return func() {
		for range n {
			<-slots
		}
	}, time.Since(start)
}
