package drivervm

// Usage is what driver VMs take of their node.
type Usage struct {
	Ticks  uint64 // of the TSC, over all runs
	Memory uint64 // bytes of RAM now
}

// Usage returns the sum for all driver VMs.
func (m *Manager) Usage() (sum Usage) {
	for _, v := range m.VMs() {
		u := v.usage()
		sum.Ticks += u.Ticks
		sum.Memory += u.Memory
	}
	return sum
}

func (v *VM) usage() Usage {
	v.mu.Lock()
	g, u := v.counted, Usage{Ticks: v.earlierTicks}
	v.mu.Unlock()
	if g != nil {
		s := g.Stats()
		u.Ticks += s.GuestTicks + s.HostTicks
		u.Memory = s.Memory
	}
	return u
}

// count makes usage follow the guest of a new run. That of the last run has ended, so its time is final.
func (v *VM) count(g guest) {
	ticks := v.usage().Ticks
	v.mu.Lock()
	defer v.mu.Unlock()
	v.counted, v.earlierTicks = g, ticks
}
