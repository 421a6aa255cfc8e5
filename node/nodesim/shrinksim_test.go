package nodesim

import (
	"net/http"
	"time"

	"ringo/api/v1"
)

// shrinkThroughFaults grows the volume of a VM, and shrinks it to its first size amid faults. The guest then checks
// that its data is whole.
func (a *poolAdmin) shrinkThroughFaults() {
	const firstSize = slots * slotSize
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
	must(resize(through.volume(g.name).Size + 8*slotSize))
	stop()
	a.background(func() { _ = resize(firstSize) })
	time.Sleep(a.between(0, 40*time.Millisecond))
	a.randomPoolFault(through)
	a.inTurn(a.recover, a.awaitWhole, stop)

	must(resize(firstSize))
	if size := through.volume(g.name).Size; size != firstSize {
		a.failf("%s has %d bytes after its shrink to %d", g.disk.Volume, size, firstSize)
	}
}
