package memory

import (
	"errors"
	"sync"
)

// lossReporter notifies the owner of a Space when a Lost page is accessed.
type lossReporter struct {
	mu sync.Mutex // guards f, and is held during its call
	f  func(error)
}

func (r *lossReporter) report(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.f != nil {
		r.f(err)
	}
}

// OnLost sets what is called when a vCPU or device needs a page that is Lost. f must not block.
// The last one is not called any more when OnLost returns.
func (s *Space) OnLost(f func(error)) {
	r := &s.pager.loss
	r.mu.Lock()
	defer r.mu.Unlock()
	r.f = f
}

// Excuses reports whether a device's access has failed through no fault of the guest, because the VM
// ends. A page that was lost is reported to OnLost.
func (s *Space) Excuses(err error) bool {
	if errors.Is(err, ErrLost) {
		s.pager.loss.report(err)
		return true
	}
	return errors.Is(err, ErrAborted)
}
