package nodesim

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/internal/release"
	"ringo/node/storage/hostdisk"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/pool"
)

// The protected VMs of a world with a cluster pool: on a volume with one copy, on a mirrored one, on a
// linked clone, and one whose disk moves between a whole LUN and the pool.
const (
	plainVM    = "plain"
	mirroredVM = "mirrored"
	cloneVM    = "clone"
	movingVM   = "moving"
)

const (
	poolName = "shared"
	poolDisk = "sdd"
	// The pool's arrays are numbered after the arrays that worlds without a pool have.
	firstPoolArray = 4
)

// What the cluster pool lies on.
const (
	oneArray = 1 + iota
	twoArrays
	ownDisks
)

// layout describes a world with a cluster pool.
type layout struct {
	kind      int
	nodes     int
	witness   bool
	roundTrip time.Duration // between the sites; 0: there are none
	lunSize   int           // 0: 96 MiB
	memory    uint64        // of a node; 0: 64 MiB
	latency   time.Duration // of a read or write at an array
	nas       bool          // the first array is an NFS server
	lan       bool          // the nodes have an uplink to world.lan, and the kernel ledger
	stateless bool          // the first node has no node.state
	released  release.Level // the last node runs this release, and the cluster has its level; 0 if all are current
	level     release.Level // of a cluster whose nodes all run this version; 0 is the newest

	unlock catalog.UnlockKind // of an encrypted pool
}

// siteNames names the sites of the two arrays, and the site of the vote that decides between them.
var siteNames = []string{"east", "west", "third"}

func (w *world) randomLayout() layout {
	switch w.rand.IntN(5) {
	case 0:
		return layout{kind: oneArray, nodes: pick(w, []int{2, 3, 3, 4})}
	case 1, 2:
		nodes := pick(w, []int{2, 3, 3, 4, 5})
		return layout{kind: twoArrays, nodes: nodes, witness: nodes%2 == 0, roundTrip: pick(w, []time.Duration{5 * time.Millisecond, 150 * time.Millisecond})}
	}
	nodes := pick(w, []int{2, 3, 3, 4})
	return layout{kind: ownDisks, nodes: nodes, witness: nodes == 2}
}

// copies is how many a mirrored volume has.
func (l layout) copies() int {
	if l.kind == oneArray {
		return 1
	}
	return 2
}

// site returns the site of an array or a node. The last of an odd number stands in the third site.
func (l layout) site(i, of int) string {
	switch {
	case l.roundTrip == 0:
		return ""
	case of%2 == 1 && i == of-1:
		return siteNames[2]
	}
	return siteNames[i%2]
}

func siteKey(site string) string {
	if site == "" {
		return ""
	}
	return ", site: " + site
}

// build gives a room the machines of a layout, and makes their cluster and its pool.
func (w *world) build(l layout) {
	w.layout, w.net.far = l, l.roundTrip/2
	w.logf("%+v", l)
	size, persistent := cmp.Or(l.lunSize, 96*mib), w.rand.IntN(2) == 0
	w.addArrays(persistent)
	var sans, shares string
	var luns []string
	for i := 0; i < l.copies() && l.kind != ownDisks; i++ {
		n, likeTGT := firstPoolArray+i, w.rand.IntN(2) == 0
		w.addArray(&memtarget.Target{Unit: memtarget.NewUnit(size), WithoutAPTPL: !persistent, WithoutPreemptAbort: likeTGT, AttentionAtLogin: likeTGT, Latency: l.latency}, l.site(i, 2))
		w.targets[n].Unit.Volatile()
		luns = append(luns, siteNames[i]+"/1")
		if l.nas && i == 0 {
			shares = w.addNAS(n, l.site(i, 2), size)
			continue
		}
		sans += fmt.Sprintf("  - {name: %s, portals: [%v, %v], target: %q%s}\n", siteNames[i], portal(0, n), portal(1, n), w.targets[n].Name, siteKey(l.site(i, 2)))
	}
	for i := range l.nodes {
		site := l.site(i, l.nodes)
		m := w.newMachine(i, strings.NewReplacer("state: sdb", "state: sdb"+siteKey(site), "san:\n", shares+"san:\n"+sans).Replace(settings))
		if l.stateless && i == 0 {
			m.config = strings.Replace(m.config, ", state: sdb", "", 1)
		}
		m.level = l.level
		if l.released != 0 { // the others have been updated
			m.released, m.level = i == l.nodes-1, l.released
		}
		w.net.place(m.address, site)
		w.machines = append(w.machines, m)
		if l.kind == ownDisks {
			m.disks = append(m.disks, newDisk(size, w.rand.Uint64()))
			m.hardware.Host.Disks = append(m.hardware.Host.Disks, hostdisk.Disk{Name: poolDisk, Driver: "ram", Disk: abortableDisk{m.disks[2]}})
		}
	}
	if l.witness {
		w.witness = &witnessPC{w: w, power: make(chan struct{}, 1)}
		w.net.place(witnessAddress, l.site(2, 3))
	}
	if l.lan {
		w.addLAN()
	}
	w.makeCluster()
	time.Sleep(3 * time.Second) // until all have announced their features
	first := w.machines[0]
	require.NoError(w.t, w.createPool(l))
	for _, name := range luns {
		first.addLUN(name)
	}
	for i := 0; i < l.nodes && l.kind == ownDisks; i++ {
		time.Sleep(10 * latency) // until it knows the pool
		w.machines[i].addLUN(poolDisk)
	}
	time.Sleep(10 * latency)
}

func (m *machine) pools() *clusterpool.Manager { return m.up.Load().node.Pools.Cluster() }
func (m *machine) pool() *clusterpool.Pool     { return m.pools().Pool(poolName) }

// volume is a volume of the pool as a machine knows it; nil if there is none.
func (m *machine) volume(name string) *catalog.Volume { return m.pools().State().Find(poolName, name) }

func (m *machine) addLUN(name string) {
	lun, err := m.up.Load().member.NewLUN(name, false)
	require.NoError(m.w.t, err)
	require.NoError(m.w.t, m.pools().AddLUN(m.w.t.Context(), poolName, lun))
}

func onPool(volume string) v1.DefinedDisk { return v1.DefinedDisk{Volume: poolName + "/" + volume} }

// protect defines a protected VM, and starts it.
func (w *world) protect(d v1.Definition) {
	first := w.machines[0]
	w.must(first, http.MethodPost, "/v1/vms", d)
	w.must(first, http.MethodPost, "/v1/vms/"+d.Name+"/protect", v1.Protect{})
	w.must(first, http.MethodPost, "/v1/vms/"+d.Name+"/start", nil)
}

// poolGuest makes a guest with a volume of its name.
func (w *world) poolGuest(name string, copies int) *guest {
	require.NoError(w.t, w.machines[0].pool().CreateWith(name, slots*slotSize, copies))
	g := w.newGuest(name)
	g.disk, g.flushAfter = onPool(name), writeEvery/3
	return g
}

// cloneGuest makes a guest with a linked clone of a template that has a write in each slot.
func (w *world) cloneGuest() {
	g, p, image := w.newGuest(cloneVM), w.machines[0].pool(), make([]byte, slots*slotSize)
	for g.disk = onPool(cloneVM); g.last < slots; {
		g.last++
		copy(image[slotOffset(g.last%slots):], g.encode(g.last))
		g.content[g.last%slots] = []uint64{g.last}
	}
	require.NoError(w.t, p.Import("template", uint64(len(image)), bytes.NewReader(image)))
	require.NoError(w.t, p.Seal("template"))
	require.NoError(w.t, p.Copy("template", cloneVM, pool.CopyOptions{}))
}

// installOnPool starts the VMs of a world with a cluster pool.
func (w *world) installOnPool() {
	copies := 1
	if w.layout.kind == ownDisks && w.rand.IntN(2) == 0 { // or no rolling update would be allowed
		copies = min(w.layout.nodes, catalog.MaxCopies)
	}
	w.poolGuest(plainVM, copies)
	w.image = w.poolGuest(mirroredVM, w.layout.copies())
	w.cloneGuest()
	w.newGuest(movingVM).disk = v1.DefinedDisk{SAN: "raw/1"}
	protected := w.guests
	w.defineOwn()
	for _, g := range protected {
		w.protect(g.definition())
	}
	w.must(w.machines[len(w.machines)-1], http.MethodPost, "/v1/vms/own/start", nil)
	w.runGuests()
	time.Sleep(8 * time.Second)
}

// below reports whether the cluster's level is below the one that a feature needs.
func (l layout) below(needed release.Level) bool { return l.released != 0 && l.released < needed }
