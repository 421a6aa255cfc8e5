package nucleus

import (
	"sync"
	"time"

	"ringo/nucleus/reg"
)

func init() {
	if reg.TimerIsClock() {
		go lookAtTimer()
	}
}

// lookAtTimer ensures that a timer which serves as the clock is read while all CPUs are idle.
func lookAtTimer() {
	for {
		time.Sleep(maxTimerSeconds * time.Second)
	}
}

// clockUsers want to know when the TSC is not the clock any more.
var clockUsers struct {
	sync.Mutex
	tell []func()
}

// OnLeaveTSC has f called when LeaveTSC has changed the clock. Backends tell their guests,
// which read the processor's TSC until then.
func OnLeaveTSC(f func()) {
	clockUsers.Lock()
	defer clockUsers.Unlock()
	clockUsers.tell = append(clockUsers.tell, f)
}

// LeaveTSC makes the timer that the TSC was measured with the clock, from its present time
// on. It reports false if there is none that can be. One goroutine calls it.
func LeaveTSC() bool {
	if reg.TimerIsClock() {
		return true
	}
	clockChange.cpus.reset()
	OnEachCPU(changeClock)
	if !clockChange.done {
		return false
	}
	go lookAtTimer()
	clockUsers.Lock()
	defer clockUsers.Unlock()
	for _, f := range clockUsers.tell {
		f()
	}
	return true
}
