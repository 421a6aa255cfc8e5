package hydrate

import (
	"math/bits"
	"sync/atomic"
)

// run is the segments from first up to, but not including, end.
type run struct{ first, end uint64 }

func (r run) empty() bool { return r.first >= r.end }

// bitmap has a bit for each segment. Bits are only ever set, so any goroutine may read it without a lock.
type bitmap []atomic.Uint64

// set sets the bits of a run, and returns how many were clear.
func (b bitmap) set(r run) (added uint64) {
	for at := r.first; at < r.end; {
		count := min(r.end-at, 64-at%64)
		mask := ^uint64(0) >> (64 - count) << (at % 64)
		added += uint64(bits.OnesCount64(mask &^ b[at/64].Or(mask)))
		at += count
	}
	return added
}

// find returns the first segment of a run whose bit has a value, or the run's end.
func (b bitmap) find(r run, value bool) uint64 {
	for at := r.first; at < r.end; at += 64 - at%64 {
		word := b[at/64].Load()
		if !value {
			word = ^word
		}
		word >>= at % 64
		if word != 0 {
			return min(at+uint64(bits.TrailingZeros64(word)), r.end)
		}
	}
	return r.end
}

// all reports whether all bits of a run are set.
func (b bitmap) all(r run) bool { return b.find(r, false) == r.end }

// gap returns the first run of clear bits within r, cut to a length. It is empty if there is none.
func (b bitmap) gap(r run, longest uint64) run {
	first := b.find(r, false)
	return run{first, b.find(run{first, first + min(longest, r.end-first)}, true)}
}
