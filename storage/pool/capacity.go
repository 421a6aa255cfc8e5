package pool

import (
	"cmp"
	"fmt"

	"ringo/storage/block"
)

// A journal area must hold the whole state, whatever guests write. Volumes, snapshots and
// reverts are therefore accepted only if the state would still fit, packed, with every extent
// of every writable volume in a run of its own. Writes, discards, resizes and deletions cannot
// raise that worst case, so none of them is ever refused for the journal's sake.

// demand is what the worst case depends on, besides the size of the pool.
type demand struct {
	volumes int // snapshots included
	runs    int // of all snapshots, in packed records
	repeats int // how often an extent is mapped again by another writable volume
}

// stateBlocks is how much of an area the state may take. The rest is for changes.
func (l *layout) stateBlocks() int { return int(l.area) - max(int(l.area)/16, 4) }

// holds tells whether an area has room for the worst case.
func (l *layout) holds(d demand) bool {
	// The head of each volume's record takes less than a run.
	runs := int(l.extents) + d.repeats + d.runs + d.volumes
	return d.volumes/volumesPerBlock+1+runs/runsPerBlock+1 <= l.stateBlocks()
}

// admits reports whether the worst case fits with the given number of additional volumes and
// snapshot runs. If so, it evicts from the trash as far as needed. The caller holds p.admin.
func (p *Pool) admits(volumes, runs int) bool {
	if p.elastic != nil {
		return p.growJournal(volumes, runs, p.repeats)
	}
	d := p.demand(p.repeats)
	d.volumes, d.runs = d.volumes+volumes, d.runs+runs
	if d.repeats > 0 && !p.holds(d) {
		d.repeats = p.countRepeats(nil, nil)
	}
	if !p.holds(d) {
		return false
	}
	p.repeats = d.repeats
	p.makeRoom(d, nil)
	return true
}

// admitsSnapshots is admits for a number of snapshots and their total of runs.
func (p *Pool) admitsSnapshots(snapshots, runs int) bool {
	return (p.elastic != nil || p.fitsPlain(2*runs)) && p.admits(snapshots, runs)
}

// admitsRepeats tells whether the worst case fits after a revert, or with a volume restored from
// the trash. runs are those of the snapshots to revert to. The caller holds p.admin.
func (p *Pool) admitsRepeats(repeats, runs int, restored *volume) bool {
	if p.elastic != nil {
		return p.growJournal(0, runs, repeats)
	}
	d := p.demand(repeats)
	if restored != nil {
		d.volumes++
	}
	if repeats > 0 && !p.holds(d) {
		return false
	}
	p.repeats = repeats
	p.makeRoom(d, restored)
	return true
}

// makeRoom evicts from the trash until the rest of it fits beside a demand, which includes
// restored.
func (p *Pool) makeRoom(d demand, restored *volume) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		all := d
		for _, v := range p.state.trash {
			if v != restored {
				all.volumes, all.runs = all.volumes+1, all.runs+v.packedRuns()
			}
		}
		if all.volumes <= maxVolumes && p.holds(all) || !p.evictOldest(restored) {
			return
		}
	}
}

// demand returns the demand of the present volumes, without the trash. The caller holds p.admin.
func (p *Pool) demand(repeats int) demand {
	d := demand{volumes: len(p.state.volumes), repeats: repeats}
	for _, v := range p.state.volumes {
		if v.flags&flagSnapshot != 0 {
			d.runs += v.packedRuns()
		}
	}
	return d
}

// countRepeats returns demand.repeats as it would be with these volumes reverted to these
// snapshots, and with one restored from the trash. Nothing else raises it. The caller holds p.admin
// or has exclusive use of the pool.
func (p *Pool) countRepeats(reverted map[*volume]*volume, restored *volume) (n int) {
	p.mu.Lock()
	seen := make([]uint64, len(p.state.all.taken))
	p.mu.Unlock()
	count := func(v *volume) {
		v.each(0, v.extents(p.extent), func(_, e uint32) {
			if int(e/64) >= len(seen) { // a zero mark, or allocated meanwhile
				return
			}
			n += int(seen[e/64] >> (e % 64) & 1)
			seen[e/64] |= 1 << (e % 64)
		})
	}
	for _, v := range p.state.volumes {
		if v.flags == 0 { // no snapshot, and no import, which shares nothing
			count(cmp.Or(reverted[v], v))
		}
	}
	if restored != nil {
		count(restored)
	}
	return n
}

// fitsPlain reports whether the state would fit without packed records if it had more runs. No
// snapshot is made otherwise, so that a pool seldom needs version 3. The trash is evicted if that
// makes it fit.
func (p *Pool) fitsPlain(more int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	most := (p.stateBlocks() - len(p.state.volumes)/volumesPerBlock - 1) * mapsPerBlock
	for _, v := range p.state.volumes {
		more += v.runs()
	}
	if more > most {
		return false
	}
	for more+p.state.trashRuns() > most && p.evictOldest(nil) {
	}
	return true
}

// fragmented is the error for an operation that might overflow the journal.
func fragmented(what string) error {
	return fmt.Errorf("%s: %w: the volumes lie in too many pieces; delete snapshots, or copy a volume, which joins its pieces", what, block.ErrNoSpace)
}
