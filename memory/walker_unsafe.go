package memory

import (
	"sync/atomic"
	"unsafe"
)

// Walker reads guest RAM through a Table as the processor does, for the run loops in the nucleus: it
// takes no lock and holds no Go pointer. Only a vCPU that Table.Flush waits for may use it, or whoever
// holds Table.change. The zero value finds nothing.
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

// Read fills words from g. It reports false unless they are aligned, and within 4 KiB of mapped RAM.
func (w *Walker) Read(words []uint64, g GPA) bool {
	first, page := uint64(g)&pageMask/8, w.ram(g)
	if page == nil || g%8 != 0 || first+uint64(len(words)) > entryCount {
		return false
	}
	for i := range words {
		words[i] = page[(first+uint64(i))%entryCount].Load()
	}
	return true
}

// Page returns this program's address of the page of RAM at g, or 0, and marks it as accessed. For a write
// the page must be dirty already, so that every dirty log has it: see Shadow.Touch.
func (w *Walker) Page(g GPA, write bool) uintptr {
	p := w.leaf(g)
	if !w.isRAM(p) || write && p.entry&w.written != w.written {
		return 0
	}
	if w.accessed&^p.entry != 0 {
		p.slot.CompareAndSwap(p.entry, p.entry|w.accessed)
	}
	return w.direct + uintptr(w.frame(p, g))
}

// leaf is the entry that maps an address, as a walk has read it. The zero value stands for none.
type leaf struct {
	slot  *atomic.Uint64
	entry uint64
	shift uint // of the page's size
}

func (w *Walker) leaf(g GPA) leaf {
	if w.root == 0 || g >= maxGPA {
		return leaf{}
	}
	for h, bits := w.root, shift(levels); ; bits -= levelBits {
		slot := &w.node(h)[uint64(g)>>(bits%64)%entryCount]
		e := slot.Load()
		if e&w.present == 0 {
			return leaf{}
		}
		if bits == pageShift || e&w.large != 0 {
			return leaf{slot, e, bits}
		}
		h = HPA(e & w.address)
	}
}

// isRAM reports whether p maps memory that the host may access: not the registers of an assigned device.
func (w *Walker) isRAM(p leaf) bool {
	if p.shift == pageShift {
		return p.entry&w.typeMask[0] == w.writeBack[0]
	}
	return p.slot != nil && p.entry&w.typeMask[1] == w.writeBack[1]
}

// frame returns the host address of the 4 KiB around g, which p maps.
func (w *Walker) frame(p leaf, g GPA) HPA {
	offset := uint64(1)<<(p.shift%64) - 1
	return HPA((p.entry&^offset | uint64(g)&offset) & w.address)
}

// ram returns the page of RAM around g, or nil if none is mapped.
func (w *Walker) ram(g GPA) *node {
	if p := w.leaf(g); w.isRAM(p) {
		return w.node(w.frame(p, g))
	}
	return nil
}

func (w *Walker) node(h HPA) *node { return (*node)(unsafe.Add(nil, w.direct+uintptr(h))) }
