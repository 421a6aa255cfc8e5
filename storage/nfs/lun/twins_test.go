package lun

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
)

// twin returns a second server of the same files.
func (n nas) twin() nas {
	n.Server = n.Twin("twin")
	n.t.Cleanup(n.Close)
	n.config.Share.Dial = n.Dial
	return n
}

// roaming returns a configuration whose connections go to n, and to next once moved is set.
func (n nas) roaming(next nas) (either nas, moved *atomic.Bool) {
	either, moved = n, new(atomic.Bool)
	either.config.Share.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if moved.Load() {
			return next.Dial(ctx, network, address)
		}
		return n.Dial(ctx, network, address)
	}
	return either, moved
}

func TestAnotherServerProvesNothing(t *testing.T) {
	withNAS(t, options{}, func(t *testing.T, n nas) {
		n.open(1)
		r := n.twin().open(2)
		for _, key := range []uint64{1, 1, 99} { // a retired key counts in each later eviction
			err := r.Evict(t.Context(), key)
			require.ErrorIs(t, err, block.ErrUnproven)
			require.ErrorIs(t, err, ErrOtherServer)
		}
		require.NoError(t, n.open(3).Evict(t.Context(), 1), "a node at the right server")
		require.NoError(t, r.Evict(t.Context(), 1))
	})
}

func TestTheAdministratorVouchesForAnotherServer(t *testing.T) {
	withNAS(t, options{}, func(t *testing.T, n nas) {
		n.open(1)
		twin := n.twin()
		r := twin.open(2)
		requireWaived := func(want bool) {
			waived, err := r.WaiveAborts(t.Context())
			require.NoError(t, err)
			require.Equal(t, want, waived)
		}
		requireWaived(false)
		require.ErrorIs(t, r.Evict(t.Context(), 1), ErrOtherServer)
		requireWaived(true)
		require.NoError(t, twin.open(3).Evict(t.Context(), 1))
		requireWaived(false)
	})
}

func TestANodeThatReconnectsToAnotherServer(t *testing.T) {
	for running, want := range map[bool]error{false: nil, true: ErrOtherServer} {
		withNAS(t, options{}, func(t *testing.T, n nas) {
			either, moved := n.roaming(n.twin())
			r := either.open(1)
			if running {
				n.StallWrite()
				go func() { _ = block.WriteAt(r, filled(1), 0) }()
			}
			synctest.Wait()
			moved.Store(true)
			r.link.Load().Conn.Fail(nil)
			time.Sleep(time.Second)
			require.NoError(t, r.Register(t.Context(), 2))
			require.ErrorIs(t, r.Evict(t.Context(), 1), want)
		})
	}
}

func TestProbeNoticesASecondServer(t *testing.T) {
	withNAS(t, options{}, func(t *testing.T, n nas) {
		either, moved := n.roaming(n.twin())
		r := either.open(1)
		moved.Store(true)
		require.ErrorIs(t, r.ProbeDrain(t.Context(), 0), errSeveralServers)
	})
}

// A node of release 0.4 evicts a key, and does not know its server marker.
func TestOrphanedServerMarkersAreRemoved(t *testing.T) {
	withNAS(t, options{}, func(t *testing.T, n nas) {
		l := n.open(1).link.Load()
		n.open(2)
		require.NoError(t, l.remove(t.Context(), registered.of(2)))
		n.open(3)
		require.NotContains(t, n.Names(lunPath), l.serverMarker(2))
		require.Contains(t, n.Names(lunPath), l.serverMarker(1))
	})
}
