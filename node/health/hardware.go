package health

import (
	"sync"
	"time"
)

const (
	// errorTime is how long an error of memory or a processor counts.
	errorTime = 24 * time.Hour
	// correctedLimit corrected errors in that time are a problem. Healthy memory has single ones.
	correctedLimit = 10
)

// HardwareErrors makes a problem of the recent machine checks and of the errors that firmware has
// reported. Any goroutine may use it.
type HardwareErrors struct {
	mu                    sync.Mutex
	corrected             [correctedLimit]hardwareError // the newest first
	uncorrected, previous hardwareError
}

type hardwareError struct {
	time time.Time
	text string
}

func (e hardwareError) recent() bool { return !e.time.IsZero() && time.Since(e.time) < errorTime }

// Corrected records an error by which nothing was lost.
func (h *HardwareErrors) Corrected(text string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	copy(h.corrected[1:], h.corrected[:])
	h.corrected[0] = hardwareError{time.Now(), text}
}

// Uncorrected records an error by which data may be lost.
func (h *HardwareErrors) Uncorrected(text string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.uncorrected = hardwareError{time.Now(), text}
}

// BeforeStart records an uncorrected error from before the node's start, which may have reset the machine.
func (h *HardwareErrors) BeforeStart(text string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.previous = hardwareError{time.Now(), text}
}

// Problems returns the most severe one, if any.
func (h *HardwareErrors) Problems() []Problem {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case h.uncorrected.recent():
		return []Problem{Criticalf(MachineCheck, "", "the machine has had an uncorrected error: %s", h.uncorrected.text)}
	case h.previous.recent():
		return []Problem{Warningf(MachineCheck, "", "the machine had an uncorrected error before this start: %s", h.previous.text)}
	case h.corrected[correctedLimit-1].recent():
		return []Problem{Warningf(MachineCheck, "", "the machine has corrected %d or more errors within a day, so a memory module or a processor may be failing; the last: %s",
			correctedLimit, h.corrected[0].text)}
	}
	return nil
}
