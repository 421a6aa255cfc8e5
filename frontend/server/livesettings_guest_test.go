package server_test

import (
	"encoding/binary"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/boot/layout"
	"ringo/devices/diskio/diskiotest"
	"ringo/devices/nvme/nvmetest"
	"ringo/frontend/server/servertest"
	"ringo/hv"
	"ringo/hv/hvtest"
	"ringo/memory"
	"ringo/node"
	"ringo/node/snapshot"
	"ringo/node/store"
	"ringo/node/vm"
	"ringo/testkit/memnet"
)

// tunedVM is the VM "hot" of liveSettings, alone on its node, with the test as its guest.
type tunedVM struct {
	pluggedVM
	backend *hvtest.Fake
}

func newTunedVM(t *testing.T, i *servertest.Installation) *tunedVM {
	p, customize := &tunedVM{}, i.WithBonds().Customize // for another network
	i.More += "firewall-groups: [{name: closed, tags: [closed], out: [{deny: any}]}]\n"
	i.Settings = "memory-unbacked: 1G, pci: [{name: card, address: '01:00.0'}]"
	i.Customize = func(h *node.Host) {
		h.DialSAN = new(memnet.Network).Dial
		if customize != nil {
			customize(h)
		}
		h.USB = threeUSBDevices()
		h.Memory, h.HV.TimerCost, p.backend = 200<<20, time.Millisecond, h.HV.Backend.(*hvtest.Fake)
	}
	p.pluggedVM = pluggedVM{i.Add("a"), t}
	p.AddISO("one", "one")
	p.AddISO("two", "two")
	for _, v := range p.Node.VMs.List() {
		_ = v.Stop() // not all of them run
	}
	return p
}

// definitionWith has lines of keys on top of the usual ones. A key without a value is left out.
func definitionWith(keys string) []byte {
	lines := map[string]string{}
	for line := range strings.Lines(hotHead + "memory: 8M\n" + keys) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		lines[key] = key + ":" + value
		if value == "" {
			delete(lines, key)
		}
	}
	return []byte(strings.Join(slices.Sorted(maps.Values(lines)), "\n"))
}

func (p *tunedVM) parse(keys string) *bundle.VM {
	d, err := p.Node.VMs.Validate("hot", definitionWith(keys))
	require.NoError(p.t, err, keys)
	return d
}

func (p *tunedVM) vm() *vm.VM { return p.FindVM("hot") }

func (p *tunedVM) machine() *hv.VM { return machineOf(p.t, p.Site, "hot") }

func (p *tunedVM) set(keys string) {
	require.NoError(p.t, p.Node.Editor.Define("hot", definitionWith(keys), store.Any), keys)
	time.Sleep(time.Second)
}

func (p *tunedVM) start(keys string) {
	if _, err := p.Node.VMs.Find("hot"); err != nil {
		require.NoError(p.t, p.Node.Editor.Define("hot", definitionWith(keys), ""))
	}
	p.set(keys)
	require.NoError(p.t, p.vm().Start())
	time.Sleep(time.Second)
}

func (p *tunedVM) stop() {
	require.NoError(p.t, p.vm().Stop())
	time.Sleep(time.Second)
}

// change expects that the running VM gets the keys without a restart.
func (p *tunedVM) change(keys string) {
	m := p.machine()
	p.set(keys)
	p.consent()
	require.Nil(p.t, p.vm().Next(), "%q is pending", keys)
	require.Same(p.t, m, p.machine())
}

// accounts returns the memory accounts of the running VM and the node, after borrowed heap has been given back.
func (p *tunedVM) accounts() any {
	time.Sleep(3 * time.Second)
	b := p.machine().Config().Budget
	return []any{b.Limit(), b.Used(), p.vm().HostMemory().Used(), p.nodeAccounts()}
}

func (p *tunedVM) nodeAccounts() any {
	u := p.Node.Memory.Usage()
	return []uint64{u.Free + u.Heap.Borrowed, u.Held}
}

// cpuShare is what the scheduler was told, and what part of a CPU a timer of 1 kHz gets under a cap.
func (p *tunedVM) cpuShare() any {
	const config, timer, comparator, periodic = 0x10, 0x100, 0x108, 1<<2 | 1<<3 | 1<<6 | layout.HPETGSI<<9
	_, _, mmio := p.machine().Buses()
	for _, w := range [][2]uint64{{config, 0}, {0xF0, 0}, {timer, periodic}, {comparator, 100_000}, {comparator, 100_000}, {config, 1}} {
		mmio.Write(uint64(layout.HPETBase)+w[0], binary.LittleEndian.AppendUint64(nil, w[1]))
	}
	f := p.backend
	time.Sleep(200 * time.Millisecond)
	before := f.Charged.Load()
	time.Sleep(2 * time.Second)
	percent := math.Round(float64(f.Charged.Load()-before) / 2e7 / 0.8)
	require.EqualValues(p.t, f.Cap.Load(), percent, "the devices have 80 % of the cap")
	mmio.Write(uint64(layout.HPETBase)+config, make([]byte, 8))
	return []any{f.Weight.Load(), f.Cap.Load(), f.CapParts.Load(), p.port(layout.CPUCountPort), len(p.machine().CPUStats())}
}

// cpuClaim returns what the scheduler was told, and what the node has admitted.
func (p *tunedVM) cpuClaim() any {
	time.Sleep(time.Second)
	return []any{p.backend.Reserve.Load(), p.backend.Pins[0].Load(), p.Node.VMs.ClaimedCPUs()}
}

func (p *tunedVM) memoryShare() any {
	p.vm().Terminal().Type([]byte("W"))
	time.Sleep(time.Second)
	s, dynamic := p.vm().Memory().Dynamic()
	require.True(p.t, dynamic)
	return []uint64{s.Size, s.Reserved, s.Swap, s.Unbacked, s.Buffer, s.Weight}
}

// readTime is how long 32 reads of 8 KiB take from the idle NVMe disk in slot 1.
func (p *tunedVM) readTime() any {
	space, _, mmio := p.machine().Buses()
	f := diskiotest.Function{Memory: space, MMIO: mmio, Config: uint64(layout.Q35ECAMBase) + 1<<15}
	if f.BAR(0) == 0 { // it was hot-plugged
		f.Store(f.Config+0x10, 4, 0xD000_0000)
	}
	f.SetMaster(true)
	q := nvmetest.Queue{Function: f, Base: 6 << 20, ID: 1, Size: 64}
	q.Enable()
	require.True(p.t, q.Create())
	begin := time.Now()
	for id := range uint16(32) {
		q.Submit(nvmetest.IO(nvmetest.Read, id, 0, 16, [2]memory.GPA{5 << 20, 5<<20 + 0x3000}))
	}
	time.Sleep(time.Millisecond) // so that no look coincides with a completion
	for done := len(q.Reap()); done < 32; done += len(q.Reap()) {
		require.Less(p.t, time.Since(begin), time.Minute)
		time.Sleep(50 * time.Millisecond)
	}
	return time.Since(begin)
}

// cards are the PCI IDs that the guest finds. It uses the disk in slot 1.
func (p *tunedVM) cards() any {
	_, _, mmio := p.machine().Buses()
	ids := map[int][4]byte{}
	for _, slot := range p.slots() {
		var id [4]byte
		mmio.Read(uint64(layout.Q35ECAMBase)+uint64(slot)<<15, id[:])
		ids[slot] = id
		if slot == 1 {
			p.readTime()
		}
	}
	return ids
}

// stateAfter types a key that ends the guest, and starts the VM again if the node does not.
func (p *tunedVM) stateAfter(key byte) any {
	p.vm().Terminal().Type([]byte{key})
	time.Sleep(2 * time.Minute)
	state := p.machine().State()
	if state != hv.StateRunning {
		require.NoError(p.t, p.vm().Start())
	}
	return state
}

// scheduledSnapshots counts those that are there after three periods, and deletes them.
func (p *tunedVM) scheduledSnapshots() any {
	time.Sleep(15 * time.Minute)
	all, err := p.As("ann").Snapshots().List(p.t.Context(), "hot")
	require.NoError(p.t, err)
	for _, s := range all {
		require.NoError(p.t, p.As("ann").Snapshots().Delete(p.t.Context(), "hot", s.Name))
	}
	return len(all)
}

func (p *tunedVM) snapshottedDisks() any {
	snapshots := p.Node.Snapshots
	require.NoError(p.t, snapshots.Take(p.t.Context(), "hot", "s", snapshot.Options{DisksOnly: true}))
	all, err := snapshots.List("hot")
	require.NoError(p.t, err)
	require.NoError(p.t, snapshots.Delete("hot", "s"))
	return len(all[0].LeftOut)
}

func (p *tunedVM) nodeKeys() any {
	d := p.vm().Definition()
	return []any{d.Tags, d.Notes, d.Autostart, d.StartOrder, d.StartDelay, d.ShutdownTimeout, d.DeleteProtection, d.Keyboard}
}
