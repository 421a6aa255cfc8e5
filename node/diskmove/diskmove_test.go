package diskmove_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/node"
	"ringo/node/diskmove"
	"ringo/node/errdefs"
	"ringo/node/nodetest"
	"ringo/node/snapshot"
	"ringo/node/storage/hostdisk"
	"ringo/node/store"
	"ringo/node/vm"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/pool"
)

const mib = 1 << 20

const movable = `
node: {state: sdb}
pools: [{name: main, device: sda}]
vms:
  - {name: web, memory: 8M, kernel: talk, disks: [{volume: main/web, iops: 100000}, {ram: 64K}, {ram: 64K}]}
  - {name: other, memory: 8M, kernel: talk, disks: [{device: sdd}, {volume: main/planned}]}
`

const movedSize = 256 << 10

// moving makes a node whose VM web is off. before gets the name of a disk that is about to change.
func moving(t *testing.T, before func(disk string) error) (*nodetest.Machine, *node.Node, *vm.VM) {
	m := nodetest.NewMachine(t, 64*mib)
	for _, size := range []uint64{mib, 512 << 10, mib, 4096} {
		m.AddDisk(size)
	}
	for i, d := range m.Host.Disks {
		if before != nil {
			m.Host.Disks[i].Disk = &faulty.Injector{Disk: d.Disk, Before: func(r *block.Request) error {
				if r.Op == block.Read {
					return nil
				}
				return before(d.Name)
			}}
		}
	}
	n, _ := m.NewNode(t, movable) // the pool is not made yet
	p, err := n.Pools.Find("main")
	require.NoError(t, err)
	require.NoError(t, p.Create(false))
	open, err := p.Use()
	require.NoError(t, err)
	require.NoError(t, open.Create("web", movedSize))
	v, err := n.VMs.Find("web")
	require.NoError(t, err)
	return m, n, v
}

func moveDisk(ctx context.Context, n *node.Node, disk int, o diskmove.Options) error {
	m, err := n.DiskMoves.Plan("web", disk, o)
	if err != nil {
		return err
	}
	return m.Run(ctx, func(_, _ uint64) {})
}

func mainVolumes(t *testing.T, n *node.Node) (names []string) {
	p, _, err := n.Pools.Volume("main/")
	require.NoError(t, err)
	for _, v := range p.Volumes() {
		names = append(names, v.Name)
	}
	return names
}

// stamps writes rising numbers all over a disk as a guest would, and remembers the flushed ones.
type stamps struct {
	last    uint64
	flushed [movedSize / 4096]uint64
}

func (s *stamps) write(d block.Disk) error {
	s.last++
	n := s.last * 37 % uint64(len(s.flushed))
	if err := block.WriteAt(d, binary.LittleEndian.AppendUint64(make([]byte, 504), s.last), n*4096); err != nil {
		return err
	}
	err := block.Sync(d)
	if err == nil {
		s.flushed[n] = s.last
	}
	return err
}

func (s *stamps) check(t *testing.T, d block.Disk) {
	t.Helper()
	data := make([]byte, movedSize)
	require.NoError(t, block.ReadAt(d, data, 0))
	for n, want := range s.flushed {
		if got := binary.LittleEndian.Uint64(data[n*4096+504:]); got != s.last {
			require.Equal(t, want, got, "block %d", n)
		}
	}
}

func TestMoveDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n, v := moving(t, nil)
		require.NoError(t, v.Start())
		synctest.Wait()
		var s stamps
		for range 50 {
			require.NoError(t, s.write(v.Backends().Disk(0)))
		}
		data := bytes.Repeat([]byte{7}, 512)
		for _, disk := range []int{1, 2} {
			require.NoError(t, block.WriteAt(v.Backends().Disk(disk), data, 0))
		}
		check := func() {
			t.Helper()
			require.Nil(t, v.Next())
			require.Equal(t, hv.StateRunning, v.Status().State)
			s.check(t, v.Backends().Disk(0))
			require.NoError(t, s.write(v.Backends().Disk(0)))
			for _, disk := range []int{1, 2} {
				got := make([]byte, 512)
				require.NoError(t, block.ReadAt(v.Backends().Disk(disk), got, 0))
				require.Equal(t, data, got)
			}
		}
		require.NoError(t, moveDisk(t.Context(), n, 0, diskmove.Options{Device: "sdc", DeleteSource: true}))
		require.NoError(t, moveDisk(t.Context(), n, 1, diskmove.Options{Volume: "main/scratch"}))
		check()
		require.Equal(t, []string{"scratch"}, mainVolumes(t, n))
		d := v.Definition().Disks[0]
		require.Equal(t, []any{"sdc", "", "web", 100000}, []any{d.Device, d.Volume, d.Serial, d.IOPS})
		require.EqualValues(t, 512<<10, v.Backends().DiskSize(0))

		require.NoError(t, v.Stop())
		require.NoError(t, v.Start())
		synctest.Wait()
		check()
		require.NoError(t, v.Stop())
		require.NoError(t, moveDisk(t.Context(), n, 0, diskmove.Options{Volume: "main/back"}))
		require.NoError(t, v.Start())
		synctest.Wait()
		check()

		require.NoError(t, moveDisk(t.Context(), n, 2, diskmove.Options{Volume: "main/last"}))
		require.NoError(t, n.Snapshots.Take(t.Context(), "web", "one", snapshot.Options{Progress: func(uint64) {}}))
		require.NoError(t, n.Snapshots.Revert(t.Context(), "web", "one", func(uint64) {}))
		synctest.Wait()
		check()
	})
}

func TestMoveDiskErasesTheEndOfALargerDevice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, n, _ := moving(t, nil)
		device, end := m.Host.Disks[2].Disk, bytes.Repeat([]byte{1}, 512)
		at := device.Info().Size - 512
		require.NoError(t, block.WriteAt(device, end, at))
		require.NoError(t, moveDisk(t.Context(), n, 0, diskmove.Options{Device: "sdc", Erase: true}))
		require.NoError(t, block.ReadAt(device, end, at))
		require.Equal(t, make([]byte, 512), end)
	})
}

func TestMoveDiskRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, n, v := moving(t, nil)
		require.NoError(t, block.WriteAt(m.Host.Disks[2].Disk, bytes.Repeat([]byte{1}, 512), 0))
		require.NoError(t, v.Start())
		synctest.Wait()
		for o, want := range map[diskmove.Options]error{
			{Volume: "main/web"}: pool.ErrExists, {Volume: "main/planned"}: errdefs.ErrInUse, {Device: "sdc"}: hostdisk.ErrNotEmpty,
			{Device: "sda", Erase: true}: errdefs.ErrInUse, {Device: "sdb", Erase: true}: errdefs.ErrInUse, {Device: "sdd", Erase: true}: errdefs.ErrInUse,
			{Device: "sde"}: block.ErrRange,
		} {
			require.ErrorIs(t, moveDisk(t.Context(), n, 0, o), want, o)
		}
		to := diskmove.Options{Volume: "main/new"}
		require.ErrorIs(t, moveDisk(t.Context(), n, 3, to), vm.ErrNoDisk)

		move, err := n.DiskMoves.Plan("web", 0, to)
		require.NoError(t, err)
		require.ErrorIs(t, moveDisk(t.Context(), n, 1, diskmove.Options{Volume: "main/second"}), vm.ErrMovingDisk)
		require.ErrorIs(t, n.Snapshots.Take(t.Context(), "web", "one", snapshot.Options{Progress: func(uint64) {}}), vm.ErrMovingDisk)
		ctx, cancel := context.WithCancel(t.Context())
		require.NoError(t, block.WriteAt(v.Backends().Disk(0), bytes.Repeat([]byte{1}, 512), 0))
		require.ErrorIs(t, move.Run(ctx, func(_, _ uint64) { cancel() }), context.Canceled)

		move, err = n.DiskMoves.Plan("web", 0, to)
		require.NoError(t, err)
		require.ErrorContains(t, move.Run(t.Context(), func(_, _ uint64) {
			go v.Stop()
			synctest.Wait()
		}), "turned off")
		synctest.Wait()
		require.Equal(t, []string{"web"}, mainVolumes(t, n))
		require.Equal(t, "main/web", v.Latest().Disks[0].Volume)

		require.NoError(t, n.Snapshots.Take(t.Context(), "web", "one", snapshot.Options{Progress: func(uint64) {}}))
		require.ErrorContains(t, moveDisk(t.Context(), n, 0, diskmove.Options{Device: "sdc", Erase: true}), "it has snapshots")
	})
}

// TestMoveDiskPowerCut cuts at each write, while a guest writes all the time.
func TestMoveDiskPowerCut(t *testing.T) {
	found := map[string]int{}
	for cut, moved := int64(1), false; !moved; cut++ {
		synctest.Test(t, func(t *testing.T) {
			var left atomic.Int64
			var m *nodetest.Machine
			var off atomic.Bool
			m, n, v := moving(t, func(string) error {
				if left.Load() > 0 && left.Add(-1) == 0 {
					m.CutPower()
					off.Store(true)
				}
				return nil
			})
			require.NoError(t, v.Start())
			synctest.Wait()
			var s stamps
			d := v.Backends().Disk(0)
			for range 20 {
				require.NoError(t, s.write(d))
			}
			left.Store(cut)
			move, err := n.DiskMoves.Plan("web", 0, diskmove.Options{Volume: "main/new", DeleteSource: true})
			require.NoError(t, err)
			done, guest := make(chan error, 1), make(chan struct{})
			go func() {
				done <- move.Run(t.Context(), func(_, _ uint64) {
					select {
					case <-guest:
					default:
						close(guest) // not before, since the VM's pause does not stop this guest
					}
				})
			}()
			select {
			case <-guest:
			case err := <-done:
				done <- err
			}
			for i := 0; i < 12 && s.write(d) == nil; i++ {
				time.Sleep(time.Duration(i/8) * time.Millisecond)
			}
			moved = !off.Load()
			left.Store(0)
			m.CutPower()
			_ = v.Stop() // its disks are gone
			n, err = m.NewNode(t, movable)
			require.NoError(t, err)
			v, _ = n.VMs.Find("web")
			require.NoError(t, v.Start())
			synctest.Wait()
			s.check(t, v.Backends().Disk(0))
			found[v.Definition().Disks[0].Volume]++
		})
	}
	require.Len(t, found, 2)
}

// TestMoveDiskInDoubt: while the settings cannot be stored, both disks get all writes.
func TestMoveDiskInDoubt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var broken atomic.Bool
		m, n, v := moving(t, func(disk string) error {
			if disk == "sdb" && broken.Load() {
				return block.ErrMedium
			}
			return nil
		})
		require.NoError(t, v.Start())
		synctest.Wait()
		var s stamps
		require.NoError(t, s.write(v.Backends().Disk(0)))
		ctx, cancel := context.WithCancel(t.Context())
		move, err := n.DiskMoves.Plan("web", 0, diskmove.Options{Device: "sdc"})
		require.NoError(t, err)
		done := make(chan error, 1)
		go func() { done <- move.Run(ctx, func(_, _ uint64) { broken.Store(true) }) }()
		time.Sleep(5 * time.Second)
		cancel()
		for range 10 {
			require.NoError(t, s.write(v.Backends().Disk(0)))
		}
		require.Empty(t, done)
		s.check(t, m.Host.Disks[2].Disk)
		s.check(t, v.Backends().Disk(0))
		broken.Store(false)
		require.NoError(t, <-done)
		require.Equal(t, "sdc", v.Definition().Disks[0].Device)
	})
}

func TestMoveReadOnlyDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n, v := moving(t, nil)
		nodetest.Mark(t, n, "main/web", 5)
		require.NoError(t, n.Editor.Define("web", []byte("{name: web, memory: 8M, kernel: talk, disks: [{volume: main/web, read-only: true}]}"), store.Any))
		require.NoError(t, v.Start())
		synctest.Wait()
		require.NoError(t, moveDisk(t.Context(), n, 0, diskmove.Options{Volume: "main/new"}))
		require.Nil(t, v.Next())
		require.ErrorIs(t, block.WriteAt(v.Backends().Disk(0), make([]byte, 512), 0), block.ErrReadOnly)
		require.NoError(t, v.Stop())
		require.EqualValues(t, 5, nodetest.Mark(t, n, "main/new", 0))
	})
}
