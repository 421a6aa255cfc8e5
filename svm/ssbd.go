package svm

// This file is part of the loop in the nucleus: guests that turn speculative store bypass
// off, on processors that do not hold their SPEC_CTRL in the VMCB. The host has one bit of a
// register for it and leaves that as the last guest wanted it: only a guest that wants it
// otherwise pays for a write, once in a turn. On Zen both threads of a core share the
// register, which stays set as long as one of them wants it.

import (
	"sync/atomic"

	"ringo/nucleus"
	"ringo/vcpu/loop"
	"ringo/vcpu/mitigation"
	"ringo/x86"
)

// hostSSBD is that bit, for all CPUs.
var hostSSBD mitigation.Bits

// ssbdCores has what the CPUs that share a register want, by the lowest number of them.
var ssbdCores [nucleus.MaxCPUs]ssbdCore

// ssbdCore counts the CPUs for which the bit is set. lock is held for the write too, or the
// other thread could enter its guest before the register says what it wants.
type ssbdCore struct {
	lock  atomic.Uint32
	wants uint32
}

// begin counts a CPU that begins to want the bit, or ends, and reports whether the register
// has to be written before end.
func (s *ssbdCore) begin(want bool) (write bool) {
	for !s.lock.CompareAndSwap(0, 1) { // the other thread writes one register meanwhile
	}
	if want {
		s.wants++
		return s.wants == 1
	}
	s.wants--
	return s.wants == 0
}

func (s *ssbdCore) end() { s.lock.Store(0) }

// wantsSSBD is 1 for a guest that runs without speculative store bypass.
func (c *vcpuMem) wantsSSBD() uint32 { return uint32(c.specCtrl / x86.SpecCtrlSSBD & 1) }

// writeSSBD serves a write of VIRT_SPEC_CTRL. Go has let the guest write it before; some
// kernels do so whenever they turn to another process.
func (c *vcpuMem) writeSSBD(p *perCPU, v uint64) loop.Result {
	if v&^x86.SpecCtrlSSBD != 0 {
		return loop.Fault
	}
	c.specCtrl = v
	if c.wantsSSBD() != p.ssbd {
		p.useSSBD(c.wantsSSBD())
	}
	return loop.Done
}

// useHostRegisters has registers of the host that work on the guest do so as it wants.
func (c *vcpuMem) useHostRegisters(p *perCPU) {
	if c.features&featureTSCRatio != 0 {
		c.useTSCRatio(p)
	}
	if c.features&featureSSBD != 0 && c.wantsSSBD() != p.ssbd {
		p.useSSBD(c.wantsSSBD())
	}
}

// useSSBD brings the CPU in line with the guest that is about to run.
func (p *perCPU) useSSBD(want uint32) {
	p.ssbd = want
	s := &ssbdCores[p.core]
	if s.begin(want != 0) {
		v, _ := nucleus.ReadMSRSafe(hostSSBD.MSR)
		v &^= hostSSBD.Bits
		if want != 0 {
			v |= hostSSBD.Bits
		}
		nucleus.WriteMSRSafe(hostSSBD.MSR, v)
	}
	s.end()
}
