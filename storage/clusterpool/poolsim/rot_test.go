package poolsim

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringo/internal/release"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/checksum"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/pool"
)

// rot is the silent damage of one LUN: flipped bits, and lost and misdirected writes.
type rot struct {
	on      bool             // this seed has it, and no medium errors instead
	writes  bool             // some writes go wrong now
	truth   map[uint64]truth // by page, until that is written again
	sent    map[uint64]time.Time
	damaged bool
	spread  map[catalog.ID]bool // a resync of the volume may have copied a damaged block
	// excused says that a crash may have left a damaged block without a sound copy, which could prove it wrong.
	excused bool
}

// truth is what a damaged page should have.
type truth struct {
	volume catalog.ID
	at     uint64 // in the private pool
	data   []byte
}

// inLeg returns where a byte of a volume's private pool is in its legs.
func inLeg(v *catalog.Volume, at uint64) uint64 {
	if c := v.Checksums; c.Salt != 0 && at >= c.Base {
		at += (at/checksum.SegmentData + 1) * checksum.SegmentSize
	}
	return slab.DataOffset + at
}

// inPool is the inverse of inLeg, for the volumes here, which have one segment of checksums.
func inPool(v *catalog.Volume, at uint64) (_ uint64, ok bool) {
	switch c := v.Checksums; {
	case at < slab.DataOffset:
		return 0, false
	case c.Salt == 0 || at-slab.DataOffset < c.Base:
		return at - slab.DataOffset, true
	default:
		return at - slab.DataOffset - checksum.SegmentSize, at-slab.DataOffset >= c.Base+checksum.SegmentSize
	}
}

// finalizeLater lets the cluster begin at the level of release 0.3, so that its volumes get their checksums later.
func (w *world) finalizeLater() {
	w.level = release.Level03
	time.AfterFunc(time.Duration(w.Int64N(int64(40*time.Second))), func() {
		w.logf("the upgrade is final")
		w.level = release.Newest
	})
}

func (w *world) startScrub(m *machine, _ string) {
	if n := m.node; n != nil {
		w.spawn(func() { w.logf("%s starts a scrub: %v", n.Name, n.StartScrub(context.Background(), poolName)) })
	}
}

// protected returns the block of data that a page of the bad LUN holds, if checksums protect it.
func (w *world) protected(page uint64) (t truth, ok bool) {
	v, _, at := locate(w.cluster.Log.State(), w.faults.bad, page*pageSize)
	if v == nil || !v.Checksums.Complete || v.Unequal || v.Incomplete {
		return t, false
	}
	t.volume = v.ID
	t.at, _ = inPool(v, at)
	return t, isData(v, at)
}

// isData reports whether a byte of a volume's legs belongs to an extent of its private pool.
func isData(v *catalog.Volume, at uint64) bool {
	at, ok := inPool(v, at)
	metadata, _ := pool.NewJudge(v.Extent).Next(at)
	return ok && at < metadata
}

// decay flips bits in data and in checksums, or has writes go wrong for a time.
func (w *world) decay(*machine, string) {
	f, r := &w.faults, &w.rot
	if w.oneIn(2) {
		w.during(func(on bool) { r.writes = on }, "%s loses and misdirects writes", f.bad)
		return
	}
	w.logf("bits flip on %s", f.bad)
	s := w.cluster.Log.State()
	flip := func(data []byte) { data[w.IntN(pageSize)] ^= 1 << w.IntN(8) }
	for _, page := range slices.Sorted(maps.Keys(r.sent)) {
		v, _, at := locate(s, f.bad, page*pageSize)
		if t, ok := w.protected(page); ok && w.oneIn(4) {
			w.luns[f.bad].Corrupt(page*pageSize, func(data []byte) {
				w.keepTruth(page, t, data)
				flip(data)
			})
		} else if v != nil && v.Checksums.Complete && at == slab.DataOffset+v.Checksums.Base && w.oneIn(4) {
			r.damaged = true
			w.luns[f.bad].Corrupt(page*pageSize, flip)
		}
	}
}

func (w *world) keepTruth(page uint64, t truth, data []byte) {
	if _, known := w.rot.truth[page]; !known {
		t.data = bytes.Clone(data)
		w.rot.truth[page], w.rot.damaged = t, true
	}
}

// noteSent runs for each command that is sent.
func (w *world) noteSent(lun string, c *pooltest.Command) {
	for page := c.Offset / pageSize; lun == w.rotting() && c.Op == block.Write && page*pageSize < c.Offset+c.Length; page++ {
		w.rot.sent[page] = time.Now()
	}
}

func (w *world) rotting() string {
	if w.rot.on {
		return w.faults.bad
	}
	return ""
}

// spoilWrite runs for each write that lands, with its LUN locked.
func (w *world) spoilWrite(lun string, c *pooltest.Command) {
	r, page := &w.rot, c.Offset/pageSize
	if lun != w.rotting() {
		return
	}
	t, ok := w.protected(page)
	if !ok || !r.writes || !w.faults.on || c.Op != block.Write || c.Length != pageSize || !w.oneIn(3) {
		c.EachLanding(func(page uint64, whole bool) {
			if whole {
				delete(r.truth, page)
			}
		})
		return
	}
	delete(r.truth, page)
	w.keepTruth(page, t, c.Page())
	other := page + 1 + w.Uint64N(8)
	if t, ok := w.protected(other); ok && w.oneIn(2) {
		c.Misdirect(other*pageSize, func(old []byte) { w.keepTruth(other, t, old) })
	} else {
		c.Lose()
	}
}

// repairUnprovable runs after each entry of the log. After a crash the checksums of marked regions are computed anew. That
// finds a damaged block only if another copy matches the stored checksum, so all others are restored here.
func (w *world) repairUnprovable(s *catalog.State, c *catalog.Change) {
	r := &w.rot
	for id, spread := range r.spread {
		r.excused = r.excused || spread && s.Volumes[id] != nil && s.Volumes[id].Unequal
	}
	for _, page := range slices.Sorted(maps.Keys(r.truth)) {
		t := r.truth[page]
		v := s.Volumes[t.volume]
		if v == nil {
			continue
		}
		resyncs := slices.ContainsFunc(v.Legs, func(g catalog.Leg) bool { return g.Resync != nil })
		r.spread[v.ID] = r.spread[v.ID] || resyncs && v.Count(catalog.Current) == 1
		if !v.Unequal {
			continue
		}
		r.excused = r.excused || c != nil && c.Drop != nil && v.Count(catalog.Current) == 1
		time.AfterFunc(0, func() { // the log is locked
			if now, ok := r.truth[page]; ok && (time.Since(r.sent[page]) < 12*time.Second || !w.provable(s, v, now)) {
				delete(r.truth, page)
				w.luns[w.faults.bad].Corrupt(page*pageSize, func(data []byte) { copy(data, now.data) })
			}
		})
	}
}

// provable reports whether a current leg on another LUN has a block, and its checksum.
func (w *world) provable(s *catalog.State, v *catalog.Volume, t truth) bool {
	for _, g := range v.Legs {
		if g.State != catalog.Current || slices.ContainsFunc(g.LUNs(), func(id catalog.ID) bool { return s.LUNs[id].String() == w.faults.bad }) {
			continue
		}
		l := slab.NewLeg(s.Pools[poolName], v.ID, g.Number)
		l.SetRuns(g.Runs, func(id catalog.ID) block.Disk { return w.luns[s.LUNs[id].String()].Inspect() })
		l.SetLayout(slab.LayoutOf(s.Pools[poolName], &v.Description))
		table, stored, merged := checksum.NewTable(checksum.Salt(v.Checksums.Salt), nil), new(checksum.Segment), new(checksum.Segment)
		w.must(block.ReadAt(l.Sums(), stored[:], 0))
		table.Load(0, merged, []checksum.Copy{{Segment: stored}})
		var sum [1]checksum.Sum
		table.LookupIn(t.at/pageSize, sum[:], merged)
		return sum[0] == table.Of(t.at/pageSize, t.data)
	}
	return false
}

// mayHaveLostBlocks reports whether a damaged copy has been the only one of some volume.
func (w *world) mayHaveLostBlocks() bool {
	return w.rot.excused || w.rot.damaged && slices.ContainsFunc(w.vms, func(v *vm) bool { return v.wasAlone })
}

// scrub waits for a scrub of all volumes, after which they have checksums if there is room.
func (w *world) scrub(ctx context.Context) {
	n := w.anyMachine().node
	w.await("the start of a scrub", func() bool { return n.StartScrub(ctx, poolName) == nil })
	w.await("the end of the scrub", func() bool {
		s := w.cluster.Log.State()
		return !slices.ContainsFunc(s.VolumesOf(poolName), func(v *catalog.Volume) bool {
			return s.Pools[poolName].AwaitsScrub(v) || v.Listed() && v.Checksums.Salt == 0 && n.WhyNoChecksums(s, v) == nil
		})
	})
}

// scrubAll reads all volumes from their start. Without damage it finds none.
func (w *world) scrubAll(ctx context.Context) {
	s := w.cluster.Log.State()
	if slices.ContainsFunc(s.VolumesOf(poolName), s.Pools[poolName].AwaitsScrub) {
		w.scrub(ctx) // it continues the unfinished one, which may have passed a block before its damage
	}
	w.scrub(ctx)
	s = w.cluster.Log.State()
	for _, v := range s.VolumesOf(poolName) {
		if v.Listed() && !w.mayHaveLostBlocks() && (v.Damaged || v.Scrub.Differing > 0 || v.Checksums.Salt != 0 && !v.Checksums.Complete) {
			w.broken("the scrub of %s has found %+v", v.Name, v.Scrub)
		}
	}
	for _, l := range s.LUNsOf(poolName) {
		if l.Errors.Checksum > 0 && l.String() != w.faults.bad && !w.mayHaveLostBlocks() {
			w.broken("%s is sound, and has %+v", l, l.Errors)
		}
	}
}

// repairsInTrash returns what a check may report after a scrub, which skips the trash: the repair of at most
// as many blocks as the simulation has damaged there.
func (w *world) repairsInTrash() map[string]bool {
	s, damaged, reports := w.cluster.Log.State(), map[catalog.ID]int{}, map[string]bool{}
	for _, t := range w.rot.truth {
		if v := s.Volumes[t.volume]; v != nil && v.Trashed != 0 {
			damaged[v.ID]++
			reports[fmt.Sprintf("volume %s: %d of its blocks were damaged on one copy, and are repaired now", v.Name, damaged[v.ID])] = true
		}
	}
	return reports
}
