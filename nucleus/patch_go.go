package nucleus

import (
	"errors"
	"fmt"
	"sync/atomic"
)

var textProtected atomic.Bool

// ProtectText takes the last writable mapping of the image's text and constants away. PatchText fails from then on.
func ProtectText() {
	textProtected.Store(true)
	protectImageAlias()
	OnEachCPU(flushGlobal)
}

// TextAlias returns the address that a byte of the image has in the direct map.
func TextAlias(addr uintptr) uintptr {
	h := &bootInfo.hand
	return physPtr(phys(h.ImagePhys + uint64(addr) - h.ImageVirt))
}

// PatchText writes code over the image's text at addr, through the direct map:
// the text's own mapping is never writable. It is meant for the time before
// the code there first runs.
func PatchText(addr uintptr, code []byte) error {
	if textProtected.Load() {
		return errors.New("the image's text is protected already")
	}
	h := &bootInfo.hand
	for i := range h.Segments {
		s := &h.Segments[i]
		if s.Flags&segmentX != 0 && uint64(addr) >= s.Virt && uint64(addr)+uint64(len(code)) <= s.Virt+s.Size {
			if textPatches.n+len(code) > len(textPatches.list) {
				return errors.New("there is no room to note the patch, which a warm restart must undo")
			}
			at := TextAlias(addr)
			for j, b := range code {
				noted := &textPatches.list[textPatches.n]
				noted.at, noted.old = uint32(addr)+uint32(j), load8(at+uintptr(j))
				textPatches.n++
				store8(at+uintptr(j), b)
			}
			return nil
		}
	}
	return fmt.Errorf("patch %d bytes at %#x: not in the image's text", len(code), addr)
}
