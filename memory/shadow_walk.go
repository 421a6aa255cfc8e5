package memory

import "sync/atomic"

// GuestFormat decodes the stage-2 tables of an inner hypervisor. They have four levels, and bits 51:12 of
// a key and of an entry are an address.
type GuestFormat interface {
	// Flags returns the accessed and the dirty flag of the entries. Without them the processor is
	// taken to set none in the shadow either.
	Flags(key uint64) (accessed, dirty uint64)
	// Entry decodes an entry of level 4 to 1. The outcome is Translated, NotPresent or Reserved.
	Entry(key, entry uint64, level int) (rights Prot, isPage bool, o Outcome)
}

// Outcome is how the translation of an L2 address has ended.
type Outcome uint8

const (
	Translated Outcome = iota
	// MissingTable and MissingPage need a stage-2 fault at Translation.GPA: a read of one of L1's
	// tables, or the access itself.
	MissingTable
	MissingPage
	NoFrames // for a shadow table: L2 must try again later
	// The others are faults for L1.
	NotPresent
	Reserved // an entry has a reserved bit or value
	Denied
)

// Translation is the result of a walk of L1's tables.
type Translation struct {
	Outcome Outcome
	Rights  Prot // that all entries of the walk give
	GPA     GPA  // in the VM
}

// Refused reports whether L1's tables forbid the access.
func (t Translation) Refused() bool { return t.Outcome >= NotPresent }

// guestAddress is the address in a key, or in an entry of L1 for a table or a page of level l.
func guestAddress(e uint64, l int) GPA { return GPA(e & (1<<52 - span(l))) }

// guestWalk is the path to one page in L1's tables, indexed by level. Each entry was read once.
type guestWalk struct {
	Translation
	level           int // of the page
	accessed, dirty uint64
	tables          [levels + 1]GPA
	slots           [levels + 1]*atomic.Uint64
	entries         [levels + 1]uint64
}

// walkTries bounds how often a walk restarts because L1 has changed an entry while its flags were set.
const walkTries = 16

// Translate walks L1's table for an access by L2, and sets its flags.
func (s *Shadow) Translate(key uint64, g GPA, access Prot) Translation {
	s.table.change.Lock()
	defer s.table.change.Unlock()
	var w guestWalk
	s.walk(&w, key, g, access)
	return w.Translation
}

func (s *Shadow) walk(w *guestWalk, key uint64, g GPA, access Prot) {
	w.accessed, w.dirty = s.format.Flags(key)
	for range walkTries {
		s.descend(w, key, g, access)
		if w.Outcome != Translated || s.setFlags(w, access) {
			return
		}
	}
	w.Translation = Translation{Outcome: MissingTable, GPA: w.tables[levels]} // L2 tries again
}

func (s *Shadow) descend(w *guestWalk, key uint64, g GPA, access Prot) {
	if g >= maxGPA {
		w.Translation = Translation{Outcome: NotPresent}
		return
	}
	e, rights := key, RWX
	for l := levels; ; l-- {
		at := guestAddress(e, 1)
		table := s.table.walker.ram(at)
		if table == nil {
			w.Translation = Translation{Outcome: MissingTable, GPA: at}
			if s.kind(at) == NoMemory { // an entry of all ones has reserved bits in every format
				w.Translation = Translation{Outcome: Reserved}
			}
			return
		}
		slot := &table[index(g, l)]
		e = slot.Load()
		w.tables[l], w.slots[l], w.entries[l] = at, slot, e
		allowed, isPage, outcome := s.format.Entry(key, e, l)
		rights &= allowed
		if outcome == Translated && !isPage && l > 1 {
			continue
		}
		if outcome == Translated && access&^rights != 0 {
			outcome = Denied
		}
		w.level, w.Translation = l, Translation{outcome, rights, guestAddress(e, l) | g&GPA(span(l)-1)}
		return
	}
}

// setFlags marks the path as accessed, and its page as dirty for a write. It reports false if an entry has
// changed. A new flag outdates no shadow, so the table's page does not become stale.
func (s *Shadow) setFlags(w *guestWalk, access Prot) bool {
	for l := levels; l >= w.level; l-- {
		e := w.entries[l] | w.accessed
		if l == w.level && access&Write != 0 {
			e |= w.dirty
		}
		if e != w.entries[l] && s.slotKind(w.tables[l]) != ROM {
			if !w.slots[l].CompareAndSwap(w.entries[l], e) {
				return false
			}
			s.logWrite(w.tables[l])
		}
		w.entries[l] = e
	}
	return true
}
