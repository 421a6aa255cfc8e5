package nodesim

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"ringo/storage/catalog"
	"ringo/storage/clusterpool/slab"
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
	a.flipBits(g)
	if a.scrub(through).Repaired == 0 {
		a.failf("the scrub has repaired nothing")
	}
	a.flipBits(g)
	a.must(through, http.MethodPost, path+"/start", nil)
	a.mustWrite(failoverTime, g)
	a.scrub(through)
}

// flipBits changes each of a guest's blocks in one leg of its volume.
func (w *world) flipBits(g *guest) {
	first := w.machines[0]
	state := first.pools().State()
	size := slab.Size(state.Pools[poolName].Slab)
	for _, run := range pick(w, first.volume(g.name).Legs).Runs {
		w.editLUN(state.LUNs[run.LUN], func(data []byte) {
			for i := range run.Count {
				for block := range slices.Chunk(data[size.Offset(run.First+i):][:size], blockSize) {
					if w.isDataOf(g, block) {
						block[0] ^= 1
					}
				}
			}
		})
	}
}

// isDataOf recognizes a guest's block in a leg. Ciphertext has about 220 different bytes. Sectors of
// checksums may too, but they have four zeros after their own.
func (w *world) isDataOf(g *guest, block []byte) bool {
	if w.layout.unlock == "" {
		n, ok := g.decode(block)
		return ok && n > 0
	}
	return [4]byte(block[4:]) != [4]byte{} && len(slices.Compact(slices.Sorted(slices.Values(block)))) > 190
}

// editLUN calls edit for each copy of a LUN's content: that on the medium, and that with the cached writes.
func (w *world) editLUN(lun *catalog.LUN, edit func(data []byte)) {
	if lun.Node == "" {
		array := slices.Index(siteNames, strings.TrimSuffix(lun.Name, "/1"))
		_ = w.targets[firstPoolArray+array].Unit.View(func(data []byte) error {
			edit(data)
			return nil
		})
		return
	}
	d := w.machines[slices.IndexFunc(w.machines, func(m *machine) bool { return m.name == lun.Node })].disks[2]
	d.mu.Lock()
	defer d.mu.Unlock()
	edit(d.data)
	edit(d.stable)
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
