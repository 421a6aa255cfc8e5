package poolsim

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"ringo/storage/block"
	"ringo/storage/catalog"
)

// idleTime lets all marks of a volume expire.
const idleTime = 70 * time.Second

// runOneMirroredGuest stops all guests, since their only legs may be on the LUNs that are about to fail. Then it starts
// one whose volume has complete checksums, and at least two legs, all current. It returns nil if there is none.
func (w *world) runOneMirroredGuest() *guest {
	w.await("an end of all actions", func() bool { return w.busy == 0 })
	for _, v := range w.vms {
		v.doom()
		for _, g := range v.guests {
			g.end()
		}
	}
	w.await("an idle pool", func() bool { return w.healed(true) })
	for _, v := range w.vms {
		x := w.find(v.volume)
		if x == nil || !x.Checksums.Complete || x.Base != 0 || len(x.Legs) < 2 || len(x.Legs) != x.Count(catalog.Current) {
			continue
		}
		v.start(w.anyMachine())
		if v.guest != nil {
			return v.guest
		}
	}
	return nil
}

// setLegPower turns the LUNs of a leg off or on.
func (w *world) setLegPower(g catalog.Leg, on bool) {
	s := w.cluster.Log.State()
	for _, id := range g.LUNs() {
		w.luns[s.LUNs[id].String()].SetPower(on)
	}
}

// tryLongOutage keeps a leg of a mirror out for longer than the random faults last. It needs a healed pool, and leaves
// one.
func (w *world) tryLongOutage() {
	if w.rot.on {
		return
	}
	g := w.runOneMirroredGuest()
	if g == nil {
		return
	}
	legs := w.find(g.volume).Legs
	out := legs[w.IntN(len(legs))]
	g.pause()
	time.Sleep(idleTime)
	w.logf("leg %d of %s is out for long", out.Number, g.volume)
	w.setLegPower(out, false)
	g.awaitLegs("a stale leg", func(x *catalog.Volume) bool { return x.Count(catalog.Stale, catalog.Removed) > 0 })
	switch {
	case w.find(g.volume).Count(catalog.Stale) == 0: // it was replaced at once, since its node has no room for it to grow
		w.setLegPower(out, true)
	case w.oneIn(2):
		g.crashWithOldDamage()
		w.setLegPower(out, true)
	default:
		g.returnAfterRebuild(out)
	}
	w.await("a healed pool", func() bool { return w.healed(false) })
}

// awaitLegs waits for the loss of legs. The paused guest goes on only if that takes long, since the loss of a node's
// disk shows only in a request.
func (g *guest) awaitLegs(what string, done func(*catalog.Volume) bool) {
	began := time.Now()
	g.await(what, func() bool {
		g.paused = time.Since(began) < 20*time.Second
		return done(g.find(g.volume))
	})
	g.pause()
}

// crashWithOldDamage writes for a while, damages all current copies of a block much later, and takes the volume from its
// owner. The next one must not deliver that block.
func (g *guest) crashWithOldDamage() {
	w := g.world
	g.paused = false
	time.Sleep(10 * time.Second)
	g.pause()
	w.must(block.Sync(g.disk))
	time.Sleep(idleTime)
	g.wasAlone = true
	restore := w.damageAllData(w.find(g.volume))
	next := w.anyMachine()
	g.failOver(next)
	if g = g.vm.guest; g != nil {
		g.pause()
		time.Sleep(10 * time.Second) // for the equalizing
		if _, wrong := g.content.verify(g.disk); wrong != nil {
			w.broken("%s after a crash with old damage: %v", g.volume, wrong)
		}
	}
	restore()
}

// damageAllData flips a bit in each written page of a volume's data, on all current legs.
func (w *world) damageAllData(v *catalog.Volume) (restore func()) {
	s, sound := w.cluster.Log.State(), map[place][]byte{}
	for _, p := range slices.SortedFunc(maps.Keys(w.written), comparePlaces) {
		owner, leg, at := locate(s, p.lun, p.page*pageSize)
		if owner == nil || owner.ID != v.ID || leg.State != catalog.Current || !isData(v, at) {
			continue
		}
		w.luns[p.lun].Corrupt(p.page*pageSize, func(data []byte) {
			sound[p] = bytes.Clone(data)
			data[0] ^= 1
		})
	}
	w.rot.damaged = true // the catalog remembers the errors
	return func() {
		for _, p := range slices.SortedFunc(maps.Keys(sound), comparePlaces) {
			w.luns[p.lun].Corrupt(p.page*pageSize, func(data []byte) { copy(data, sound[p]) })
		}
	}
}

// returnAfterRebuild adds a leg while one is out, if there is a domain for it. The leg that was out must then serve the
// running guest alone.
func (g *guest) returnAfterRebuild(out catalog.Leg) {
	w := g.world
	if x := w.find(g.volume); x.Copies < w.domains {
		g.note(g.node.Pool(poolName).SetCopies(g.volume, x.Copies+1), "asks for another copy")
	}
	time.Sleep(30 * time.Second)
	w.setLegPower(out, true)
	w.await("a healed pool", func() bool { return w.healed(false) })
	x := w.find(g.volume)
	if leg := x.Leg(out.Number); leg == nil || leg.State != catalog.Current {
		return
	}
	others := slices.DeleteFunc(slices.Clone(x.Legs), func(o catalog.Leg) bool { return o.Number == out.Number })
	for _, o := range others {
		w.setLegPower(o, false)
	}
	g.awaitLegs("a single leg", func(x *catalog.Volume) bool { return x.Count(catalog.Current) == 1 })
	if failed, wrong := g.content.verify(g.disk); failed != nil || wrong != nil {
		w.broken("%s on the leg that has returned: %v, %v", g.volume, failed, wrong)
	}
	for _, o := range others {
		w.setLegPower(o, true)
	}
}
