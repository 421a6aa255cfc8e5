package nodesim

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringo/api/v1"
	"ringo/storage/catalog"
	"ringo/testkit/nodeseeds"
)

const (
	// repairTime is how long the volumes may take to get all their copies back.
	repairTime = 5 * time.Minute
	// lossTime is how long mirrored VMs may take to write again when an array or a site is lost.
	lossTime = 30 * time.Second
	// updateStall is the longest time between two writes of a guest during a rolling update.
	updateStall = 4 * time.Second
)

// poolAdmin is the administrator of a world with a cluster pool.
type poolAdmin struct {
	*admin
	snapshots *snapshots // of a protected VM
}

// runWithPool is run for a world with a cluster pool.
func runWithPool(w *world, seed uint64) {
	defer w.end()
	l, backsUp := w.randomLayout(), seed%6 == 1
	l.unlock = encryptionOf(seed)
	if backsUp {
		l.memory = backupMemory
	}
	if l.nas = seed > nodeseeds.NAS; l.nas && l.kind == ownDisks {
		l.kind, l.witness = oneArray, false
	}
	w.build(l)
	w.installOnPool()
	a := &poolAdmin{w.newAdmin(), newSnapshots(w.guests[w.rand.IntN(3)])}
	a.disturb(seed, a.act, a.randomPoolFault)
	w.inTurn(a.recover, a.awaitWhole, a.maintain, a.awaitWhole, a.loseOne, a.recover, a.awaitWhole)
	switch { // last, so that they change nothing before them
	case seed%3 == 0:
		w.inTurn(a.shutDownCluster, a.recover, a.awaitWhole)
	case backsUp:
		w.inTurn(a.backUpThroughFaults, a.recover, a.awaitWhole)
	case l.nas:
		w.inTurn(a.restartNAS, a.recover, a.awaitWhole)
	default:
		w.inTurn(a.decay, a.shrinkThroughFaults, a.recover, a.awaitWhole)
	}
	w.inTurn(a.check)
}

// act begins an action on the pool's volumes, or any other.
func (a *poolAdmin) act() []*machine {
	kind, through := a.rand.IntN(12), pick(a.world, a.machines)
	a.count++
	g := a.snapshots.guest
	var action func()
	switch kind {
	case 0, 1, 2:
		action = a.snapshotAction(through)
	case 3:
		g = a.guests[a.rand.IntN(3)]
		size := v1.VolumeChange{Size: uint64(slots+a.count) * slotSize}
		action = func() { _ = a.ask(through, http.MethodPatch, "/v1/volumes/"+g.disk.Volume, size) }
	case 4, 5:
		g = a.guests[3]
		at, volume := a.place(g), fmt.Sprint(poolName, "/moved", a.count)
		action = func() { _ = a.moveDisk(at, volume) }
	default:
		return a.admin.act()
	}
	a.background(action)
	return []*machine{a.place(g), through}
}

// snapshotAction takes a snapshot of the protected VM, or reverts to it, or deletes it, which merges its
// extents, or both. Half of the times the VM is stopped for that.
func (a *poolAdmin) snapshotAction(through *machine) func() {
	s, stopped, deletes := a.snapshots, a.rand.IntN(2) == 0, a.rand.IntN(3) == 0
	path, name, next := "/v1/vms/"+s.guest.name, fmt.Sprint("s", a.count), pick(a.world, []int{revertSnapshot, revertSnapshot, deleteSnapshot})
	return s.alone(func() {
		if stopped {
			_ = a.ask(through, http.MethodPost, path+"/stop", nil)
		}
		kind := takeSnapshot
		for name = range s.taken { // there is one at most
			kind = next
		}
		_ = s.act(kind, through, name)
		if kind == revertSnapshot && deletes {
			_ = s.act(deleteSnapshot, through, name)
		}
		_ = a.ask(through, http.MethodPost, path+"/start", nil) // it may run already
	})
}

// moveDisk moves the disk of the moving VM from its LUN to a new volume, or back.
func (a *poolAdmin) moveDisk(at *machine, volume string) error {
	to := v1.DiskMove{Volume: volume}
	if b := at.up.Load(); b != nil {
		if v := b.member.VM(movingVM); v != nil && len(v.Volumes) > 0 {
			to = v1.DiskMove{SAN: "raw/1", Erase: true, DeleteSource: true, Decrypt: true}
		}
	}
	return a.ask(at, http.MethodPost, "/v1/vms/"+movingVM+"/disks/0/move", to)
}

// maintain adds the pool's actions to those that must succeed while all is well.
func (a *poolAdmin) maintain() {
	through, s := pick(a.world, a.machines), a.snapshots
	path := "/v1/vms/" + s.guest.name
	must := func(err error) {
		if err != nil {
			a.failf("without a fault: %v", err)
		}
	}
	a.deleteTwins()
	switch a.rand.IntN(6) {
	case 0:
		must(a.moveDisk(a.place(a.guests[3]), poolName+"/moved"))
	case 1:
		must(s.act(takeSnapshot, through, "live"))
		from := a.place(s.guest)
		must(a.ask(from, http.MethodPost, path+"/move", v1.Move{To: a.another(from).name}))
		a.mustWrite(failoverTime, s.guest)
		must(s.act(pick(a.world, []int{revertSnapshot, deleteSnapshot}), through, "live"))
	case 2:
		must(a.ask(through, http.MethodPost, path+"/stop", nil))
		must(s.act(takeSnapshot, through, "off"))
		must(a.ask(through, http.MethodPost, path+"/start", nil))
		a.mustWrite(failoverTime, s.guest)
		must(a.ask(through, http.MethodPost, path+"/stop", nil))
		must(s.act(revertSnapshot, through, "off"))
		must(a.ask(through, http.MethodPost, path+"/start", nil))
	case 3:
		if a.layout.kind == ownDisks && through.volume(plainVM).Copies > 1 && a.rand.IntN(2) == 0 {
			a.updateWithoutStall(through)
		}
	default:
		a.admin.maintain()
	}
	a.mustWrite(failoverTime, a.protected()...)
}

// deleteTwins removes the VMs that the cluster has refused. They would keep a volume from a revert.
func (a *poolAdmin) deleteTwins() {
	for _, m := range a.machines {
		for _, v := range m.up.Load().node.VMs.List() {
			if strings.HasPrefix(v.Name(), "twin") {
				_ = a.ask(m, http.MethodDelete, "/v1/vms/"+v.Name(), nil)
			}
		}
	}
}

// updateWithoutStall runs a rolling update of nodes whose disks have the copies.
func (a *poolAdmin) updateWithoutStall(through *machine) {
	guests := a.guests[:3]
	for _, g := range guests {
		g.longestStall()
	}
	if err := a.update(through); err != nil {
		a.failf("without a fault: %v", err)
	}
	for _, g := range guests {
		if stall := g.longestStall(); stall > updateStall {
			a.failf("%s has not written for %v during a rolling update", g.name, stall)
		}
	}
	a.recover()
}

// loseOne takes a node, an array, a site or the link between the sites away while all else is well. The
// VMs whose volumes have another copy must go on.
func (a *poolAdmin) loseOne() {
	faults, survivors := []fault{a.powerLoss}, a.guests[1:3]
	switch a.layout.kind {
	case oneArray:
		faults, survivors = append(faults, a.bothPaths), a.guests[:3]
	case twoArrays:
		faults = append(faults, a.bothPaths, a.arrayOff, a.siteLoss, a.siteCut)
	case ownDisks:
		faults = append(faults, a.isolation, a.hungPoolDisk)
	}
	time.Sleep(5 * time.Second)
	defer pick(a.world, faults)(pick(a.world, a.machines))()
	time.Sleep(writeEvery)
	a.mustWrite(lossTime, survivors...)
}

// awaitWhole waits until all volumes have all their copies, and nothing half made or half deleted is left.
func (w *world) awaitWhole() {
	for end := time.Now().Add(repairTime); ; time.Sleep(time.Second) {
		all := w.machines[0].pools().State().VolumesOf(poolName)
		i := slices.IndexFunc(all, func(v *catalog.Volume) bool {
			return v.Unequal || v.Incomplete || v.Deleting || len(v.Legs) != v.Copies || v.Count(catalog.Current) != v.Copies
		})
		if i < 0 {
			return
		}
		if time.Now().After(end) {
			w.failf("a volume is not whole after %v: %+v", repairTime, *all[i])
			return
		}
	}
}

// check stops the protected VMs, and checks the pool with its data.
func (a *poolAdmin) check() {
	m := pick(a.world, a.machines)
	for _, g := range a.protected() {
		if i := g.running(); len(i) > 0 && g.disk.Volume != "" && i[0].vm.Backends().DiskSize(0) != m.volume(g.name).Size {
			a.failf("%s has a disk of %d bytes, and its volume has %d", g.name, i[0].vm.Backends().DiskSize(0), m.volume(g.name).Size)
		}
		if err := a.ask(m, http.MethodPost, "/v1/vms/"+g.name+"/stop", nil); err != nil {
			a.failf("without a fault: %v", err)
		}
	}
	for end := time.Now().Add(repairTime); ; time.Sleep(5 * time.Second) {
		switch r, err := m.pools().Check(a.t.Context(), poolName, true); {
		case err != nil || len(r.Problems) > 0:
			a.failf("the check of the pool: %v, %+v", err, r)
		case len(r.Busy) > 0 && time.Now().After(end):
			a.failf("%v stay in use", r.Busy)
		case len(r.Busy) > 0:
			continue
		}
		return
	}
}
