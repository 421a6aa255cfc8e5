package poolsim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing/synctest"
	"time"

	"ringo/internal/release"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/route"
	"ringo/storage/clusterpool/slab"
)

func lunNamed(s *catalog.State, name string) *catalog.LUN {
	for _, l := range s.LUNs {
		if l.String() == name {
			return l
		}
	}
	return nil
}

// locate returns the leg that has a byte of a LUN, and where in it that is. The volume may be nil.
func locate(s *catalog.State, lun string, offset uint64) (*catalog.Volume, *catalog.Leg, uint64) {
	for _, v := range s.Volumes {
		size := slab.Size(s.Pools[v.Pool].Slab)
		for i, g := range v.Legs {
			position := uint64(0)
			for _, r := range g.Runs {
				start, length := size.Offset(r.First), uint64(r.Count)*uint64(size)
				if offset >= start && offset < start+length && s.LUNs[r.LUN].String() == lun {
					return v, &v.Legs[i], position + offset - start
				}
				position += length
			}
		}
	}
	return nil, nil, 0
}

// checkEntry runs after each entry of the log: no slab has two owners.
func (w *world) checkEntry(s *catalog.State, c *catalog.Change) {
	w.repairUnprovable(s, c)
	if problems := s.Check(poolName); len(problems) > 0 {
		time.AfterFunc(0, func() { w.broken("%v", problems) }) // the log is locked
	}
	for _, d := range s.Domains(poolName) {
		w.wasFull = w.wasFull || d.Free < 2
	}
	for _, x := range s.Volumes {
		w.wasFull = w.wasFull || onlyOnFailedLUN(s, x)
		for _, v := range w.vms {
			v.wasAlone = v.wasAlone || x.Count(catalog.Current) == 1 && strings.HasPrefix(x.Name, v.name)
		}
	}
}

// checkLanding runs for each write that lands: its route is not closed, its slab is not free, and its
// region is marked on the volume's other current legs.
func (w *world) checkLanding(lun string, c *pooltest.Command) {
	from := w.cluster
	for _, other := range w.clusters {
		if c.Key>>48 == route.Key(other.id, 0, 0)>>48 {
			from = other
		}
	}
	s := from.Log.State()
	l := lunNamed(s, lun)
	if l == nil || l.Adder != "" && uint16(c.Key>>32) == 0 {
		return
	}
	if from.evicted || !isDisk(lun) && !l.Open(catalog.Route{Node: c.Node, Number: uint32(c.Key)}) {
		w.broken("a write of %s lands on %s from its closed route %d", c.Node, lun, uint32(c.Key))
	}
	v, g, at := locate(s, lun, c.Offset)
	size := slab.Size(s.Pools[poolName].Slab)
	if v == nil && c.Offset >= size.Offset(0) {
		w.broken("a %v of %s lands on %s at %d, in a free slab", c.Op, c.Node, lun, c.Offset)
	}
	if v != nil && g.Resync != nil && at >= slab.DataOffset && w.oneIn(4) {
		time.AfterFunc(0, func() { w.checkLoneLUN(lun) }) // the LUN is locked
	}
	// Equalizing and the repair of a bad block write without marks.
	if v == nil || g.State != catalog.Current || c.Op != block.Write || v.Unequal || w.faults.bad != "" {
		return
	}
	at, inside := inPool(v, at)
	region := at / size.Region()
	for _, o := range v.Legs {
		if inside && o.State == catalog.Current && (o.Number != g.Number || v.Checksums.Complete) {
			bits, at, first := make([]byte, sectorSize), size.Offset(o.Runs[0].First)+slab.BitmapOffset, s.LUNs[o.Runs[0].LUN].String()
			if first == lun { // it is locked
				bits = c.Stored(at)
			} else {
				w.must(block.ReadAt(w.luns[first].Inspect(), bits, at))
			}
			if bits[region/8]>>(region%8)&1 == 0 {
				w.broken("a write lands in region %d of leg %d of %s, which leg %d has not marked", region, g.Number, v.Name, o.Number)
			}
		}
	}
}

// checkRebuild requires that the LUNs alone give the current legs of the VMs' volumes.
func (w *world) checkRebuild() {
	synctest.Wait()
	s := w.cluster.Log.State()
	found, err := slab.Rebuild(s.Pools[poolName], s.LUNsOf(poolName), func(id catalog.ID) block.Disk { return w.luns[s.LUNs[id].String()].Inspect() }, nil)
	w.must(err)
	for _, v := range w.vms {
		x := s.Find(poolName, v.volume)
		if x == nil {
			continue
		}
		i := slices.IndexFunc(found, func(f slab.Found) bool { return f.ID == x.ID })
		unexplained := func(number uint32) bool { return !leftWithItsLUN(x, number) }
		if i < 0 || found[i].Damage != nil || slices.ContainsFunc(found[i].Missing, unexplained) {
			w.broken("a rebuild does not find all of %s: %+v", x.Name, found)
		}
		for _, g := range x.Legs {
			if f := found[i].Leg(g.Number); g.State == catalog.Current && (f == nil || f.State != catalog.Current || !slices.Equal(f.FirstRuns(x.Labelled), g.FirstRuns(x.Labelled))) {
				w.broken("a rebuild has leg %d of %s as %+v", g.Number, x.Name, f)
			}
		}
	}
}

// leftWithItsLUN reports whether a removed leg has lost slabs, because their LUN has left the pool. If its owner was
// interrupted after the removal, the headers still name it, and an adoption warns of it. The next owner writes the
// headers before it frees the leg.
func leftWithItsLUN(v *catalog.Volume, number uint32) bool {
	g := v.Leg(number)
	return g != nil && g.State == catalog.Removed && g.Length() < v.Labelled
}

// healed reports whether all routes are closed that were retired, and all volumes have their copies.
func (w *world) healed(idle bool) bool {
	s := w.cluster.Log.State()
	for _, l := range s.LUNs {
		if len(l.Retired) > 0 || slices.ContainsFunc(w.cluster.machines, func(m *machine) bool {
			r := m.node.Route(l.ID)
			return !r.Ready || r.Via != "" && l.Node == ""
		}) {
			return false
		}
	}
	for _, v := range s.Volumes {
		_, room := s.NextDomain(v, "", nil)
		for _, g := range v.Legs {
			room = room || g.State != catalog.Current && g.State != catalog.Removed && g.Length()+s.FreeIn(poolName, g.Domain) >= v.Length
		}
		current := v.Count(catalog.Current)
		if v.Deleting || v.Incomplete || v.Unequal || idle && (v.Owner != "" || len(v.Readers) > 0) ||
			current > v.Copies || current < v.Copies && room || current == v.Copies && v.Count(catalog.Stale, catalog.Empty) > 0 ||
			v.Count(catalog.Removed) > 0 && len(v.Readers) == 0 {
			return false
		}
	}
	return true
}

// checkEnd requires that everything heals without a person, and that nothing is lost or left behind.
func (w *world) checkEnd(ctx context.Context) {
	for _, v := range w.vms {
		if g := v.guest; g != nil && (g.doomed || w.oneIn(2)) {
			w.spawn(func() { v.stop(nil) })
		}
	}
	w.await("a healed pool", func() bool { return w.healed(false) })
	w.await("a final upgrade", func() bool { return w.level == release.Newest })
	if w.rot.on || w.oneIn(2) {
		w.scrubAll(ctx)
	}
	if w.domains > 1 {
		pick(w, w.damageMetadata, w.tryLongOutage)()
	}
	for _, v := range w.vms {
		for _, g := range v.guests {
			w.spawn(g.end)
		}
	}
	w.await("an idle pool", func() bool { return w.busy == 0 && w.healed(true) })
	time.Sleep(20 * time.Second) // for the last late proposals
	w.await("an idle pool", func() bool { return w.healed(true) })
	w.logf("damage: %v, lost blocks: %v, excused: %v", w.rot.damaged, w.mayHaveLostBlocks(), w.rot.excused)
	w.spawn(func() { w.checkData(ctx) })
	w.await("an end of the check", func() bool { return w.busy == 0 })
	for _, c := range w.clusters {
		w.spawn(c.Close)
	}
	w.await("an end of all nodes", func() bool { return w.busy == 0 })
	time.Sleep(time.Minute)
	for _, c := range w.clusters {
		for _, n := range c.starts {
			if used := n.Account.Used(); used != 0 {
				w.broken("%s has not given %d bytes of memory back", n.Name, used)
			}
		}
	}
}

func (w *world) checkData(ctx context.Context) {
	n := w.anyMachine().node
	time.Sleep(time.Second)
	verify := func(name string, c *content) {
		d, err := n.Pool(poolName).OpenReadOnly(name)
		w.must(err)
		c.forget()
		if failed, wrong := c.verify(d); failed != nil && !w.mayHaveLostBlocks() || wrong != nil && !w.rot.excused {
			w.broken("%s", fmt.Sprint(name, " at the end: ", failed, wrong))
		}
		w.must(d.Close())
	}
	for _, v := range w.vms {
		if v.volume != "" {
			verify(v.volume, v.content)
		}
		if v.snapshot != "" {
			verify(v.snapshot, v.saved)
		}
	}
	time.Sleep(time.Second) // until the readers have left
	unscrubbed := w.repairsInTrash()
	r, err := n.Check(ctx, poolName, true)
	w.must(err)
	if len(r.Problems) > 0 && !slices.ContainsFunc(r.Problems, func(p string) bool { return !unscrubbed[p] }) {
		w.logf("the check has repaired the trash: %v", r.Problems)
		r, err = n.Check(ctx, poolName, true)
	}
	w.must(err)
	if len(r.Problems) > 0 && len(r.Busy) > 0 && !w.mayHaveLostBlocks() {
		// The check could not read these volumes, so it has repeated what a read found during a passing fault.
		w.logf("the check has not read %v", r.Busy)
		w.await("an idle pool", func() bool { return w.healed(true) })
		r, err = n.Check(ctx, poolName, true)
		w.must(err)
	}
	if len(r.Problems) > 0 && !w.mayHaveLostBlocks() {
		w.broken("the check finds: %v", r.Problems)
	}
}

// onlyOnFailedLUN reports whether the last current leg of a volume is on a LUN that was failed by hand. Such a LUN
// gives no slabs, so the volume cannot grow until another leg is current (docs/reference/storage-rules.md).
func onlyOnFailedLUN(s *catalog.State, v *catalog.Volume) bool {
	onFailed := func(g catalog.Leg) bool { return g.State == catalog.Current && s.OnLUN(&g, catalog.Failed) }
	return v.Count(catalog.Current) == 1 && slices.ContainsFunc(v.Legs, onFailed)
}
