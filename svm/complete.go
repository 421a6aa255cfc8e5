package svm

import (
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
)

// enterState moves the registers that the VMCB holds inside Run to it.
func (c *vcpuMem) enterState() {
	a, s := &c.area, &c.vmcb.Save
	s.RAX = a.GPR[x86.RAX]
	s.RSP = a.GPR[x86.RSP]
	s.RIP = a.RIP
	s.RFLAGS = a.RFLAGS
}

// leaveState moves them back.
func (c *vcpuMem) leaveState() {
	a, s := &c.area, &c.vmcb.Save
	a.GPR[x86.RAX] = s.RAX
	a.GPR[x86.RSP] = s.RSP
	a.RIP = s.RIP
	a.RFLAGS = s.RFLAGS
}

// complete finishes the exit that the last Run returned, as vcpu.Exit says.
// The state is in the Area; enterState follows, then stepOver if step.
func (c *vcpuMem) complete(e *vcpu.Exit) (step bool) {
	if e.Cancel {
		c.event, c.eventSoft, c.eventHasCR2 = 0, 0, 0
	}
	if e.Kind == vcpu.KindXSETBV && !e.Emulated {
		c.xcr0 = e.Data&c.saveMask | x86.XCR0X87
	}
	return e.Complete(&c.area.GPR)
}

// writeCR8 completes an intercepted MOV to CR8 from general register n. The
// state is in the Area.
func (c *vcpuMem) writeCR8(n uint8) (step bool) {
	v := c.area.GPR[n&0xF]
	if v&^x86.CR8Valid != 0 {
		c.raise(x86.VectorGP, true, 0)
		return false
	}
	if c.inL2 && c.nested().controls.masksInterrupts() {
		k := &c.nested().controls
		k.vintr = k.vintr&^VTPRMask | v
	} else {
		apic.SetTPR(&c.area, uint8(v)<<x86.CR8TPRShift)
	}
	return true
}

// crSource returns the general register of a MOV to a control register from its
// bytes: prefixes, 0F 22, then ModRM, whose rm field names it.
func crSource(code []byte) (n uint8, ok bool) {
	var rex uint8
	for i, b := range code {
		switch {
		case b == 0x0F:
			if i+2 >= len(code) || code[i+1] != 0x22 {
				return 0, false
			}
			return code[i+2]&7 | rex&1<<3, true
		case b&0xF0 == 0x40:
			rex = b
		default:
			rex = 0 // a legacy prefix behind REX makes it void
		}
	}
	return 0, false
}
