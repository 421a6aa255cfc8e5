package emulate

import (
	"ringo/vcpu"
	"ringo/x86"
)

// setPager finds out how the vCPU tells its Paging.
func (c *Emulator) setPager() {
	if p, ok := c.regs.VCPU.(vcpu.Pager); ok {
		c.pager = p
		return
	}
	c.pager = storePager{c}
}

// look is the vCPU's Paging now.
func (c *Emulator) look() *vcpu.Paging {
	c.pager.Paging(&c.paging)
	return &c.paging
}

// storePager is the Pager of a backend that is none.
type storePager struct{ c *Emulator }

// Paging implements vcpu.Pager.
func (s storePager) Paging(p *vcpu.Paging) {
	state := s.c.regs.Store(x86.GroupIP | x86.GroupCR | x86.GroupSeg | x86.GroupInterrupt)
	p.Set(state)
	_, event := s.c.regs.VCPU.Pending()
	p.Plain = !event && !state.Interrupt.STIShadow && !state.Interrupt.MovSSShadow
}
