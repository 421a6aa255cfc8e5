package nucleus

import "sync/atomic"

// The direct map has RAM and what ACPI's tables lie in, and nothing else: the
// processor reads ahead wherever a write-back page is present, and a read of what
// is neither RAM nor a device (the memory of system management mode, AMD's holes
// below 1 TiB) can end in a machine check. Device registers have their uncached
// pages (mapMMIO).

// directSize bounds host-physical memory that Ringo can use: 64 TiB.
const directSize = 1 << 46

// Parts of the first MiB that every PC has as memory (or ROM): what lies between
// them is the window of the graphics card and of option ROMs.
const (
	lowMemoryEnd = 0xa0000
	biosArea     = 0xe0000
	biosAreaEnd  = 0x100000
)

// mapMemory enters all RAM into the direct map, with what the loader left there,
// wherever it is. It reports false when memory is out.
func mapMemory(huge bool) bool {
	ok := mapDirect(0, lowMemoryEnd, false) && mapDirect(biosArea, biosAreaEnd, false)
	for _, r := range fixedReserved() {
		if r.from >= 1<<20 && r.to > r.from {
			ok = ok && mapDirect(r.from, r.to, huge)
		}
	}
	eachRAM(func(from, to phys) { ok = ok && mapDirect(from, to, huge) })
	return ok
}

// eachRAM calls f with the whole frames of each entry of RAM that no entry of
// another kind touches. Everything that eachFree gives lies in them.
func eachRAM(f func(from, to phys)) {
	b := &bootInfo
	for i := 0; i < b.nRanges; i++ {
		r := &b.ranges[i]
		if r.kind != e820RAM {
			continue
		}
		p := (r.from + pageSize - 1) &^ (pageSize - 1)
		for p+pageSize <= r.to {
			hole := nextHole(p, r.to)
			if to := hole.from &^ (pageSize - 1); to > p {
				f(p, to)
			}
			p = (max(hole.to, p+1) + pageSize - 1) &^ (pageSize - 1)
		}
	}
}

// nextHole returns the first thing in [from, to) that is not RAM, or an empty range
// at the end of it.
func nextHole(from, to phys) memRange {
	hole := memRange{from: to, to: to}
	for i := 0; i < bootInfo.nRanges; i++ {
		if r := &bootInfo.ranges[i]; r.kind != e820RAM && r.to > from && r.from < hole.from {
			hole = *r
		}
	}
	return hole
}

// mapDirect enters the frames that [from, to) of host-physical memory touches into
// the direct map, in pages as large as the processor and the alignment allow. What
// is there already stays.
func mapDirect(from, to phys, huge bool) bool {
	if from < to {
		from &^= pageSize - 1
	}
	for from < to {
		v := physPtr(from)
		if n := phys(pageAt(v)); n != 0 {
			from = from&^(n-1) + n
			continue
		}
		level := uint(0)
		for l := uint(1); l <= 2 && (l == 1 || huge); l++ {
			n := phys(pageSize) << (9 * l)
			if e := walk(v, l, false); from&(n-1) == 0 && to-from >= n && (e == nil || atomic.LoadUint64(e)&pteP == 0) {
				level = l
			}
		}
		if !mapPage(v, from, level, pteRW|pteNX|pteG) {
			return false
		}
		from += pageSize << (9 * level)
	}
	return true
}

// pageAt is the size of the page that maps virt, or 0.
func pageAt(virt uintptr) uintptr {
	for l := uint(2); l <= 2; l-- {
		e := walk(virt, l, false)
		if e == nil {
			return 0
		}
		v := atomic.LoadUint64(e)
		if v&pteP == 0 {
			return 0
		}
		if l == 0 || v&ptePS != 0 {
			return pageSize << (9 * l)
		}
	}
	return 0
}

// reach makes [p, p+n) readable through the direct map if the firmware's memory map
// names it, or reports false. It is for tables whose address the firmware gives: an
// address that the map does not know may be a device's.
func reach(p phys, n uintptr) bool {
	if p == 0 || p > directSize || uintptr(directSize-p) < n {
		return false
	}
	for from := p &^ (pageSize - 1); from < p+phys(n); from += pageSize {
		if pageAt(physPtr(from)) == 0 && !(named(from) && mapPage(physPtr(from), from, 0, pteNX|pteG)) {
			return false
		}
	}
	return true
}

// allRAM reports whether the whole frame at p is RAM and nothing else.
func allRAM(p phys) (ram bool) {
	for i := 0; i < bootInfo.nRanges; i++ {
		r := &bootInfo.ranges[i]
		if r.from >= p+pageSize || r.to <= p {
			continue
		}
		if r.kind != e820RAM {
			return false
		}
		ram = ram || r.from <= p && r.to >= p+pageSize
	}
	return ram
}

// named reports whether an entry of the firmware's map touches the frame at p.
func named(p phys) bool {
	for i := 0; i < bootInfo.nRanges; i++ {
		if r := &bootInfo.ranges[i]; r.from < p+pageSize && r.to > p {
			return true
		}
	}
	return false
}
