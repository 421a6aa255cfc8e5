package nodesim

import (
	"bytes"
	"errors"
	"net/http"
	"time"

	"ringo/api/v1"
	"ringo/storage/block"
)

// shrinkThroughFaults grows the volume of a VM, and shrinks it to its first size amid faults. That must move the guest's
// data, and return slabs. The guest then checks that its data is whole.
func (a *poolAdmin) shrinkThroughFaults() {
	const firstSize, fillerSlabs = slots * slotSize, 4 // a slab has 1 MiB
	g, through := a.guests[a.rand.IntN(3)], pick(a.world, a.machines)
	resize := func(size uint64) error {
		return a.ask(through, http.MethodPatch, "/v1/volumes/"+g.disk.Volume, v1.VolumeChange{Size: size})
	}
	must := func(err error) {
		if err != nil {
			a.failf("without a fault: %v", err)
		}
	}
	stop := func() {
		must(a.ask(through, http.MethodPost, "/v1/vms/"+g.name+"/stop", nil))
		time.Sleep(5 * time.Second) // until its volume is released
	}
	must(resize(through.volume(g.name).Size + fillerSlabs*mib))
	stop()
	must(through.moveBehindFiller(g.name, firstSize))
	time.Sleep(5 * time.Second)
	through.awaitCompaction()
	before := through.volume(g.name).Length

	a.background(func() { _ = resize(firstSize + slotSize) })
	time.Sleep(a.between(0, 100*time.Millisecond))
	a.randomPoolFault(through)
	// Only a whole volume is compacted, and the stop of a VM may leave its copies unequal.
	a.inTurn(a.recover, a.awaitWhole, stop, a.awaitWhole, through.awaitCompaction)

	must(resize(firstSize))
	v := through.volume(g.name)
	if v.Size != firstSize {
		a.failf("%s has %d bytes after its shrink to %d", g.disk.Volume, v.Size, firstSize)
	}
	if v.Length > before-fillerSlabs+1 {
		a.failf("%s has %d of its %d slabs after its shrink; drained: %v, unequal: %v", g.disk.Volume, v.Length, before, v.Handed, v.Unequal)
	}
}

// awaitCompaction waits until a node may move extents, which it may not for a while after its start.
func (m *machine) awaitCompaction() {
	for end := time.Now().Add(repairTime); !m.pools().AllowsPartialExtents() && time.Now().Before(end); {
		time.Sleep(time.Second)
	}
}

// moveBehindFiller fills a volume from an offset on, and then writes what lies before that into its last slabs.
func (m *machine) moveBehindFiller(name string, offset uint64) error {
	d, err := m.pool().Volume(name)
	if err != nil {
		return err
	}
	data := make([]byte, offset)
	return errors.Join(
		block.ReadAt(d, data, 0),
		block.Do(d, &block.Request{Op: block.Discard, Length: offset}),
		block.Sync(d),
		block.WriteAt(d, bytes.Repeat([]byte{1}, int(d.Info().Size-offset)), offset),
		block.WriteAt(d, data, 0),
		block.Sync(d),
		d.Close(),
	)
}
