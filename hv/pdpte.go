package hv

// loadPDPTEs loads the PDPTEs from memory for each vCPU in PAE paging whose saved state has none.
// AMD processors read them from memory on each walk, whereas Intel processors cache them in
// registers (SDM volume 3A, section 4.4.1 "PDPTE Registers"). Four empty entries count as none,
// because nothing could run with them. Guest memory is already restored; a table outside it faults
// in the guest when it runs.
func (b *board) loadPDPTEs() {
	for _, c := range b.cpus {
		c.emul.LoadPDPTEs()
	}
}
