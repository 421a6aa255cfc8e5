package store_test

import (
	"bytes"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/machine/nvram"
	"ringo/node"
	"ringo/node/health"
	"ringo/node/migration"
	"ringo/node/nodetest"
	"ringo/node/store"
	"ringo/node/vm"
	"ringo/storage/block"
	"ringo/storage/faulty"
)

const uefi = "{name: desk, memory: 8M, firmware: uefi}"

func find(t *testing.T, n *node.Node, name string) *vm.VM {
	v, err := n.VMs.Find(name)
	require.NoError(t, err)
	return v
}

// stored is what a VM would start with after a power cut of its node.
func stored(t *testing.T, n *node.Node, name string) nvram.Record {
	r, err := nvram.Decode(n.Config.Store().NVRAM(name))
	require.NoError(t, err)
	return r
}

// setVariables gives a stopped VM variables that begin with text.
func setVariables(t *testing.T, v *vm.VM, text []byte) {
	r := nvram.Record{Variables: bytes.Repeat([]byte{0xFF}, nvram.VariablesSize)}
	copy(r.Variables, text)
	content, err := r.Encode()
	require.NoError(t, err)
	require.NoError(t, v.NVRAM().Set(content))
}

func TestNVRAMOutlivesTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, n := nodetest.Load(t, 64*mib, nodetest.OneVMWithState)
		require.NoError(t, n.Editor.Define("desk", []byte(uefi), ""))
		v := find(t, n, "desk")
		uuid, free := v.Definition().UUID, n.Memory.Usage().Free
		require.Len(t, uuid, 36)
		setVariables(t, v, []byte("Boot0001"))
		require.NoError(t, v.Start())
		require.EqualValues(t, (8+6+16)*mib, free-n.Memory.Usage().Free, "RAM, ROM and framebuffer")
		time.Sleep(2 * time.Second)
		first := stored(t, n, "desk")
		require.NotZero(t, first.Generation)

		require.NoError(t, n.Editor.Define("desk", []byte("{name: desk, memory: 10M, firmware: uefi}"), store.Any))
		require.NoError(t, v.Stop())
		require.NoError(t, v.Start())
		n, err := nodetest.Restart(t, m, n, nodetest.OneVMWithState)
		require.NoError(t, err)
		v = find(t, n, "desk")
		require.NoError(t, v.Start())
		time.Sleep(2 * time.Second)
		require.Equal(t, first, stored(t, n, "desk"))
		require.Equal(t, "Boot0001", string(first.Variables[:8]))
		require.Equal(t, uuid, v.Definition().UUID, "a definition without it keeps it")

		require.NoError(t, v.Stop())
		require.NoError(t, n.Editor.Delete("desk", store.Any))
		require.NoError(t, n.Editor.Define("desk", []byte(uefi), ""))
		require.Empty(t, n.Config.Store().NVRAM("desk"))
		require.NotEqual(t, uuid, find(t, n, "desk").Definition().UUID)
	})
}

func TestNVRAMFollowsTheVM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, other := nodetest.WithPool(t, nodetest.Source, "web"), nodetest.WithPool(t, nodetest.Destination)
		require.NoError(t, n.Editor.Define("desk", []byte(uefi), ""))
		v := find(t, n, "desk")
		setVariables(t, v, []byte("old"))
		require.NoError(t, nodetest.Take(t, n, "desk", "off", true))
		require.NoError(t, v.Start())
		require.NoError(t, nodetest.Take(t, n, "desk", "on", false))
		time.Sleep(2 * time.Second)
		generations := map[[16]byte]bool{stored(t, n, "desk").Generation: true}
		newGeneration := func(name string) {
			time.Sleep(2 * time.Second)
			r := stored(t, n, name)
			require.Equal(t, "old", string(r.Variables[:3]))
			require.False(t, generations[r.Generation])
			generations[r.Generation] = true
		}
		for _, snapshot := range []string{"off", "on"} {
			require.NoError(t, v.Stop())
			setVariables(t, v, []byte("new"))
			require.NoError(t, nodetest.Revert(t, n, "desk", snapshot))
			if snapshot == "off" {
				require.NoError(t, v.Start())
			}
			newGeneration("desk")
		}

		require.NoError(t, v.Stop())
		require.NoError(t, nodetest.Clone(t, n, "desk", "copy"))
		c := find(t, n, "copy")
		require.NoError(t, c.Start())
		newGeneration("copy")
		require.Len(t, c.Definition().UUID, 36)
		require.NotEqual(t, v.Definition().UUID, c.Definition().UUID)

		before := stored(t, n, "copy")
		require.NoError(t, n.Migrations.Migrate(t.Context(), "copy", nodetest.Dialer(other, nil), migration.Options{To: "second"}))
		require.Equal(t, before, stored(t, other, "copy"), "as soon as the source has deleted its own")
		require.Empty(t, n.Config.Store().NVRAM("copy"))
		require.Equal(t, c.Definition().UUID, find(t, other, "copy").Definition().UUID)
	})
}

func TestGuestsCannotFillTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, nodetest.Destination) // half of its store's slot is 254 KiB
		noise := make([]byte, 100<<10)
		_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
		for i, size := range []int{100 << 10, 50 << 10, 50 << 10, 50 << 10, 50 << 10} {
			name := string(rune('a' + i))
			require.NoError(t, n.Editor.Define(name, []byte("{name: "+name+", memory: 8M, firmware: uefi}"), ""))
			setVariables(t, find(t, n, name), noise[:size])
		}
		require.Len(t, limitAlerts(n), 1)
		problems := n.Problems()[1:]
		require.Len(t, problems, 2)
		require.Equal(t, health.NVRAM, problems[0].Kind)
		require.Contains(t, problems[0].Text, "the VM a has UEFI variables that are not stored: they take 10")
		require.Contains(t, problems[1].Text, "may take 254 KiB of node.state")

		require.NoError(t, n.Editor.Delete("a", store.Any))
		require.NoError(t, n.Editor.Delete("b", store.Any))
		time.Sleep(20 * time.Second)
		require.NoError(t, find(t, n, "e").NVRAM().Problem())
		require.NotEmpty(t, n.Config.Store().NVRAM("e"))
	})
}

// slowDisk counts its flushes, which take a while, and fails the one with the number failAt.
type slowDisk struct {
	faulty.Injector
	flushes, failAt atomic.Int32
}

func withSlowStore(t *testing.T) (*nodetest.Machine, *node.Node, *slowDisk) {
	m := nodetest.NewMachine(t, 512*mib)
	d := &slowDisk{}
	d.Disk, d.Before = m.Host.Disks[0].Disk, func(r *block.Request) error {
		if r.Op == block.Flush {
			time.Sleep(10 * time.Millisecond)
			if d.flushes.Add(1) == d.failAt.Load() {
				return block.ErrGone
			}
		}
		return nil
	}
	m.Host.Disks[0].Disk = d
	n, err := m.NewNode(t, nodetest.OneVMWithState)
	require.NoError(t, err)
	return m, n, d
}

func TestGuestsCannotKeepTheStoreBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n, disk := withSlowStore(t)
		var all []*vm.VM
		for i := range 12 {
			name := string(rune('a' + i))
			require.NoError(t, n.Editor.Define(name, []byte("{name: "+name+", memory: 8M, kernel: talk, clock: local}"), ""))
			all = append(all, find(t, n, name))
			require.NoError(t, all[i].Start())
		}
		setClocks := func(d time.Duration) {
			for end := time.Now().Add(d); time.Now().Before(end); {
				for _, v := range all {
					_, ports, _ := v.Machine().(*hv.VM).Buses()
					ports.Write(0x70, []byte{9, 0x10 + byte(rand.N(8)<<4|rand.N(10))}) // the year
					time.Sleep(50 * time.Millisecond)
				}
			}
		}
		setClocks(30 * time.Second)
		disk.flushes.Store(0)
		setClocks(time.Minute)
		require.LessOrEqual(t, disk.flushes.Load(), int32(5*2*2), "two writes at most in 15 s, of two flushes")

		for _, wait := range []time.Duration{time.Minute, 2 * time.Second} { // after a rest it is prompt again
			setClocks(time.Millisecond)
			time.Sleep(wait)
			for _, v := range all {
				content, err := v.NVRAM().Get()
				require.NoError(t, err)
				require.Equal(t, content, n.Config.Store().NVRAM(v.Name()))
			}
		}
	})
}

func TestNVRAMAfterAFailedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, n, disk := withSlowStore(t)
		require.NoError(t, n.Editor.Define("desk", []byte(uefi), ""))
		v := find(t, n, "desk")
		setVariables(t, v, []byte("kept"))
		disk.failAt.Store(disk.flushes.Load() + 2) // the write has reached the disk all the same
		setVariables(t, v, []byte("undone"))
		require.Len(t, n.Problems(), 1)
		setVariables(t, v, []byte("kept"))
		require.Empty(t, n.Problems())
		n, err := nodetest.Restart(t, m, n, nodetest.OneVMWithState)
		require.NoError(t, err)
		require.Equal(t, "kept", string(stored(t, n, "desk").Variables[:4]))
	})
}

func TestNoTakeOverWithoutItsNVRAM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n, disk := withSlowStore(t)
		disk.failAt.Store(disk.flushes.Load() + 3) // after the definition
		require.ErrorContains(t, n.Editor.TakeOver("desk", []byte(uefi), []byte("of the cluster"), ""), "UEFI variables")
		_, err := n.VMs.Find("desk")
		require.Error(t, err)
	})
}

func TestNVRAMOfNamesThatYAMLWouldConvert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, n := nodetest.Load(t, 64*mib, nodetest.OneVMWithState)
		names := []string{"null", "1e3", "true"}
		for _, name := range names {
			require.NoError(t, n.Config.Store().SetNVRAM(name, []byte(name)))
		}
		n, err := nodetest.Restart(t, m, n, nodetest.OneVMWithState)
		require.NoError(t, err)
		for _, name := range names {
			require.Equal(t, name, string(n.Config.Store().NVRAM(name)))
		}
	})
}
