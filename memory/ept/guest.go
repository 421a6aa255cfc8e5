package ept

import "ringo/memory"

// keyFlags is the bit of an EPT pointer that enables accessed and dirty flags.
const keyFlags = 1 << 6

// Guest is the memory.GuestFormat of an inner hypervisor whose processor has all page sizes, but no
// execute-only pages (SDM volume 3C, section 29.3.3.1 "EPT Misconfigurations"). A key is an EPT pointer.
type Guest struct{ PhysAddrBits uint8 }

// Flags implements memory.GuestFormat.
func (*Guest) Flags(key uint64) (accessed, dirty uint64) {
	if key&keyFlags == 0 {
		return 0, 0
	}
	return AccessedFlag, DirtyFlag
}

// Entry implements memory.GuestFormat.
func (g *Guest) Entry(_, e uint64, level int) (rights memory.Prot, isPage bool, o memory.Outcome) {
	const reservedTypes = 1<<2 | 1<<3 | 1<<7
	if e&(Read|Write|Execute) == 0 {
		return 0, false, memory.NotPresent
	}
	reserved := uint64(1)<<52 - 1<<g.PhysAddrBits
	if isPage = level == 1 || level < 4 && e&PageSize != 0; isPage {
		reserved |= 1<<(3+9*level) - uint64(memory.Page4K)
	} else {
		reserved |= 7<<TypeShift | IgnorePAT | PageSize
	}
	if e&reserved != 0 || e&Read == 0 || reservedTypes>>(e>>TypeShift&7)&1 != 0 {
		return 0, false, memory.Reserved
	}
	rights = memory.Read
	if e&Write != 0 {
		rights |= memory.Write
	}
	if e&Execute != 0 {
		rights |= memory.Exec
	}
	return rights, isPage, memory.Translated
}
