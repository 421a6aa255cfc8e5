package nucleus

import (
	"unsafe"
)

// Persistent store (pstore): the last crash report and the tail of the log survive a restart in
// reserved RAM, at an address that depends only on the machine's memory map. Each boot writes one
// of two halves and reads the other. Firmware leaves that RAM alone on a reset; a power loss
// clears it.

const (
	keptSize   = 64 << 10 // of a half
	keptHead   = 64
	keptReport = 12 << 10
	keptLog    = keptSize - keptHead - keptReport
	keptMagic  = 0x314b474f474e4952 // "RINGOGK1"
)

// keptHeader begins a half. The report follows it, and then the log.
type keptHeader struct {
	magic  uint64
	start  uint64 // counts the starts
	ended  uint64 // 1: the machine was turned off or restarted as it should be
	report uint64 // bytes
	log    uint64 // bytes in all, of which the last keptLog are there, in a ring
}

// kept are the addresses of the halves; 0: there is none.
var kept struct{ now, last uintptr }

// placeKept reserves the memory, before any is given out.
func placeKept() {
	top := min(ramTop(), lowTop)
	// The loader and firmware use both ends, and devices may have most addresses below 4 GiB.
	for _, part := range [...]phys{2, 3, 4, 8, 16} {
		at := top / part &^ (2*keptSize - 1)
		free := false
		eachFree(func(from, to phys) { free = free || from <= at && at+2*keptSize <= to })
		if free {
			bootInfo.kept = memRange{from: at, to: at + 2*keptSize}
			return
		}
	}
}

func keptAt(half uintptr) *keptHeader { return (*keptHeader)(unsafe.Pointer(half)) }

// sane reports whether a half was written by Ringo and is whole.
func (h *keptHeader) sane() bool { return h.magic == keptMagic && h.report <= keptReport }

// beginKept finds what the last start has left, and takes the other half.
func beginKept() {
	if bootInfo.kept.to == 0 {
		return
	}
	last, now := physPtr(bootInfo.kept.from), physPtr(bootInfo.kept.from+keptSize)
	if a, b := keptAt(last), keptAt(now); b.sane() && (!a.sane() || b.start > a.start) {
		last, now = now, last
	}
	start := uint64(1)
	if h := keptAt(last); h.sane() {
		kept.last, start = last, h.start+1
	}
	*keptAt(now) = keptHeader{magic: keptMagic, start: start}
	kept.now = now
}

// keepReport keeps a byte of the report.
func keepReport(ch byte) {
	if kept.now == 0 || ch == '\r' {
		return
	}
	if h := keptAt(kept.now); h.report < keptReport {
		store8(kept.now+keptHead+uintptr(h.report), ch)
		h.report++
	}
}
