package memory

import (
	"sync/atomic"
	"unsafe"
)

// Walker reads guest RAM through a Table as the processor does, for the run loops in the nucleus: it
// takes no lock and holds no Go pointer. Only a vCPU that Table.Flush waits for may use it. The zero
// value finds nothing.
type Walker struct {
	root   HPA
	direct uintptr // the address of HPA 0

	present, large, address uint64
	accessed, written       uint64 // written is the right to write, and the dirty flag
	// The bits of an entry's memory type, and their value for RAM: in a small page and in a larger one.
	typeMask, writeBack [2]uint64
}

// Walker returns one for a table whose allocator maps all frames linearly.
func (t *Table) Walker() Walker { return t.walker }

func (t *Table) newWalker() Walker {
	f := &t.format
	w := Walker{
		root: t.root, direct: uintptr(t.alloc.Pointer(t.root)) - uintptr(t.root),
		present: f.Present, large: f.Large, address: f.addressMask(1),
		accessed: f.Accessed, written: f.writeBit() | f.Dirty,
		writeBack: [2]uint64{f.Types[WriteBack], f.LargeTypes[WriteBack]},
	}
	for i := range f.Types {
		w.typeMask[0] |= f.Types[i]
		w.typeMask[1] |= f.LargeTypes[i]
	}
	return w
}

// Read fills words from g. It reports false unless they are aligned, and within 4 KiB of mapped RAM:
// the registers of an assigned device are never read.
func (w *Walker) Read(words []uint64, g GPA) bool {
	first := uint64(g) & pageMask / 8
	if w.root == 0 || g >= maxGPA || g%8 != 0 || first+uint64(len(words)) > entryCount {
		return false
	}
	h, _, ok := w.translate(g &^ pageMask)
	if !ok {
		return false
	}
	for i := range words {
		words[i] = w.word(h, first+uint64(i)).Load()
	}
	return true
}

// Page returns this program's address of the page of RAM at g, or 0, and marks it as accessed. For a write
// the page must be dirty already, so that every dirty log has it: see Shadow.Touch.
func (w *Walker) Page(g GPA, write bool) uintptr {
	if w.root == 0 || g >= maxGPA {
		return 0
	}
	h, entry, ok := w.translate(g &^ pageMask)
	if !ok || write && entry.value&w.written != w.written {
		return 0
	}
	if w.accessed&^entry.value != 0 {
		entry.slot.CompareAndSwap(entry.value, entry.value|w.accessed)
	}
	return w.direct + uintptr(h)
}

// walked is an entry as a walk has read it.
type walked struct {
	slot  *atomic.Uint64
	value uint64
}

func (w *Walker) translate(g GPA) (h HPA, entry walked, ok bool) {
	h = w.root
	for l := levels; ; l-- {
		slot := w.word(h, index(g, l))
		e := slot.Load()
		switch h = HPA(e & w.address); {
		case e&w.present == 0:
			return 0, walked{}, false
		case l == 1:
			return h, walked{slot, e}, e&w.typeMask[0] == w.writeBack[0]
		case e&w.large != 0:
			offset := HPA(span(l) - 1)
			return h&^offset | HPA(g)&offset, walked{slot, e}, e&w.typeMask[1] == w.writeBack[1]
		}
	}
}

// word is word i of the frame at h.
func (w *Walker) word(h HPA, i uint64) *atomic.Uint64 {
	return &(*node)(unsafe.Add(nil, w.direct+uintptr(h)))[i%entryCount]
}
