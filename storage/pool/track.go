package pool

import (
	"slices"
	"strings"
	"sync/atomic"

	"ringo/storage/block"
)

// Changed-block tracking. While a volume has a tracked snapshot, it notes in memory which granules
// are written. Compare needs that for extents that were copied whole, whose maps say nothing finer.
//
// An epoch lasts from one tracked snapshot to the next. For each extent it has the granules written,
// and the origin: the slot that the volume had before the first of those writes. If a snapshot existed
// then and has that slot, the volume differs from it in the noted granules at most. That holds whatever
// the volume's past is, so tracking may begin at any time, such as after a restart.

// TrackedMark is in the name of each snapshot from which changes are tracked.
const TrackedMark = "@backup+"

const (
	epochBytes     = 128
	epochPageBytes = 12288 // one size class of the heap
	// hasOrigin tells an origin from none. A slot never has this bit.
	hasOrigin = shared
)

type epoch struct {
	previous  *epoch    // under metadata.mu
	snapshots []*volume // the tracked ones that precede it, and no earlier epoch; under metadata.mu
	// pages has one for each leaf that was written. What the volume has grown by since is not tracked.
	// An earlier epoch never has more, since a shrink forgets all epochs.
	pages []atomic.Pointer[epochPage]
}

type epochPage struct {
	written [leafSize]atomic.Uint64
	origin  [leafSize]atomic.Uint32
}

// untracked stands for a page for which there was no memory. It never changes.
var untracked = func() *epochPage {
	page := new(epochPage)
	for i := range page.written {
		page.written[i].Store(^uint64(0))
	}
	return page
}()

func (e *epoch) bytes() int64 { return epochBytes + tableBytes(len(e.pages)) }

// noteInPlace notes a write to an extent that the volume owns. It takes no lock, and reports false if
// the page has to be made first. The caller has loaded the epoch before it looked the extent up: a
// capture freezes the leaves first, and then begins the next epoch.
func (e *epoch) noteInPlace(n uint32, mask uint64) bool {
	if int(n/leafSize) >= len(e.pages) {
		return true
	}
	page := e.pages[n/leafSize].Load()
	if page != nil && mask&^page.written[n%leafSize].Load() != 0 {
		page.written[n%leafSize].Or(mask)
	}
	return page != nil
}

// note precedes any other change of a range. The caller holds that part of d.change.
func (d *Disk) note(op block.Op, from, to uint64) {
	p, v, e := d.pool, d.volume, d.volume.epoch.Load()
	for at := from; e != nil && at < to && at/p.extent/leafSize < uint64(len(e.pages)); {
		n := uint32(at / p.extent)
		page := untracked
		if op == block.Write || v.leaf(n) != nil || at < p.baseSize() { // else it is a hole, and stays one
			page = p.meta.epochPage(v, e, n/leafSize)
		}
		if page == untracked {
			at = uint64(n/leafSize+1) * leafSize * p.extent
			continue
		}
		length := min(to-at, p.extent-at%p.extent)
		page.origin[n%leafSize].CompareAndSwap(0, v.slot(n)|hasOrigin)
		page.written[n%leafSize].Or(p.granuleMask(at, length))
		at += length
	}
}

// epochPage returns a page of a volume's current epoch, which it makes if the account has room.
func (m *metadata) epochPage(v *volume, e *epoch, i uint32) (page *epochPage) {
	if page = e.pages[i].Load(); page != nil {
		return page
	}
	m.locked(func() {
		if page = e.pages[i].Load(); page != nil {
			return
		}
		page = untracked
		if v.epoch.Load() == e && m.state.chargeFor(epochPageBytes) == nil {
			page = new(epochPage)
			m.state.tracking += epochPageBytes
		}
		e.pages[i].Store(page)
	})
	return page
}

// track begins a volume's first epoch, if it has tracked snapshots. It finds them by their names, in
// which a long name of the volume is cut. A wrong guess only costs memory or precision.
func (s *state) track(v *volume) {
	if v.epoch.Load() != nil {
		return
	}
	const kept = 20
	var snapshots []*volume
	for _, x := range s.volumes {
		of, _, tracked := strings.Cut(x.name, TrackedMark)
		if tracked && x.flags == flagSnapshot && (of == v.name || len(of) > kept && strings.HasPrefix(v.name, of[:kept])) {
			snapshots = append(snapshots, x)
		}
	}
	if len(snapshots) > 0 {
		s.beginEpoch(v, snapshots...)
	}
}

// beginEpoch ends the current epoch of a volume. The new one is as small as a snapshot's table, and is
// never refused.
func (s *state) beginEpoch(v *volume, snapshots ...*volume) {
	e := &epoch{previous: v.epoch.Load(), snapshots: snapshots, pages: make([]atomic.Pointer[epochPage], len(v.leaves()))}
	s.tracking += e.bytes()
	v.epoch.Store(e)
}

// replaceOrigin updates an epoch and all earlier ones after a merge has replaced slot by another at index n. The merge
// overwrote the other slot, so an origin that named it is invalidated. e may be nil.
func (e *epoch) replaceOrigin(n, slot, by uint32) {
	const none = hasOrigin | (zeroMark - 1) // no slot is that high
	for ; e != nil && int(n/leafSize) < len(e.pages); e = e.previous {
		if page := e.pages[n/leafSize].Load(); page != nil && page != untracked {
			page.origin[n%leafSize].CompareAndSwap(by|hasOrigin, none)
			page.origin[n%leafSize].CompareAndSwap(slot|hasOrigin, by|hasOrigin)
		}
	}
}

// untrack forgets all epochs of a volume.
func (s *state) untrack(v *volume) { s.dropEpochs(v.epoch.Swap(nil)) }

// dropEpochs frees an epoch and those before it.
func (s *state) dropEpochs(e *epoch) {
	for ; e != nil; e = e.previous {
		s.tracking -= e.bytes()
		for i := range e.pages {
			if page := e.pages[i].Load(); page != nil && page != untracked {
				s.tracking -= epochPageBytes
			}
		}
	}
}

// pruneEpochs follows the deletion of snapshots: it frees the epochs before the oldest one that is
// left, and joins those between which there is none any more. The caller holds Pool.admin.
func (m *metadata) pruneEpochs() {
	var joins []*epoch // the newest first
	m.locked(func() {
		for _, v := range m.state.volumes {
			var oldest *epoch
			var empty []*epoch
			for e := v.epoch.Load(); e != nil; e = e.previous {
				e.snapshots = slices.DeleteFunc(e.snapshots, func(s *volume) bool { return s.forgotten })
				if len(e.snapshots) == 0 {
					empty = append(empty, e)
				} else {
					oldest, joins, empty = e, append(joins, empty...), nil
				}
			}
			if oldest == nil {
				m.state.untrack(v)
			} else {
				m.state.dropEpochs(oldest.previous)
				oldest.previous = nil
			}
		}
	})
	for _, e := range slices.Backward(joins) {
		m.joinPrevious(e)
	}
}

// joinPrevious takes the epoch before into one that may be current, a page at a time.
func (m *metadata) joinPrevious(e *epoch) {
	old := e.previous
	for i := range old.pages {
		m.locked(func() {
			from, to := old.pages[i].Load(), e.pages[i].Load()
			if to == nil {
				e.pages[i].Store(old.pages[i].Swap(nil))
			}
			if from == nil || to == nil || from == untracked || to == untracked {
				return
			}
			for n := range from.written {
				to.written[n].Or(from.written[n].Load())
				if origin := from.origin[n].Load(); origin != 0 {
					to.origin[n].Store(origin)
				}
			}
		})
	}
	m.locked(func() {
		e.snapshots, e.previous, old.previous = old.snapshots, old.previous, nil
		m.state.dropEpochs(old)
	})
}

// epochsBetween returns the epochs from one snapshot to a later one, the newest first; nil if they
// are not known.
func (s *state) epochsBetween(from, to *volume) []*epoch {
	for _, v := range s.volumes {
		e := v.epoch.Load()
		for e != nil && !slices.Contains(e.snapshots, to) {
			e = e.previous
		}
		var list []*epoch
		for e != nil && e.previous != nil {
			e = e.previous
			list = append(list, e)
			if slices.Contains(e.snapshots, from) {
				return list
			}
		}
	}
	return nil
}

// writtenSince returns the granules of extent n that were written in some epochs, the newest first,
// since the volume had a slot there; all if it is not known to have had it.
func writtenSince(epochs []*epoch, n, slot uint32) (written uint64) {
	for _, e := range epochs {
		if int(n/leafSize) >= len(e.pages) {
			break
		}
		if page := e.pages[n/leafSize].Load(); page != nil {
			written |= page.written[n%leafSize].Load()
			if page.origin[n%leafSize].Load() == slot|hasOrigin {
				return written
			}
		}
	}
	return ^uint64(0)
}
