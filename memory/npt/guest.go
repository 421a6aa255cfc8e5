package npt

import (
	"ringo/memory"
	"ringo/x86"
)

// KeyNX is set in the key of a table whose owner has EFER.NXE. The rest of a key is nCR3's address.
const KeyNX = 1 << 0

// Guest is the memory.GuestFormat of a hypervisor in long mode (APM volume 2, sections 5.3 "Long-Mode Page
// Translation" and 15.25.5 "Nested Table Walk").
type Guest struct {
	PhysAddrBits uint8
	Page1G       bool
}

// Flags implements memory.GuestFormat.
func (*Guest) Flags(uint64) (accessed, dirty uint64) { return x86.PTEAccessed, x86.PTEDirty }

// Entry implements memory.GuestFormat.
func (g *Guest) Entry(key, e uint64, level int) (rights memory.Prot, isPage bool, o memory.Outcome) {
	if e&x86.PTEPresent == 0 {
		return 0, false, memory.NotPresent
	}
	reserved := uint64(1)<<52 - 1<<g.PhysAddrBits
	if key&KeyNX == 0 {
		reserved |= x86.PTENX
	}
	isPage = level == 1 || e&x86.PTEPageSize != 0
	switch {
	case level == 4:
		reserved |= x86.PTEPageSize | x86.PTEGlobal
	case level == 3 && !g.Page1G:
		reserved |= x86.PTEPageSize
	case level > 1 && isPage:
		reserved |= 1<<(3+9*level) - 2*x86.PTEPATLarge
	}
	switch {
	case e&reserved != 0:
		return 0, false, memory.Reserved
	case e&x86.PTEUser == 0:
		return 0, isPage, memory.Translated
	}
	rights = memory.Read
	if e&x86.PTEWrite != 0 {
		rights |= memory.Write
	}
	if e&x86.PTENX == 0 {
		rights |= memory.Exec
	}
	return rights, isPage, memory.Translated
}
