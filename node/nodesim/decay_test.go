package nodesim

import (
	"net/http"
	"slices"
	"time"

	"ringo/storage/catalog"
)

// decay damages one copy of the mirrored VM's data twice. A scrub repairs it the first time, and the guest's
// reads meet it the second time.
func (a *poolAdmin) decay() {
	if a.layout.copies() == 1 {
		return
	}
	g, through := a.guests[1], pick(a.world, a.machines)
	path := "/v1/vms/" + g.name
	a.must(through, http.MethodPost, path+"/stop", nil)
	time.Sleep(5 * time.Second) // until its volume is closed
	if a.flipBits(g); a.scrub(through).Repaired == 0 {
		a.failf("the scrub has repaired nothing")
	}
	a.flipBits(g)
	a.must(through, http.MethodPost, path+"/start", nil)
	a.mustWrite(failoverTime, g)
	a.scrub(through)
}

// flipBits changes each of a guest's blocks on one array or node.
func (w *world) flipBits(g *guest) {
	flip := func(data []byte) {
		for block := range slices.Chunk(data, blockSize) {
			if string(block[8:][:len(g.name)]) == g.name {
				if n, ok := g.decode(block); ok && n > 0 {
					block[0] ^= 1
				}
			}
		}
	}
	if w.layout.kind == twoArrays {
		_ = w.targets[firstPoolArray+w.rand.IntN(2)].Unit.View(func(data []byte) error { flip(data); return nil })
		return
	}
	first := w.machines[0]
	leg := pick(w, first.volume(g.name).Legs)
	lun := first.pools().State().LUNs[leg.LUNs()[0]]
	d := w.machines[slices.IndexFunc(w.machines, func(m *machine) bool { return m.name == lun.Node })].disks[2]
	d.mu.Lock()
	defer d.mu.Unlock()
	flip(d.data)
	flip(d.stable)
}

// scrub runs one, and returns its findings in the mirrored volume.
func (a *poolAdmin) scrub(through *machine) catalog.Scrub {
	a.must(through, http.MethodPost, "/v1/pools/"+poolName+"/scrub", struct{}{})
	for end := time.Now().Add(repairTime); !a.failed.Load(); {
		time.Sleep(time.Second)
		s := through.pools().State()
		all := s.VolumesOf(poolName)
		if i := slices.IndexFunc(all, func(v *catalog.Volume) bool { return v.Scrub.Lost+v.Scrub.Differing > 0 }); i >= 0 {
			a.failf("the scrub finds %s damaged: %+v", all[i].Name, all[i].Scrub)
		}
		i := slices.IndexFunc(all, s.Pools[poolName].AwaitsScrub)
		if i < 0 {
			break
		}
		if time.Now().After(end) {
			a.failf("%s is not scrubbed after %v", all[i].Name, repairTime)
		}
	}
	return through.volume(mirroredVM).Scrub
}
