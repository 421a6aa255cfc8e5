package pool

import (
	"cmp"
	"fmt"
	"sync/atomic"

	"ringo/storage/block"
)

// A journal area must hold the whole state, whatever guests write. Volumes, snapshots and
// reverts are therefore accepted only if the state would still fit, packed, with every extent
// of every writable volume in a run of its own. Writes, discards, resizes and deletions cannot
// raise that worst case, so none of them is ever refused for the journal's sake. Partial extents
// get the room that is left; when an operation needs it, some of them are made whole. A merge that splits a run of a
// snapshot takes the room for that from them.

// admission decides whether the journal has room for an administrator's operation. Its callers hold
// Pool.admin.
type admission struct {
	*device
	meta    *metadata
	grower  *grower
	merger  *merger
	repeats int // at least demand.repeats

	allowMany atomic.Pointer[func() bool]
}

// demand is what the worst case depends on, besides the size of the pool.
type demand struct {
	volumes int // snapshots included
	runs    int // of all snapshots, in packed records
	repeats int // how often an extent is mapped again by another writable volume
	added   int // the value of state.addedRuns when runs was counted
}

// stateBlocks is how much of an area the state may take. The rest is for changes.
func (l *layout) stateBlocks() int { return int(l.area) - max(int(l.area)/16, 4) }

// holds reports whether an area has room for the worst case.
func (l *layout) holds(d demand) bool { return l.spareBlocks(d) >= 0 }

func (l *layout) spareBlocks(d demand) int {
	// The head of each volume's record takes less than a run.
	runs := int(l.extents) + d.repeats + d.runs + d.volumes
	return l.stateBlocks() - (d.volumes/volumesPerBlock + 1 + runs/runsPerBlock + 1)
}

// partialLimit is how many partial extents fit beside a demand. It leaves room for more snapshots.
func (l *layout) partialLimit(d demand) int {
	return min(max(l.spareBlocks(d)-1, 0)*mapsPerBlock, int(l.extents)/4)
}

// limitPartials sets the limit after a change that has lowered the demand.
func (ad *admission) limitPartials() {
	if ad.elastic == nil {
		d := ad.demand(ad.repeats)
		ad.meta.locked(func() { ad.meta.state.partials.limit = ad.partialLimit(ad.withTrash(d, nil)) })
	}
}

// withTrash adds to a demand the volumes in the trash, and the runs that merges have added since the demand was
// counted. It skips restored, which the demand already includes. The caller holds metadata.mu.
func (ad *admission) withTrash(d demand, restored *volume) demand {
	d.runs += ad.meta.state.addedRuns - d.added
	for _, v := range ad.meta.state.trash {
		if v != restored {
			d.volumes, d.runs = d.volumes+1, d.runs+v.packedRuns()
		}
	}
	return d
}

// admits reports whether the worst case fits with the given number of additional volumes and
// snapshot runs. If so, it evicts from the trash as far as needed. The caller holds Pool.admin.
func (ad *admission) admits(volumes, runs int) bool {
	if ad.elastic != nil {
		return ad.growJournal(volumes, runs, ad.repeats)
	}
	d := ad.demand(ad.repeats)
	d.volumes, d.runs = d.volumes+volumes, d.runs+runs
	if d.repeats > 0 && !ad.holds(d) {
		d.repeats = ad.countRepeats(nil, nil)
	}
	if !ad.holds(d) {
		return false
	}
	ad.repeats = d.repeats
	return ad.makeRoom(d, nil)
}

// admitsSnapshots reports whether the journal has room for more snapshots with this many runs in all.
func (ad *admission) admitsSnapshots(snapshots, runs int) bool {
	return (ad.elastic != nil || ad.fitsPlain(2*runs)) && ad.admits(snapshots, runs)
}

// admitsRepeats reports whether the worst case still fits into the journal after a revert, a linked clone or a restore
// from the trash. runs counts the runs of the snapshots to revert to. The caller holds Pool.admin.
func (ad *admission) admitsRepeats(repeats, runs int, restored *volume) bool {
	if ad.elastic != nil {
		return ad.growJournal(0, runs, repeats)
	}
	d := ad.demand(repeats)
	if restored != nil {
		d.volumes++
	}
	// Without repeats, the snapshots that fitsPlain has admitted leave room for baseVolumes, but not for more.
	if (repeats > 0 || restored != nil && d.volumes > baseVolumes) && !ad.holds(d) {
		return false
	}
	ad.repeats = repeats
	return ad.makeRoom(d, restored)
}

// makeRoom evicts from the trash until the rest of it fits beside a demand, which includes
// restored, and lowers the number of partial extents likewise.
func (ad *admission) makeRoom(d demand, restored *volume) (ok bool) {
	t, limit := &ad.meta.state.partials, ad.limit()
	ad.meta.locked(func() {
		all := ad.withTrash(d, restored)
		for (all.volumes > limit || !ad.holds(all)) && ad.meta.evictOldest(restored) {
			all = ad.withTrash(d, restored)
		}
		t.limit = ad.partialLimit(all)
		ok = t.count+t.reserved <= t.limit
	})
	if !ok && ad.merger.meetLimit() == nil {
		ad.meta.locked(func() { ok = t.count+t.reserved <= t.limit })
	}
	return ok
}

// demand returns the demand of the present volumes, without the trash. The caller holds Pool.admin.
func (ad *admission) demand(repeats int) demand {
	ad.meta.mu.Lock()
	defer ad.meta.mu.Unlock()
	d := demand{volumes: len(ad.meta.state.volumes), repeats: repeats, added: ad.meta.state.addedRuns}
	for _, v := range ad.meta.state.named {
		if v.flags&flagSnapshot != 0 {
			d.runs += v.packedRuns()
		}
	}
	return d
}

// countRepeats predicts demand.repeats after the given volumes are reverted to the given snapshots, and restored is
// linked or taken from the trash. No other operation raises that number. The caller holds Pool.admin or has exclusive
// use of the pool.
func (ad *admission) countRepeats(reverted map[*volume]*volume, restored *volume) (n int) {
	ad.meta.mu.Lock()
	seen := make([]uint64, len(ad.meta.state.all.taken))
	ad.meta.mu.Unlock()
	count := func(v *volume) {
		v.each(0, v.extents(ad.extent), func(_, e uint32) {
			if int(e/64) >= len(seen) { // a zero mark, or allocated meanwhile
				return
			}
			n += int(seen[e/64] >> (e % 64) & 1)
			seen[e/64] |= 1 << (e % 64)
		})
	}
	for _, v := range ad.meta.state.named {
		if v.flags == 0 { // no snapshot, and no import, which shares nothing
			count(cmp.Or(reverted[v], v))
		}
	}
	if restored != nil {
		count(restored)
	}
	return n
}

// plainRuns is how many runs fit beside some volumes without packed records.
func (l *layout) plainRuns(volumes int) int {
	return (l.stateBlocks() - volumes/volumesPerBlock - 1) * mapsPerBlock
}

// fitsPlain reports whether the state would fit without packed records if it had more runs. No
// snapshot is made otherwise, so that a pool seldom needs version 3. The trash is evicted if that
// makes it fit.
func (ad *admission) fitsPlain(more int) bool {
	ad.meta.mu.Lock()
	defer ad.meta.mu.Unlock()
	most := ad.plainRuns(len(ad.meta.state.volumes))
	for _, v := range ad.meta.state.named {
		more += v.runs()
	}
	if more > most {
		return false
	}
	for more+ad.meta.state.trashRuns() > most && ad.meta.evictOldest(nil) {
	}
	return true
}

// fragmented is the error for an operation that might overflow the journal.
func fragmented(what string) error {
	return fmt.Errorf("%s: %w: the volumes lie in too many pieces; delete snapshots, or copy a volume, which joins its pieces", what, block.ErrNoSpace)
}

// growJournal grows an elastic pool until its journal has room for the demand, and reports whether it succeeded. The
// caller holds Pool.admin.
func (ad *admission) growJournal(volumes, runs, repeats int) bool {
	var size uint64
	ad.meta.locked(func() {
		for len(ad.meta.state.volumes)+len(ad.meta.state.trash)+volumes > baseVolumes && ad.meta.evictOldest(nil) {
		}
		ad.meta.admitted, ad.grower.repeats = runs, max(repeats, ad.repeats)
		size = ad.grower.worstCase(volumes, 0)
	})
	if ad.grower.grow(size, stop{}) != nil {
		ad.meta.locked(func() { ad.meta.admitted, ad.grower.repeats = 0, ad.repeats })
		return false
	}
	ad.repeats = repeats
	return true
}
