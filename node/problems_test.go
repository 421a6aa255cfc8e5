package node_test

import (
	"bytes"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node/health"
	"ringo/node/nodetest"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/pool"
)

// TestPoolFills shows in problems and log, first at 85 %.
func TestPoolFills(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, nodetest.Destination)
		p, name, err := n.Pools.Volume("main/big")
		require.NoError(t, err)
		require.NoError(t, p.Create(name, 64*mib))
		d, err := p.Volume(name)
		require.NoError(t, err)
		var kinds []health.Kind
		for at := uint64(0); err == nil; at += 4096 {
			err = block.WriteAt(d, bytes.Repeat([]byte{1}, 4096), at)
			time.Sleep(time.Second)
			size, free := p.Space()
			problems := n.Problems()
			require.Equal(t, free*100 < size*15, len(problems) > 0, "%d of %d bytes are free", free, size)
			if len(problems) > 0 && (kinds == nil || kinds[len(kinds)-1] != problems[0].Kind) {
				kinds = append(kinds, problems[0].Kind)
			}
		}
		require.ErrorIs(t, err, block.ErrNoSpace)
		require.Equal(t, []health.Kind{health.PoolAlmostFull, health.PoolFull}, kinds)
		time.Sleep(time.Minute)
		require.NoError(t, d.Close())
		require.NoError(t, p.Delete(name))
		time.Sleep(time.Minute)
		require.Empty(t, n.Problems())
		require.Regexp(t, `warn pool main: is more than 85 % full\nwarn pool main: is full: .*\ninfo pool main: has enough space again$`, strings.Join(nodetest.Logged(n), "\n"))
	})
}

// TestFailedMerge shows in problems and log, until the space is free.
func TestFailedMerge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var unreadable atomic.Bool
		m := nodetest.NewMachine(t, 8*mib)
		m.AddDisk(1 * mib)
		m.Host.Disks[0].Disk = faulty.New(make([]byte, 8*mib), faulty.Options{Fail: func(r *block.Request) error {
			if unreadable.Load() && r.Op == block.Read {
				return block.ErrMedium
			}
			return nil
		}})
		n, err := m.NewNode(t, nodetest.Destination)
		require.ErrorContains(t, err, "pool create main")
		main, err := n.Pools.Find("main")
		require.NoError(t, err)
		require.NoError(t, main.Create(false))
		p, err := main.Use()
		require.NoError(t, err)
		n.Pools.ImageProven()
		require.NoError(t, p.Create("a", mib))
		d, err := p.Volume("a")
		require.NoError(t, err)
		data := bytes.Repeat([]byte{1}, 4096)
		require.NoError(t, errors.Join(block.WriteAt(d, data, 0), p.Snapshot(pool.Pair{Volume: "a", Snapshot: "a@1"}), block.WriteAt(d, data, 4096), d.Close()))

		unreadable.Store(true)
		require.NoError(t, p.Delete("a@1"))
		time.Sleep(2 * time.Minute)
		require.Len(t, n.Problems(), 1)
		require.Regexp(t, `^the pool main has failed at freeing the space of a deleted snapshot: read .* the medium failed$`, n.Problems()[0].Text)
		require.Equal(t, 1, strings.Count(strings.Join(nodetest.Logged(n), "\n"), "warn pool main: freeing the space"))
		unreadable.Store(false)
		require.NoError(t, p.Create("b", mib))
		synctest.Wait()
		require.Empty(t, n.Problems())
	})
}

// TestSettingsWithoutEffect are problems, also those that the node has booted with.
func TestSettingsWithoutEffect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.NewMachine(t, 8*mib)
		m.Host.SteerClock = func(time.Duration, int64) {}
		n, err := m.NewNode(t, "node: {ntp: [192.0.2.1], syslog: 192.0.2.2}\nnetworks: [{name: lan, uplinks: [eth7]}, {name: inner}]")
		require.ErrorContains(t, err, "eth7")
		require.Empty(t, n.Problems())
		time.Sleep(5 * time.Minute)
		var kinds []health.Kind
		for _, p := range n.Problems() {
			kinds = append(kinds, p.Kind)
		}
		require.Equal(t, []health.Kind{health.NoLink, health.TimeServer, health.Syslog}, kinds)
	})
}
