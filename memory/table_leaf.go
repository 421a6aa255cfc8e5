package memory

import "sync/atomic"

// leaf is the entry that maps an address. The zero value stands for none.
type leaf struct {
	slot  *atomic.Uint64
	entry uint64
	level int
}

// leaf finds the entry for g. change is held, so the entry and its frame stay.
func (t *Table) leaf(g GPA) leaf {
	if g >= maxGPA {
		return leaf{}
	}
	h := t.root
	for l := levels; ; l-- {
		slot := &t.at(h)[index(g, l)]
		switch e := slot.Load(); {
		case e&t.format.Present == 0:
			return leaf{}
		case t.format.isPage(e, l):
			return leaf{slot, e, l}
		default:
			h = t.format.tableAt(e)
		}
	}
}

// frame returns the host address of g's page of level l, which p maps or is part of.
func (t *Table) frame(p leaf, g GPA, l int) HPA {
	return t.format.address(p.entry, p.level) + HPA(uint64(g)&(span(p.level)-span(l)))
}

// isRAM reports whether p maps memory that the host may access: not the registers of an assigned device.
func (t *Table) isRAM(p leaf) bool {
	size := min(p.level-1, 1)
	return p.slot != nil && p.entry&t.walker.typeMask[size] == t.walker.writeBack[size]
}

// guestTable returns the page of guest RAM at g as a table, or nil if it is not mapped. change is held.
func (t *Table) guestTable(g GPA) *node {
	p := t.leaf(g)
	if !t.isRAM(p) {
		return nil
	}
	return t.at(t.frame(p, g, 1))
}
