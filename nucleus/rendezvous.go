package nucleus

import "sync/atomic"

// rendezvous lets CPU 0 act while all others spin in the nucleus. It serves one call of OnEachCPU.
type rendezvous struct {
	arrived, over atomic.Uint32
}

func (r *rendezvous) reset() {
	r.arrived.Store(0)
	r.over.Store(0)
}

// join returns true on CPU 0 once all have joined. On the others it returns false, after release.
func (r *rendezvous) join() bool {
	first := thisCPU().number == 0
	r.arrived.Add(1)
	for r.over.Load() == 0 {
		if first && r.arrived.Load() == nCPU.Load() {
			return true
		}
		pause()
		tlbPoll()
	}
	return false
}

func (r *rendezvous) release() { r.over.Store(1) }
