package nodetest

import (
	"bytes"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/boot/firmware/firmwaretest"
	"ringo/devices/tpm/tpmtest"
	"ringo/hv"
	"ringo/hv/hvtest"
	"ringo/memory/memorytest"
	"ringo/node"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	ramdisk "ringo/storage/ram"
	"ringo/testkit/zeroed"
)

// arenaSize is the least that a machine has for VMs, tables and vCPUs together.
const arenaSize = 256 << 20

// diskSize is the size of sda, the machine's disk.
const diskSize = 16 << 20

// Machine is a node's machine.
type Machine struct {
	Host node.Host
	// Arena is where all memory of VMs comes from.
	Arena *memorytest.Arena
	// PowerOffs counts how often the node has turned the machine off.
	PowerOffs atomic.Int32

	// Files are added to the bundles of its nodes, such as ringo.keys.
	Files []bundle.File

	plug *atomic.Bool // out: no disk does anything for the node that is on
}

// plugged is a disk that does nothing any more when the power is cut.
type plugged struct {
	block.Disk
	out *atomic.Bool
}

func (d plugged) Submit(queue int, batch []*block.Request) {
	if !d.out.Load() {
		d.Disk.Submit(queue, batch)
		return
	}
	for _, r := range batch {
		r.Finish(block.ErrGone, false)
	}
}

func (d plugged) Abort(mine func(*block.Request) bool) {
	if !d.out.Load() {
		d.Disk.Abort(mine)
	}
}

// NextData hides the holes of the RAM disk, since a real disk shows none.
func (d plugged) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }

// Close leaves the disk to the next node.
func (d plugged) Close() error { return nil }

// CutPower has the disks forget the node that is on: nothing that it does from now on is
// there for the next one.
func (m *Machine) CutPower() { m.plug.Store(true) }

// NewMachine makes a machine that has so many bytes for VMs. At the end of the
// test every byte must have come back.
func NewMachine(t testing.TB, ram uint64) *Machine {
	t.Helper()
	arena := newArena(t, ram)
	fake := hvtest.NewFake(arena)
	fake.Nested = []string{"svm", "npt", "vmcb_clean", "flushbyasid"}
	m := &Machine{Arena: arena}
	m.Host = node.Host{
		HV: hv.Host{
			Backend: fake, Frames: arena, TSCHz: hvtest.FakeTSCHz, TSC: fake.TSC, CPUID: cpuid, Firmware: firmwaretest.Open,
			NewTPM: tpmtest.NewEngine,
		},
		Memory:    ram,
		GuestCPUs: 2,
		PowerOff:  m.powerOff,
		Disks:     []hostdisk.Disk{{Name: "sda", Driver: "ram", Disk: ramdisk.NewBytes(zeroed.Bytes(t, diskSize), false)}},
	}
	return m
}

func newArena(t testing.TB, ram uint64) *memorytest.Arena {
	arena, err := memorytest.NewArena(max(arenaSize, ram))
	require.NoError(t, err)
	t.Cleanup(func() {
		require.Zero(t, arena.InUse(), "bytes of frames in use at the end")
		require.NoError(t, arena.Close())
	})
	return arena
}

// PowerOffTime is how long the machine takes before it gives up to turn off.
const PowerOffTime = time.Second

func (m *Machine) powerOff() {
	m.PowerOffs.Add(1)
	time.Sleep(PowerOffTime)
}

// NewNode makes a node on the machine that is closed at the end of the test,
// with the VMs of a ringo.yaml. Load's error is the test's to judge.
func (m *Machine) NewNode(t testing.TB, config string) (*node.Node, error) {
	t.Helper()
	n := m.NewEmptyNode(t)
	return n, n.Load(Bundle(t, config, m.Files...))
}

// NewEmptyNode is NewNode without Load.
func (m *Machine) NewEmptyNode(t testing.TB) *node.Node {
	t.Helper()
	h := m.Host
	m.plug = new(atomic.Bool)
	h.Disks = slices.Clone(h.Disks)
	for i := range h.Disks {
		d := plugged{h.Disks[i].Disk, m.plug}
		h.Disks[i].Disk = d
		if _, worn := d.Disk.(WornDisk); worn {
			h.Disks[i].Disk = WornDisk{d}
		}
	}
	if h.Live != nil && h.Live.HandedOver().Records != 0 {
		disks := h.Disks
		h.Disks, h.LateDisks = nil, func() []hostdisk.Disk { return disks }
	}
	n, err := node.New(h)
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, n.Close())
		for _, e := range n.Log.Since(0) { // a recovered panic would else go unnoticed
			require.NotRegexp(t, `(?s)failed inside Ringo: runtime error`, e.Text)
		}
	})
	return n
}

// Kernel is the file of one of Kernels.
func Kernel(t testing.TB, name string) []byte {
	t.Helper()
	data, err := assemble(kernels[name])
	require.NoError(t, err)
	return data
}

// Bundle makes a bundle of a ringo.yaml. The files that it may name are the
// kernels of Kernels.
func Bundle(t testing.TB, config string, more ...bundle.File) *bundle.Bundle {
	t.Helper()
	var add []func(*bundle.Bundle) (bundle.File, error)
	for _, f := range more {
		add = append(add, func(*bundle.Bundle) (bundle.File, error) { return f, nil })
	}
	var archive bytes.Buffer
	err := bundle.Make(&archive, []byte(config), func(name string) ([]byte, error) {
		code, ok := kernels[name]
		if !ok {
			return nil, fmt.Errorf("there is no kernel %q", name)
		}
		return assemble(code)
	}, add...)
	require.NoError(t, err)
	b, err := bundle.Parse(archive.Bytes())
	require.NoError(t, err)
	return b
}

// cpuid is a small AMD processor: leaves 0 and 1, and the extended leaves that
// long mode and the address size need.
func cpuid(leaf, _ uint32) (a, b, c, d uint32) {
	const authentic, enti, cAMD = 0x68747541, 0x69746E65, 0x444D4163
	switch leaf {
	case 0:
		return 1, authentic, cAMD, enti
	case 1:
		return 0x800F12, 0x800, 1, 0x0783FBFF
	case 0x8000_0000:
		return 0x8000_0008, authentic, cAMD, enti
	case 0x8000_0001:
		return 0x800F12, 0, 0, 0x2D93FBFF
	case 0x8000_0008:
		return 0x3028, 0, 0, 0
	}
	return 0, 0, 0, 0
}

// Write puts data on sda.
func (m *Machine) Write(t testing.TB, data []byte, at uint64) {
	t.Helper()
	whole := make([]byte, (len(data)+511)/512*512)
	copy(whole, data)
	require.NoError(t, block.WriteAt(m.Host.Disks[0].Disk, whole, at))
}

// AddDisk gives the machine sdb, sdc and so on.
func (m *Machine) AddDisk(size uint64) {
	name := "sd" + string(rune('a'+len(m.Host.Disks)))
	m.Host.Disks = append(m.Host.Disks, hostdisk.Disk{Name: name, Driver: "ram", Disk: ramdisk.NewBytes(make([]byte, size), false)})
}
