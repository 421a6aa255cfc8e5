package hv

// loadPDPTEs gives every vCPU in PAE paging its top entries from memory, if its
// saved state has none: a processor of AMD reads them in memory each time and
// keeps none, but one of Intel takes them from its registers (SDM volume 3A,
// section 4.4.1 "PDPTE Registers"). Four empty entries are no state to keep,
// because nothing could run with them. The guest's memory is there already;
// a table that is not in it is the guest's own fault, which it takes when it
// runs.
func (b *board) loadPDPTEs() {
	for _, c := range b.cpus {
		c.emul.LoadPDPTEs()
	}
}
