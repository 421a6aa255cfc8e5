package poolsim

import (
	"cmp"
	"time"

	"ringo/storage/catalog"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/slab"
)

const (
	pageSize = 4096
	poolHead = 256 << 10 // the first metadata of a private pool
)

// place is a page of a LUN.
type place struct {
	lun  string
	page uint64
}

func comparePlaces(a, b place) int {
	return cmp.Or(cmp.Compare(a.lun, b.lun), cmp.Compare(a.page, b.page))
}

// pageOf returns where a byte of a leg is.
func pageOf(s *catalog.State, g *catalog.Leg, at uint64) place {
	size := slab.Size(s.Pools[poolName].Slab)
	runs := g.FirstRuns(uint32(at/uint64(size)) + 1)
	last := runs[len(runs)-1]
	return place{s.LUNs[last.LUN].String(), (size.Offset(last.First+last.Count-1) + at%uint64(size)) / pageSize}
}

// noteWritten runs for each command that lands.
func (w *world) noteWritten(lun string, c *pooltest.Command) {
	for page := c.Offset / pageSize; page*pageSize < c.Offset+c.Length; page++ {
		w.written[place{lun, page}] = true
	}
}

// spoilUnwritten makes pages of the volumes unreadable that nobody has ever written, and so nobody needs.
func (w *world) spoilUnwritten(*machine, string) {
	s := w.cluster.Log.State()
	w.logf("unwritten pages get medium errors")
	for _, v := range s.VolumesOf(poolName) {
		for range 8 {
			at := pick(w, inLeg(v, poolHead+w.Uint64N(256<<10)), w.Uint64N(uint64(v.Length)*s.Pools[poolName].Slab))
			for i, g := range v.Legs {
				if g.State != catalog.Current || at >= uint64(g.Length())*s.Pools[poolName].Slab {
					continue
				}
				if p := pageOf(s, &v.Legs[i], at); !w.written[p] {
					w.luns[p.lun].Spoil(p.page * pageSize)
				}
			}
		}
	}
}

// damageMetadata damages one leg of each mirrored volume, and lets the VMs that run fail over. No fault may
// follow, since the other leg has to stay.
func (w *world) damageMetadata() {
	time.Sleep(35 * time.Second) // for the last late proposals, which may remove a leg
	w.awaitNoSlowLUN()
	w.await("a healed pool", func() bool { return w.healed(false) })
	s := w.cluster.Log.State()
	for _, v := range s.VolumesOf(poolName) {
		if v.Count(catalog.Current) < 2 || len(v.Legs) != v.Count(catalog.Current) {
			continue
		}
		g, share := &v.Legs[w.IntN(len(v.Legs))], pick(w, 1, 2, 4)
		w.logf("the metadata of leg %d of %s is damaged", g.Number, v.Name)
		for at := uint64(0); at < poolHead; at += pageSize {
			p := pageOf(s, g, inLeg(v, at))
			l, offset, bit := w.luns[p.lun], p.page*pageSize, w.IntN(8*pageSize)
			switch w.IntN(3 * share) {
			case 0:
				l.Spoil(offset)
			case 1:
				l.Corrupt(offset, func(data []byte) { clear(data) })
			case 2:
				l.Corrupt(offset, func(data []byte) { data[bit/8] ^= 1 << (bit % 8) })
			}
		}
	}
	for _, v := range w.vms {
		if g := v.guest; g != nil && !g.doomed {
			w.spawn(func() { v.failOver(w.anyMachine()) })
		}
	}
	w.await("an end of the failovers", func() bool { return w.busy == 0 })
}
