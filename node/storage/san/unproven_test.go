package san

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/node/health"
	"ringo/node/log"
	"ringo/storage/block"
	"ringo/storage/nvmetcp/memtarget"
	"ringo/testkit/memnet"
)

// nodesOf serves a target as array/1, and returns a function that makes a node's manager.
func nodesOf(t *testing.T, target *memtarget.Target) func(node string) *Manager {
	var network memnet.Network
	s := bundle.SAN{Name: "array", Target: "nqn.2026-01.org.example:a", Portals: []string{"192.0.2.1:1"}}
	target.Name, target.Size, target.NGUID = s.Target, 64<<10, [16]byte{1}
	target.Serve(network.Listen(s.Portals[0]))
	t.Cleanup(target.Close)
	return func(node string) *Manager {
		b := &bundle.Bundle{Node: bundle.Node{Name: node}, SANs: []bundle.SAN{s}}
		return NewManager(Env{Life: t.Context(), Log: log.New(), Bundle: func() *bundle.Bundle { return b }, Dial: network.Dial})
	}
}

// epochGuard preempts all other keys.
type epochGuard struct{ ownGuard }

func (g epochGuard) Reserve(ctx context.Context, _ string, d block.Shared) error {
	f, err := d.Fences(ctx)
	if err != nil {
		return err
	}
	return d.Fence(ctx, g.key, slices.DeleteFunc(f.Keys, func(k uint64) bool { return k == g.key })...)
}

func TestUnprovenFenceKeepsTheVMWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target := &memtarget.Target{AbortLimit: time.Second}
		node := nodesOf(t, target)
		start := func(m *Manager, epoch uint64) (*block.Handle, error) {
			m.SetGuard(epochGuard{ownGuard{log: log.New(), key: epoch}})
			return m.OpenForVM(&Owner{VM: "web", HA: true}, &bundle.Disk{SAN: "array/1"}, false)
		}
		old, free, err := node("a").OpenRegistry(t.Context(), "array/1", "the last owner", 0)
		require.NoError(t, err)
		defer free()
		require.NoError(t, old.Register(t.Context(), 1))
		target.StallWrite()
		go func() { _ = block.WriteAt(old, make([]byte, 512), 0) }()
		synctest.Wait()

		b, c := node("b"), node("c")
		for i, m := range []*Manager{b, b, c} {
			_, err := start(m, uint64(2+i))
			require.ErrorIs(t, err, block.ErrUnproven)
			require.Contains(t, advice.Text(err), "ringoctl disk release array/1")
			require.Len(t, m.Problems(), 1)
			require.Equal(t, health.FenceUnproven, m.Problems()[0].Kind)
		}
		target.FinishWrite()
		require.NoError(t, c.Release(t.Context(), "array/1", nil))
		require.Empty(t, c.Problems())
		h, err := start(c, 5)
		require.NoError(t, err)
		require.NoError(t, h.Close())
		time.Sleep(time.Hour)
		require.Empty(t, b.Problems())
	})
}

func TestWaiverOfAPoolLUN(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target := &memtarget.Target{AbortLimit: time.Second}
		node := nodesOf(t, target)
		join := func(m *Manager, key uint64) block.Registry {
			r, free, err := m.OpenRegistry(t.Context(), "array/1", "pool main", 0)
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, free()) })
			require.NoError(t, r.Register(t.Context(), key))
			return r
		}
		m := node("b")
		old, r := join(node("a"), 1), join(m, 2)
		require.ErrorContains(t, m.Release(t.Context(), "array/1", nil), "pool main has it")
		target.StallWrite()
		go func() { _ = block.WriteAt(old, make([]byte, 512), 0) }()
		synctest.Wait()
		require.ErrorIs(t, r.Evict(t.Context(), 1), block.ErrUnproven)
		require.Contains(t, m.Problems()[0].Text, "ringoctl disk release array/1")
		target.FinishWrite()
		require.NoError(t, m.Release(t.Context(), "array/1", nil))
		require.NoError(t, r.Evict(t.Context(), 1))
		require.NoError(t, block.WriteAt(r, make([]byte, 512), 0))
		require.Empty(t, m.Problems())
	})
}

func TestUnreservedStartOnlyWithoutReservations(t *testing.T) {
	for name, supported := range map[string]bool{"no reservations": false, "failing reservations": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const internalError = 0x006
				var commands atomic.Int32
				m := nodesOf(t, &memtarget.Target{NoReservations: !supported, Inject: func(byte) uint16 {
					commands.Add(1)
					return internalError
				}})("a")
				h, err := m.OpenForVM(&Owner{VM: "web"}, &bundle.Disk{SAN: "array/1"}, false)
				if supported {
					require.ErrorIs(t, err, block.ErrMedium)
					require.Greater(t, commands.Load(), int32(1))
					return
				}
				require.NoError(t, err)
				require.NoError(t, h.Close())
			})
		})
	}
}
