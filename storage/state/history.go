package state

import (
	"math/rand/v2"
	"slices"
)

// history lists the last branches of a mirrored text, the oldest first, padded with zeroes. A branch is a random
// number. A new branch begins whenever a text is saved without a disk that may have the last branch. So two disks with
// the same last branch have the same completed saves.
type history [56]uint64

const (
	// keptBranches is how many of the newest branches a history keeps once all disks have the text.
	keptBranches = 8
	// anchorBranches is how many of the oldest branches a full history keeps. A disk that has been missing all the time
	// has one of them as its last, and so is still recognized as outdated.
	anchorBranches = 16
)

func (h *history) list() []uint64 {
	if i := slices.Index(h[:], 0); i >= 0 {
		return h[:i]
	}
	return h[:]
}

// last returns the newest branch, or 0 for an empty history.
func (h *history) last() uint64 {
	if list := h.list(); len(list) > 0 {
		return list[len(list)-1]
	}
	return 0
}

// has reports whether a branch is in the history. Every history has branch 0.
func (h *history) has(branch uint64) bool { return branch == 0 || slices.Contains(h[:], branch) }

// fork begins a new branch. A full history drops its oldest branch after the anchors.
func (h *history) fork() {
	n := len(h.list())
	if n == len(h) {
		copy(h[anchorBranches:], h[anchorBranches+1:])
		n--
	}
	h[n] = rand.Uint64() | 1
}

// trim drops all but the last keptBranches.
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
