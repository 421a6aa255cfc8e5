package nvmetcp

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/nvmetcp/memtarget"
)

// beforeDial returns a place for a function that runs before each new connection.
func (a *array) beforeDial() *atomic.Pointer[func(ctx context.Context, portal string)] {
	hook, dial := new(atomic.Pointer[func(context.Context, string)]), a.config.Dial
	a.config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if f := hook.Load(); f != nil {
			(*f)(ctx, address)
		}
		return dial(ctx, network, address)
	}
	return hook
}

// TestMutualEviction has the victim evict the holder while that connects under its second identifier.
func TestMutualEviction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFake(t, func(f *memtarget.Target) { f.HolderCannotPreempt = true })
		hook := a.beforeDial()
		one, _ := a.registry(t, 1, 10)
		two, _ := a.registry(t, 2, 20)
		hook.Store(new(func(context.Context, string) {
			hook.Store(nil)
			require.NoError(t, two.Evict(t.Context(), 10))
		}))
		require.ErrorIs(t, one.Evict(t.Context(), 20), block.ErrFenced)
		requireFences(t, two, 20, 20)
	})
}

func TestRegisterWithSilentPath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFake(t)
		hook := a.beforeDial()
		g, _ := a.registry(t, 1, 10)
		hook.Store(new(func(ctx context.Context, portal string) {
			if portal == a.config.Portals[0] {
				<-ctx.Done()
			}
		}))
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		require.NoError(t, g.Register(ctx, 11))
		require.Equal(t, block.RegistryState{Up: 1, Registered: 1}, g.State())
		hook.Store(nil)
		a.await(t, "the path", func() bool { return g.State() == block.RegistryState{Up: 2, Registered: 1} })
		for range 4 {
			require.NoError(t, write(g, 1))
		}
		writes, _ := a.fake.Commands(0, memtarget.OpWrite)
		require.Zero(t, writes, "by a connection that was made after Register")
	})
}
