package hv

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/boot/layout"
	"ringo/machine"
	"ringo/network/ether"
	vswitch "ringo/network/switch"
	"ringo/storage/block"
	"ringo/storage/ram"
	"ringo/x86/asm"
)

// withDiskAndNIC is a machine with a disk and a NIC.
func withDiskAndNIC(t *testing.T) func(*Config) {
	w, err := vswitch.New(vswitch.Config{})
	require.NoError(t, err)
	return func(c *Config) {
		c.Machine = MachineRingo2
		c.Backends = func() (*machine.Backends, error) {
			p, err := w.Add(vswitch.PortConfig{})
			return &machine.Backends{
				Disks: []machine.Disk{{Disk: block.NewHandle(ram.NewBytes(make([]byte, 1<<20), false), false, nil)}},
				NICs:  []machine.NIC{{Link: p, MAC: ether.MAC{2, 1}}},
			}, err
		}
	}
}

// configRead has the guest read the first register of a slot into EAX.
func configRead(a *asm.Asm, slot int64) {
	a.Mov(asm.DX, asm.Imm(layout.PCIPort))
	a.Mov(asm.EAX, asm.Imm(1<<31|slot<<11))
	a.Out(asm.DX, asm.EAX)
	a.Mov(asm.DX, asm.Imm(layout.PCIPort+4))
	a.In(asm.EAX, asm.DX)
}

// TestDevicesOnThePCIBus: the guest finds its devices by ports and in memory, and the
// reset register in between works.
func TestDevicesOnThePCIBus(t *testing.T) {
	const virtioBlock, virtioNet = 0x10421AF4, 0x10411AF4
	v := newTestVM(t, withDiskAndNIC(t), func(a *asm.Asm) {
		for i, c := range []struct{ slot, id int64 }{{1, virtioBlock}, {17, virtioNet}, {2, -1}} {
			bad := string(rune('a' + i))
			configRead(a, c.slot)
			a.Cmp(asm.EAX, asm.Imm(c.id))
			a.Jcc(asm.E, bad)
			exit(a, uint8(10+i))
			a.Label(bad)
		}
		a.Mov(asm.EAX, asm.Abs(int64(layout.PCIConfigBase)+1<<15))
		a.Cmp(asm.EAX, asm.Imm(virtioBlock))
		a.Jcc(asm.E, "memory")
		exit(a, 20)
		a.Label("memory")
		// After the first reset this word is still there.
		a.Cmp(asm.Abs(0x20_0000).Dword(), asm.Imm(7))
		a.Jcc(asm.E, "again")
		a.Mov(asm.Abs(0x20_0000).Dword(), asm.Imm(7))
		a.Mov(asm.DX, asm.Imm(layout.ResetPort))
		a.Mov(asm.AL, asm.Imm(layout.ResetValue))
		a.Out(asm.DX, asm.AL)
		a.Label("again")
		exit(a, 1)
	})
	require.NoError(t, v.Start())
	require.Equal(t, Reason{Cause: CauseDebugExit, Code: 1}, <-v.stopped)
	v.close(t)
}

// TestSnapshotWithDiskAndNIC: a VM with devices is saved whole, and goes on.
func TestSnapshotWithDiskAndNIC(t *testing.T) {
	v := newTestVM(t, withDiskAndNIC(t), counter)
	p := saved(t, v, SaveOptions{Memory: true})
	w := newTestVM(t, withDiskAndNIC(t), counter)
	require.NoError(t, w.Restore(bytes.NewReader(p)))
	names, _ := sections(t, p)
	require.Subset(t, names, []string{"ringo-2", "pci", "disk0", "nic0"})
	require.NoError(t, w.Resume())
	require.Eventually(t, func() bool { return len(w.printed()) > 20 }, time.Minute, time.Millisecond)
	v.close(t)
	w.close(t)

	bare := newTestVM(t, func(c *Config) { c.Machine = MachineRingo2 }, counter)
	require.ErrorContains(t, bare.Restore(bytes.NewReader(p)), "must have the disks and NICs")
	bare.close(t)
}
