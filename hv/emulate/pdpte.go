package emulate

import "ringo/x86"

// LoadPDPTEs gives a vCPU in PAE paging its four top entries from memory, if it has none.
func (c *Emulator) LoadPDPTEs() {
	s := c.regs.Store(x86.GroupCR)
	if !paePaging(s.CR0, s.CR4, s.EFER) || s.PDPTE != [4]uint64{} || c.machine.second.inL2() {
		return
	}
	if pdpte, ok := c.machine.readPDPTEs(s.CR3); ok {
		s.PDPTE = pdpte
		c.regs.Load(x86.GroupCR)
	}
}

// paePaging reports whether the processor keeps four top entries.
func paePaging(cr0, cr4, efer uint64) bool {
	return cr0&x86.CR0PG != 0 && cr4&x86.CR4PAE != 0 && efer&x86.EFERLMA == 0
}

// readPDPTEs reads the four entries to which cr3 points, as the processor's
// registers take them: without accessed bits. It says false if they are not in
// RAM or the processor would refuse them.
func (m *machine) readPDPTEs(cr3 uint64) (pdpte [4]uint64, ok bool) {
	table := cr3 & x86.CR3MaskPAE
	if m.second.inL2() {
		var err error
		if table, err = m.second.Translate(0, table, 0, true); err != nil {
			return pdpte, false
		}
	}
	for i := range pdpte {
		v, ok := m.Load64(table + 8*uint64(i))
		if !ok || v&x86.PTEPresent != 0 && v&m.insn.Paging.ReservedPDPTE() != 0 {
			return pdpte, false
		}
		pdpte[i] = v &^ x86.PTEAccessed
	}
	return pdpte, true
}
