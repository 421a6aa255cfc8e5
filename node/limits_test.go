package node_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/internal/release"
	"ringo/node/health"
	"ringo/node/nodetest"
	"ringo/node/snapshot"
	"ringo/node/store"
	"ringo/storage/pool"
	"ringo/storage/ram"
)

func TestPlainPoolFillsWithSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.NewMachine(t, 64*mib)
		m.AddDisk(1 * mib)
		// Its journal is as large as the one of 1 GiB with the default extent.
		m.Host.Disks[0].Disk = ram.NewBytes(make([]byte, 64*mib), false)
		require.NoError(t, pool.Create(m.Host.Disks[0].Disk, 4096))
		n, err := m.NewNode(t, nodetest.Destination)
		require.NoError(t, err)
		p, _, err := n.Pools.Volume("main/")
		require.NoError(t, err)
		for i := range 25 {
			name := fmt.Sprint("vm", i)
			require.NoError(t, p.Create(name, mib))
			require.NoError(t, n.Editor.Define(name, fmt.Appendf(nil, "{name: %s, memory: 8M, kernel: talk, disks: [{volume: main/%[1]s}]}", name), ""))
			for hour := range 24 {
				require.NoError(t, nodetest.Take(t, n, name, fmt.Sprint("hour", hour), true))
			}
		}
		require.Empty(t, n.Problems())

		used, limit, _ := n.Pools.VolumeUsage("main")
		for i := used; i < limit-1; i++ {
			require.NoError(t, p.Create(fmt.Sprint("v", i), mib))
		}
		require.Len(t, n.Problems(), 1)
		require.Equal(t, health.Limit, n.Problems()[0].Kind)
		v, err := n.VMs.Find("vm0")
		require.NoError(t, err)
		require.NoError(t, v.Start())
		err = n.Snapshots.Take(t.Context(), "vm0", "more", snapshot.Options{Progress: func(uint64) { t.Error("memory is written in vain") }})
		require.ErrorIs(t, err, pool.ErrVolumeLimit)
		require.ErrorContains(t, err, "pool main: ")
		require.NoError(t, n.Snapshots.Delete("vm1", "hour0"))
		require.NoError(t, nodetest.Take(t, n, "vm0", "more", true))

		require.NoError(t, n.Config.Store().SetLevel(release.Level04))
		_, limit, _ = n.Pools.VolumeUsage("main")
		require.Equal(t, 1024, limit)
	})
}

// TestIdentitiesOfDeletedVMsAreDropped deletes each VM before its snapshot, as a migration does.
func TestIdentitiesOfDeletedVMsAreDropped(t *testing.T) {
	for _, level := range []release.Level{release.Level04, release.Level05} {
		synctest.Test(t, func(t *testing.T) {
			n := nodetest.WithPool(t, nodetest.Destination)
			require.NoError(t, n.Config.Store().SetLevel(level))
			p, _, err := n.Pools.Volume("main/")
			require.NoError(t, err)
			for i := range 10 {
				name := fmt.Sprint("vm", i)
				require.NoError(t, n.Editor.Define(name, fmt.Appendf(nil, "{name: %s, memory: 8M, kernel: talk}", name), ""))
				require.NoError(t, nodetest.Take(t, n, name, "first", true))
				require.NoError(t, n.Editor.Delete(name, store.Any))
				for _, v := range p.Volumes() {
					if !strings.HasPrefix(v.Name, "vm0") {
						require.NoError(t, p.Delete(v.Name))
					}
				}
			}
			ids := n.Config.Store().Identities()
			require.LessOrEqual(t, ids.Len(), 3, "level %v", level)
			require.Equal(t, level == release.Level04, ids.Get("vm0") != "", "a mark stays as long as its snapshots")
		})
	}
}

func TestNearlyFullSettingsRaiseAnAlert(t *testing.T) {
	for _, c := range []struct {
		vms, notes int
		want       string
	}{
		{830, 1, "830 of at most 1024 VMs"},
		{430, 2000, "of at most 1024 KiB"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var config strings.Builder
			config.WriteString("vms:\n")
			for i := range c.vms {
				fmt.Fprintf(&config, "  - {name: vm%d, memory: 8M, kernel: talk, notes: %s}\n", i, strings.Repeat("x", c.notes))
			}
			n, err := nodetest.NewMachine(t, 64*mib).NewNode(t, config.String())
			require.NoError(t, err)
			require.Len(t, n.Problems(), 1)
			require.Equal(t, health.Limit, n.Problems()[0].Kind)
			require.Contains(t, n.Problems()[0].Text, c.want)
		})
	}
}
