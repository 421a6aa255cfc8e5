package state

import (
	"math/rand/v2"
	"slices"
)

// history lists the last branches of a mirrored text, the oldest first; zeroes follow. A branch is a random
// number. A new one begins whenever a text is saved without a disk that may have the last. So two disks
// whose last branch is the same have the same completed saves.
type history [56]uint64

const (
	// keptBranches stay in a history when all disks have the text.
	keptBranches = 8
	// anchorBranches stay in a full history. A disk that has been missing all the time has one of them.
	anchorBranches = 16
)

func (h *history) list() []uint64 {
	if i := slices.Index(h[:], 0); i >= 0 {
		return h[:i]
	}
	return h[:]
}

// last is 0 for an empty history.
func (h *history) last() uint64 {
	if list := h.list(); len(list) > 0 {
		return list[len(list)-1]
	}
	return 0
}

// has reports whether a branch is in the history. 0 always is.
func (h *history) has(branch uint64) bool { return branch == 0 || slices.Contains(h[:], branch) }

func (h *history) fork() {
	n := len(h.list())
	if n == len(h) {
		copy(h[anchorBranches:], h[anchorBranches+1:])
		n--
	}
	h[n] = rand.Uint64() | 1
}

func (h *history) trim() {
	list := h.list()
	clear(h[copy(h[:], list[max(len(list)-keptBranches, 0):]):])
}

// supersedes reports whether a slot has all completed saves of another.
func (s *slot) supersedes(o *slot) bool {
	if s.history.last() == o.history.last() {
		return s.generation >= o.generation
	}
	return s.history.has(o.history.last())
}
