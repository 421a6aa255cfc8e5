package nodesim

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/node/nodetest"
	"ringo/node/store"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/part"
)

// twoDisks is ringo.yaml of a machine whose disks both have the settings. It gets its pool by the API.
const twoDisks = `
node: {name: %s, state: mirror-simulated}
vms:
  - {name: "idle-%[1]s", memory: 2M, kernel: talk, autostart: false}
`

// removableDisk is a disk that can be pulled out.
type removableDisk struct {
	abortableDisk
	out atomic.Bool
}

func (d *removableDisk) Submit(queue int, batch []*block.Request) {
	if !d.out.Load() {
		d.abortableDisk.Submit(queue, batch)
		return
	}
	for _, r := range batch {
		r.Finish(block.ErrGone, false)
	}
}

// localAdmin is the administrator of one node, or of a cluster, whose nodes keep everything on two disks.
type localAdmin struct {
	*admin
	halves map[*machine][]*removableDisk
	// volumes are those whose creation has succeeded, and vms likewise.
	volumes, vms map[*machine][]string
}

// runWithLocalPools disturbs one disk of each machine at a time, with power cuts, and at last takes one for good.
// With an odd seed, the machines begin on one disk, and get the second while their guests run.
func runWithLocalPools(w *world, seed uint64) {
	defer w.end()
	a := &localAdmin{halves: map[*machine][]*removableDisk{}, volumes: map[*machine][]string{}, vms: map[*machine][]string{}}
	first := []string{"sda2", "sdb2"}[:2-seed%2]
	for i := range pick(w, []int{1, 1, 3}) {
		m := w.newMachine(i, twoDisks)
		w.machines, a.halves[m] = append(w.machines, m), m.giveTwoDisks(len(first))
		m.start()
		w.must(m, http.MethodPost, "/v1/pools", v1.NewClusterPool{Name: "main", LUNs: first})
	}
	if len(w.machines) > 1 {
		w.makeCluster()
	}
	w.defineOwn()
	a.admin = w.newAdmin()
	w.must(a.ownHome, http.MethodPost, "/v1/vms/own/start", nil)
	w.runGuests()
	if len(first) == 1 {
		w.inTurn(a.addMirrors, a.heal)
	}
	w.inTurn(a.disturbDisks, a.heal, a.disturbDisks, a.heal, a.loseDisks)
}

// addMirrors gives each machine's second disk the settings and a copy of the pool, as a new boot disk gets them.
func (a *localAdmin) addMirrors() {
	for _, m := range a.machines {
		time.Sleep(a.between(0, 6*time.Second))
		if lacks := m.lacks(); strings.Contains(lacks, "boot disks") {
			a.failf("%s misses a disk that it never had: %s", m.name, lacks)
		}
		n := m.up.Load().node
		at, err := n.Disks.Find("sdb1")
		require.NoError(a.t, err)
		require.NoError(a.t, n.Config.Store().Mirror().Join(at))
		a.must(m, http.MethodPost, "/v1/pools/main/add", v1.AddLUN{LUN: "sdb2", Copies: 2})
		if a.rand.IntN(2) == 0 { // while the copies are built
			a.inject(a.powerLoss, m, a.faultTime())
		}
	}
}

// giveTwoDisks partitions the machine's disks as the installer does, and returns them. So many get the settings.
func (m *machine) giveTwoDisks(installed int) (halves []*removableDisk) {
	t := m.w.t
	var states []block.Disk
	for i := range m.disks {
		m.disks[i] = newDisk(40*mib, m.w.rand.Uint64())
		d := &removableDisk{abortableDisk: abortableDisk{m.disks[i]}}
		table := &part.Table{ID: part.NewGUID(), Partitions: []part.Partition{
			{Number: 1, Type: part.RingoState, ID: part.NewGUID(), Start: mib, Size: mib},
			{Number: 2, Type: part.RingoPool, ID: part.NewGUID(), Start: 2 * mib, Size: 37 * mib},
		}}
		require.NoError(t, part.Write(d, table))
		state, err := table.Partitions[0].Open(d)
		require.NoError(t, err)
		m.hardware.Host.Disks[i].Disk, halves, states = d, append(halves, d), append(states, state)
	}
	require.NoError(t, store.CreateMirror(nodetest.Bundle(t, m.config), states[:installed]...))
	m.installed = true
	return halves
}

func (a *localAdmin) disturbDisks() {
	half := a.rand.IntN(2)
	for range steps {
		m := a.place(a.own)
		if a.rand.IntN(4) == 0 {
			m = pick(a.world, a.machines)
		}
		a.background(a.action(m))
		for time.Sleep(a.between(0, 40*time.Millisecond)); a.rand.IntN(3) > 0; time.Sleep(a.between(0, 2*time.Second)) {
			a.inject(a.diskFault(a.halves[m][half]), m, a.faultTime())
		}
		time.Sleep(a.between(0, 6*time.Second))
	}
}

// action changes the own VM, the pool's catalog or the settings.
func (a *localAdmin) action(m *machine) func() {
	a.count++
	name := fmt.Sprint("x", a.count)
	create := func(made map[*machine][]string, path string, body any) func() {
		return func() {
			if a.ask(m, http.MethodPost, path, body) == nil {
				a.mu.Lock()
				defer a.mu.Unlock()
				made[m] = append(made[m], name)
			}
		}
	}
	switch a.rand.IntN(4) {
	case 0:
		return create(a.volumes, "/v1/volumes", v1.NewVolume{Name: "main/" + name, Size: slotSize})
	case 1:
		return create(a.vms, "/v1/vms", v1.Definition{Name: name, Memory: 2 * mib, Kernel: "talk"})
	}
	return a.actOnOwn(a.place(a.own), pick(a.world, a.machines))
}

func (a *localAdmin) diskFault(d *removableDisk) fault {
	switch a.rand.IntN(6) {
	case 0:
		return func(m *machine) func() { return a.all("a disk of "+m.name+" hangs", []func(){d.hang()}) }
	case 1, 2:
		return func(m *machine) func() {
			d.out.Store(true)
			return a.all("a disk of "+m.name+" is out", []func(){func() { d.out.Store(false) }})
		}
	case 3:
		chance := pick(a.world, []float64{0.1, 1})
		return func(m *machine) func() {
			d.fail(func(r *block.Request) float64 {
				if r.Op == block.Read {
					return 0
				}
				return chance
			})
			return a.all("a disk of "+m.name+" fails writes", []func(){func() { d.fail(nil) }})
		}
	}
	return a.powerLoss
}

// heal waits until no node has a problem with its disks, and all copies are current.
func (a *localAdmin) heal() {
	a.work.Wait()
	for _, m := range a.machines {
		m.start()
		for end := time.Now().Add(repairTime); ; time.Sleep(time.Second) {
			lacks := m.lacks()
			if lacks == "" {
				break
			}
			if time.Now().After(end) {
				a.failf("%s is not whole %v after the last fault: %s", m.name, repairTime, lacks)
				return
			}
		}
	}
	a.requireAll()
}

// lacks says why a machine would not survive the loss of a disk.
func (m *machine) lacks() string {
	n := m.up.Load().node
	pools := n.Pools.Manager("main")
	if pools == nil {
		return fmt.Sprint(n.Pools.Unusable())
	}
	for _, p := range n.Problems() {
		if strings.HasPrefix(p.Object, "disk ") || p.Kind == "boot-disk" {
			return p.Text
		}
	}
	for _, v := range pools.State().VolumesOf("main") {
		if v.Unequal || v.Deleting || v.Incomplete || len(v.Legs) != v.Copies || v.Count(catalog.Current) != v.Copies {
			return fmt.Sprintf("%+v", *v)
		}
	}
	for id, l := range pools.State().LUNs {
		if !pools.Route(id).Ready {
			return l.Name + " has no route"
		}
	}
	return ""
}

// requireAll checks that nothing is lost whose creation had succeeded, and that the guest writes.
func (a *localAdmin) requireAll() {
	for _, m := range a.machines {
		n := m.up.Load().node
		for _, name := range a.volumes[m] {
			if p, _, err := n.Pools.Volume("main/" + name); err != nil || !p.Has(name) {
				a.failf("%s has lost the volume %s: %v", m.name, name, err)
			}
		}
		for _, name := range a.vms[m] {
			if _, err := n.VMs.Find(name); err != nil {
				a.failf("%s has lost the VM %s", m.name, name)
			}
		}
	}
	for end := time.Now().Add(recoveryTime); len(a.machines) > 1 && !a.settled(); time.Sleep(time.Second) {
		if time.Now().After(end) {
			a.failf("the cluster is not whole after %v", recoveryTime)
			return
		}
	}
	if a.ownHome != nil {
		_ = a.ask(a.ownHome, http.MethodPost, "/v1/vms/"+ownVM+"/start", nil) // it may run already
		a.mustWrite(lossTime, a.own)
	}
}

// loseDisks takes a disk of each machine while it runs or while it is off, and then boots all at once.
func (a *localAdmin) loseDisks() {
	pull := func() {
		for _, m := range a.machines {
			pick(a.world, a.halves[m]).out.Store(true)
		}
		a.logf("each machine has lost a disk")
	}
	running := a.rand.IntN(2) == 0
	if running {
		pull()
		a.requireAll()
	}
	for _, m := range a.machines {
		m.cutPower()
	}
	if !running {
		pull()
	}
	for _, m := range a.machines {
		m.start()
	}
	a.requireAll()
}
