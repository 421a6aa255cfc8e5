package nucleus

import (
	"sync/atomic"

	"ringo/nucleus/reg"
	"ringo/x86"
)

// The direct map has the image's text and constants a second time. That alias is writable only until the backend has
// patched its stubs. Afterwards no mapping can change them.

// readOnlyFrames returns the frames of a segment, which are none if it is writable.
func readOnlyFrames(s *segment) (from, to phys) {
	if s.Size == 0 || s.Flags&segmentW != 0 {
		return 0, 0
	}
	h := &bootInfo.hand
	start := phys(h.ImagePhys + s.Virt - h.ImageVirt)
	return start &^ (pageSize - 1), (start + phys(s.Size) + pageSize - 1) &^ (pageSize - 1)
}

// mapImageAlias enters the read-only segments into the direct map before all other memory. So no large page has both
// them and memory that stays writable.
func mapImageAlias() bool {
	for i := range bootInfo.hand.Segments {
		from, to := readOnlyFrames(&bootInfo.hand.Segments[i])
		if !mapDirect(from, to, false) {
			return false
		}
	}
	return true
}

// protectImageAlias makes the pages of mapImageAlias read-only. The CPUs' TLBs still allow writes afterwards.
func protectImageAlias() {
	for i := range bootInfo.hand.Segments {
		from, to := readOnlyFrames(&bootInfo.hand.Segments[i])
		for p := from; p < to; p += phys(pageAt(physPtr(p))) {
			e := walk(physPtr(p), 0, false)
			if e == nil { // a page of 2 MiB
				e = walk(physPtr(p), 1, false)
			}
			atomic.AndUint64(e, ^uint64(pteRW))
		}
	}
}

// flushGlobal makes this CPU forget all translations, also those of the direct map.
func flushGlobal() {
	cr4 := reg.ReadCR4()
	reg.WriteCR4(cr4 &^ x86.CR4PGE)
	reg.WriteCR4(cr4)
}
