package hv

import (
	"sync/atomic"

	"ringo/vcpu"
)

// Stats are a VM's counters since its last start.
type Stats struct {
	// Exits counts the exits by kind, and Fast counts the ones that the nucleus finished without Go.
	Exits, Fast [vcpu.NumKinds]uint64
	// GuestTicks and HostTicks are TSC ticks spent in the guest and for it.
	GuestTicks, HostTicks uint64
	// Moves and Recalls count how vCPUs changed CPUs; see vcpu.Area.
	Moves, Recalls uint64
	// ReflectedExits and ShadowFaults count the work of nested virtualization; see vcpu.Area.
	ReflectedExits, ShadowFaults uint64
	// UnknownMSRs counts accesses to registers that do not exist.
	UnknownMSRs uint64
	// UnclaimedPIO and UnclaimedMMIO count accesses that no device claims.
	UnclaimedPIO, UnclaimedMMIO uint64
	// Tables is the size of the stage-2 tables, in bytes.
	Tables uint64
	// Memory is guest RAM that is in use, in bytes.
	Memory uint64
}

// Total returns the number of all exits.
func (s *Stats) Total() uint64 {
	n := uint64(0)
	for _, e := range s.Exits {
		n += e
	}
	return n
}

// add adds the counters of one vCPU. If it is running, the time since its last exit counts too.
func (s *Stats) add(c *cpu) {
	a := c.area
	s.GuestTicks += c.guestTicks()
	for k := range s.Exits {
		s.Exits[k] += atomic.LoadUint64(&a.Exits[k])
		s.Fast[k] += atomic.LoadUint64(&a.Fast[k])
	}
	s.HostTicks += atomic.LoadUint64(&a.HostTicks)
	s.HostTicks += c.v.HaltPollTicks()
	s.ReflectedExits += atomic.LoadUint64(&a.ReflectedExits)
	s.ShadowFaults += atomic.LoadUint64(&a.ShadowFaults)
	s.Moves += atomic.LoadUint64(&a.Moves)
	s.Recalls += atomic.LoadUint64(&a.Recalls)
}

// guestTicks returns the time that the vCPU has spent in the guest.
func (c *cpu) guestTicks() uint64 {
	for range 3 {
		since := c.v.InsideSince()
		ticks := atomic.LoadUint64(&c.area.GuestTicks)
		if since == 0 {
			return ticks
		}
		now := c.board.tsc()
		if since == c.v.InsideSince() { // no exit has added this time to GuestTicks meanwhile
			return ticks + max(now, since) - since
		}
	}
	return atomic.LoadUint64(&c.area.GuestTicks) // it exits all the time
}

// Stats returns the sum over all vCPUs; while the VM is off, the final values of its last run.
func (vm *VM) Stats() Stats {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	if vm.board == nil {
		return vm.last
	}
	return vm.board.stats()
}

// CPUStats returns the counters of each vCPU; nil while the VM is off.
func (vm *VM) CPUStats() []Stats {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	if vm.board == nil {
		return nil
	}
	cpus := vm.board.present()
	all := make([]Stats, len(cpus))
	for i, c := range cpus {
		all[i].add(c)
	}
	return all
}
