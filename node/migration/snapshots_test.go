package migration_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/machine/nvram"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/migration"
	"ringo/node/nodetest"
	"ringo/node/snapshot"
	"ringo/node/store"
	"ringo/node/vm"
	"ringo/storage/block"
)

const (
	withSnapshots = `
node: {name: first, state: sdb}
pools: [{name: main, device: sda}]
networks: [{name: lan}]
vms:
  - {name: web, memory: 8M, kernel: talk, disks: [{volume: main/web}, {ram: 64K}], nics: [{network: lan}]}
`
	withOtherNames = `
node: {name: second, state: sdb}
pools: [{name: fast, device: sda}]
networks: [{name: dmz}]
vms: [{name: own, memory: 8M, kernel: talk}]
`
)

var otherNames = migration.Options{To: "second", Pools: migration.Mapping{"": "fast"}, Networks: migration.Mapping{"lan": "dmz"}}

// withLargePool is nodetest.WithPool for a pool of any name that has room for snapshots with memory.
func withLargePool(t *testing.T, config string) *node.Node {
	m := nodetest.NewMachine(t, 64*mib)
	m.Host.Disks = nil
	m.AddDisk(32 * mib)
	m.AddDisk(1 * mib)
	n, _ := m.NewNode(t, config)
	require.NoError(t, n.Pools.List()[0].Create(false))
	return n
}

func useVolume(t *testing.T, n *node.Node, full string, f func(block.Disk) error) {
	p, name, err := n.Pools.Volume(full)
	require.NoError(t, err)
	d, err := p.Volume(name)
	require.NoError(t, err)
	require.NoError(t, f(d))
	require.NoError(t, d.Close())
}

func contentOf(t *testing.T, n *node.Node, full string) (content []byte) {
	useVolume(t, n, full, func(d block.Disk) error {
		content = make([]byte, d.Info().Size)
		return block.ReadAt(d, content, 0)
	})
	return content
}

func scribble(t *testing.T, n *node.Node, full string, at, length uint64) {
	p := make([]byte, length)
	_, _ = rand.NewChaCha8([32]byte{byte(at >> 20), byte(length >> 12)}).Read(p)
	useVolume(t, n, full, func(d block.Disk) error { return block.WriteAt(d, p, at) })
}

func findVM(t *testing.T, n *node.Node) *vm.VM {
	v, err := n.VMs.Find("web")
	require.NoError(t, err)
	return v
}

func takeSnapshot(t *testing.T, n *node.Node, name string) {
	require.NoError(t, n.Snapshots.Take(t.Context(), "web", name, snapshot.Options{Progress: func(uint64) {}}))
	time.Sleep(time.Second) // snapshots are ordered by their time
}

func usedSpace(n *node.Node) uint64 {
	all, free := n.Pools.Stores()[0].Space()
	return all - free
}

// TestSnapshotsMigrate to other pools and networks: they take no more space, and each gives its content back.
func TestSnapshotsMigrate(t *testing.T) {
	for _, running := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			first, second := withLargePool(t, withSnapshots), withLargePool(t, withOtherNames)
			main := first.Pools.Stores()[0]
			require.NoError(t, main.Create("web", 12*mib))
			want := map[string][]byte{}
			take := func(name string) {
				want[name] = contentOf(t, first, "main/web")
				takeSnapshot(t, first, name)
			}
			scribble(t, first, "main/web", 0, 10*mib)
			take("z")
			scribble(t, first, "main/web", 1*mib, 64<<10)
			useVolume(t, first, "main/web", func(d block.Disk) error {
				return block.Do(d, &block.Request{Op: block.WriteZeroes, Offset: 4 * mib, Length: 2 * mib, Unmap: true})
			})
			take("trimmed")
			require.NoError(t, main.ResizeKeeping("web", 16*mib))
			scribble(t, first, "main/web", 15*mib, 4096)
			take("grown")
			require.NoError(t, first.Snapshots.Revert(t.Context(), "web", "z", nil))
			want["memory"] = contentOf(t, first, "main/web")
			v := findVM(t, first)
			require.NoError(t, v.Start())
			synctest.Wait()
			takeSnapshot(t, first, "memory")
			require.NoError(t, v.Stop())
			scribble(t, first, "main/web", 8*mib, 4096)
			now := contentOf(t, first, "main/web")
			if running {
				require.NoError(t, v.Start())
			}
			used := usedSpace(first)

			err := first.Migrations.Migrate(t.Context(), "web", nodetest.Dialer(second, nil), migration.Options{Pools: migration.Mapping{"slow": "fast"}})
			require.EqualError(t, err, "it has no volume on a local pool named slow")
			require.NoError(t, first.Migrations.Migrate(t.Context(), "web", nodetest.Dialer(second, nil), otherNames))
			synctest.Wait()
			require.Empty(t, main.Volumes())
			require.LessOrEqual(t, usedSpace(second), used+mib/2)
			w := findVM(t, second)
			require.Equal(t, running, vm.IsOn(w.Status().State))
			if running {
				require.NoError(t, w.Stop())
			}
			require.True(t, bytes.Equal(now, contentOf(t, second, "fast/web")))
			for name, content := range want {
				require.NoError(t, second.Snapshots.Revert(t.Context(), "web", name, func(uint64) {}))
				require.Equal(t, "dmz", w.Definition().NICs[0].Network)
				if name == "memory" {
					w.Terminal().Type([]byte("x"))
					synctest.Wait()
					require.Equal(t, "x", nodetest.Output(w), "it goes on, and does not start anew")
					require.NoError(t, w.Stop())
				}
				require.True(t, bytes.Equal(content, contentOf(t, second, "fast/web")), name)
			}
		})
	}
}

// TestStoppedVMKeepsItsState: its NVRAM and its RAM disk come along, and it cannot start meanwhile.
func TestStoppedVMKeepsItsState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := nodetest.WithPool(t, nodetest.Source, "web"), nodetest.WithPool(t, nodetest.Destination)
		v, content := findVM(t, first), bytes.Repeat([]byte("RAM."), 1024)
		require.NoError(t, v.Start())
		require.NoError(t, block.WriteAt(v.Backends().Disk(1), content, 8192))
		require.NoError(t, v.Stop())
		variables, err := (&nvram.Record{Generation: [16]byte{1}}).Encode()
		require.NoError(t, err)
		require.NotEmpty(t, variables)
		require.NoError(t, v.NVRAM().Set(variables))
		var started error
		require.NoError(t, first.Migrations.Migrate(t.Context(), "web", func(ctx context.Context) (io.ReadWriteCloser, error) {
			conn, err := nodetest.Dialer(second, nil)(ctx)
			return &seenLine{conn.(net.Conn), func(p []byte) {
				if p[0] == 'g' {
					started = v.Start()
				}
			}}, err
		}, migration.Options{}))
		synctest.Wait()
		require.ErrorIs(t, started, hv.ErrMoving)
		require.ErrorIs(t, v.Start(), errdefs.ErrNoVM)
		require.Equal(t, variables, second.Config.Store().NVRAM("web"))
		w, got := findVM(t, second), make([]byte, len(content))
		require.NoError(t, w.Start())
		require.NoError(t, block.ReadAt(w.Backends().Disk(1), got, 8192))
		require.Equal(t, content, got)
	})
}

// TestHibernatedVMMigrates, and resumes on the destination.
func TestHibernatedVMMigrates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := withLargePool(t, withSnapshots), withLargePool(t, withOtherNames)
		require.NoError(t, first.Pools.Stores()[0].Create("web", 4*mib))
		scribble(t, first, "main/web", mib, 4096)
		v := findVM(t, first)
		require.NoError(t, v.Start())
		synctest.Wait()
		require.NoError(t, first.Hibernation.Hibernate(t.Context(), v, snapshot.Options{Progress: func(uint64) {}}))
		require.NoError(t, first.Migrations.Migrate(t.Context(), "web", nodetest.Dialer(second, nil), otherNames))
		w := findVM(t, second)
		require.NoError(t, w.Start())
		w.Terminal().Type([]byte("x"))
		synctest.Wait()
		require.Equal(t, "x", nodetest.Output(w))
	})
}

// TestPendingChangesMigrate, with a volume that only they name. A read-only volume comes too.
func TestPendingChangesMigrate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := withLargePool(t, strings.Replace(withSnapshots, "{ram: 64K}", "{volume: main/tools, read-only: true}", 1))
		second, want := withLargePool(t, withOtherNames), map[string][]byte{}
		for i, name := range []string{"web", "tools", "later"} {
			require.NoError(t, first.Pools.Stores()[0].Create(name, mib))
			scribble(t, first, "main/"+name, 0, uint64(i+1)*4096)
			want[name] = contentOf(t, first, "main/"+name)
		}
		require.NoError(t, findVM(t, first).Start())
		next := "{name: web, memory: 16M, kernel: talk, disks: [{volume: main/later}], nics: [{network: lan}]}"
		require.NoError(t, first.Editor.Restore("web", []byte(next), store.Any))
		require.NoError(t, first.Migrations.Migrate(t.Context(), "web", nodetest.Dialer(second, nil), otherNames))
		w := findVM(t, second)
		require.EqualValues(t, 8*mib, w.Definition().Memory)
		require.EqualValues(t, 16*mib, w.Next().Memory)
		require.Equal(t, "fast/later", w.Next().Disks[0].Volume)
		require.NoError(t, w.Stop())
		for name, content := range want {
			require.True(t, bytes.Equal(content, contentOf(t, second, "fast/"+name)), name)
		}
	})
}

// TestSnapshotThatWouldNotRevert is refused by name.
func TestSnapshotThatWouldNotRevert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := withLargePool(t, withSnapshots), withLargePool(t, withOtherNames)
		require.NoError(t, first.Pools.Stores()[0].Create("web", mib))
		takeSnapshot(t, first, "online")
		require.NoError(t, first.Editor.Restore("web", []byte("{name: web, memory: 8M, kernel: talk, disks: [{volume: main/web}]}"), store.Any))
		err := first.Migrations.Migrate(t.Context(), "web", nodetest.Dialer(second, nil), migration.Options{Pools: otherNames.Pools})
		require.ErrorContains(t, err, "its snapshot online: ")
		require.ErrorContains(t, err, "networks defines no network")
		require.Empty(t, second.Pools.Stores()[0].Volumes())
	})
}

// TestEarlierDestinationIsNamed: releases up to 0.3 refuse a Hello of another version, and know no manifest.
func TestEarlierDestinationIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := nodetest.WithPool(t, nodetest.Source, "web")
		var hello []byte
		err := first.Migrations.Migrate(t.Context(), "web", func(context.Context) (io.ReadWriteCloser, error) {
			a, b := net.Pipe()
			go func() {
				defer b.Close()
				head := make([]byte, 5)
				_, _ = io.ReadFull(b, head)
				hello = make([]byte, binary.LittleEndian.Uint32(head[1:]))
				_, _ = io.ReadFull(b, hello)
				answer := `{"obstacles":["this node speaks version 3 of the protocol, the other one 5; update the older one"]}`
				_, _ = b.Write(append([]byte{'a', byte(len(answer)), 0, 0, 0}, answer...))
			}()
			return a, nil
		}, migration.Options{})
		require.Contains(t, string(hello), `"version":5`)
		require.EqualError(t, err, "the other node's version of Ringo cannot receive a stopped VM; update that node first")
		require.NoError(t, findVM(t, first).Start())
	})
}
