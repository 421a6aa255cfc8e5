package iscsi

import (
	"bytes"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/iscsi/pdu"
)

// openNode opens a Registry as node n, and waits for all paths.
func openNode(t testing.TB, c Config, n int) *Registry {
	t.Helper()
	c.Initiator = fmt.Sprintf("iqn.2026-01.org.example:node%d", n)
	if c.timeouts == quick {
		c.timeouts = timeouts{} // simulated time affords the real ones
	}
	r, err := OpenRegistry(t.Context(), c)
	require.NoError(t, err)
	t.Cleanup(func() { _ = r.Close() })
	awaitState(t, r, len(c.Portals), 0)
	return r
}

// joinNode is openNode, and registers key n.
func joinNode(t testing.TB, c Config, n int) *Registry {
	t.Helper()
	r := openNode(t, c, n)
	require.NoError(t, r.Register(t.Context(), uint64(n)))
	return r
}

func awaitState(t testing.TB, r *Registry, up, registered int) {
	t.Helper()
	want := block.RegistryState{Up: up, Registered: registered}
	for end := time.Now().Add(time.Minute); r.State() != want && time.Now().Before(end); {
		time.Sleep(10 * time.Millisecond)
	}
	require.Equal(t, want, r.State())
}

// answerTo receives the result of a request.
type answerTo chan error

func (a answerTo) Complete(r *block.Request, _ bool) { a <- r.Err }

// startOn submits a request for one sector that is filled with a byte.
func startOn(d block.Disk, op block.Op, sector int, fill byte) answerTo {
	done := make(answerTo, 1)
	r := &block.Request{Op: op, Offset: uint64(sector) * 512, Length: 512, Pieces: [][]byte{bytes.Repeat([]byte{fill}, 512)}, Done: done}
	d.Submit(0, []*block.Request{r})
	return done
}

func putSector(d block.Disk, sector int, fill byte) error {
	return <-startOn(d, block.Write, sector, fill)
}

// sectorFill reads the first byte of a sector.
func sectorFill(t testing.TB, d block.Disk, sector int) byte {
	t.Helper()
	b, done := make([]byte, 512), make(answerTo, 1)
	d.Submit(0, []*block.Request{{Offset: uint64(sector) * 512, Length: 512, Pieces: [][]byte{b}, Done: done}})
	require.NoError(t, <-done)
	return b[0]
}

// nextWrite injects a fault at the next WRITE after each Store.
func nextWrite(fault *atomic.Int32) func(*memtarget.Target) {
	return misbehave(func(h *pdu.Header) memtarget.Fault {
		if h.Op() == pdu.Command && h[32] == write16 {
			return memtarget.Fault(fault.Swap(0))
		}
		return memtarget.None
	})
}

func TestRegistryWritesOnlyWhenRegistered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target, c := newTarget(t, 2)
		r := openNode(t, c, 1)
		require.Equal(t, "6031323334353631", r.Info().WWN)
		require.Zero(t, sectorFill(t, r, 0))
		require.ErrorIs(t, putSector(r, 0, 1), block.ErrNotSent)
		require.ErrorIs(t, <-startOn(r, block.Flush, 0, 0), block.ErrNotSent)
		require.ErrorIs(t, r.Evict(t.Context(), 2), block.ErrFenced)
		require.NoError(t, r.Register(t.Context(), 1))
		require.Equal(t, block.RegistryState{Up: 2, Registered: 2}, r.State())
		require.NoError(t, putSector(r, 0, 1))

		var changes atomic.Int32
		r.OnChange(func() { changes.Add(1) })
		target.Drop()
		time.Sleep(time.Minute)
		require.Equal(t, block.RegistryState{Up: 2}, r.State(), "new connections are not registered")
		require.NotZero(t, changes.Swap(0))
		require.ErrorIs(t, putSector(r, 0, 2), block.ErrNotSent)
		require.EqualValues(t, 1, sectorFill(t, r, 0))

		target.Unit.Resize(2 * unitBytes)
		target.Attention(codeCapacity)
		time.Sleep(time.Minute)
		require.EqualValues(t, 2*unitBytes, r.Info().Size)
		require.NotZero(t, changes.Load())
	})
}

func TestRegistryRace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := newTarget(t, 1)
		var nodes []*Registry
		for n := range 64 {
			nodes = append(nodes, openNode(t, c, n+1))
		}
		var work sync.WaitGroup
		for i, r := range nodes {
			work.Go(func() {
				if err := r.Register(t.Context(), uint64(i+1)); err != nil {
					t.Error(err)
				} else if err := putSector(r, i, 1); err != nil {
					t.Error(err)
				}
			})
		}
		work.Wait()
		f, err := nodes[0].Fences(t.Context())
		require.NoError(t, err)
		require.Len(t, f.Keys, 64)
		require.NotZero(t, f.Owner)
	})
}

func TestRegistryEvict(t *testing.T) {
	for name, c := range map[string]struct {
		plain  bool
		keys   []uint64
		resets int
	}{
		"PREEMPT AND ABORT": {false, []uint64{1, 3}, 0},
		"only PREEMPT":      {true, []uint64{1, 3}, 1},
		"missing keys":      {false, []uint64{8, 1, 3, 9}, 1},
	} {
		simulate(t, name, func(t *testing.T) {
			var fault atomic.Int32
			target, config := newTarget(t, 2, nextWrite(&fault), func(t *memtarget.Target) { t.WithoutPreemptAbort = c.plain })
			holder, r, third := joinNode(t, config, 1), joinNode(t, config, 2), joinNode(t, config, 3)
			fault.Store(int32(memtarget.Late))
			late := startOn(holder, block.Write, 0, 1)
			synctest.Wait()
			require.NoError(t, r.Evict(t.Context(), c.keys...))
			require.Zero(t, target.ExecuteLate())
			require.Equal(t, c.resets, target.Resets())
			f, err := r.Fences(t.Context())
			require.NoError(t, err)
			require.Equal(t, block.Fences{Owner: 2, Keys: []uint64{2}}, f)
			require.ErrorIs(t, third.Evict(t.Context(), 2), block.ErrFenced)
			require.Error(t, putSector(third, 0, 3))
			require.ErrorIs(t, <-late, block.ErrUnanswered)
			require.NoError(t, putSector(r, 1, 2))
			require.Zero(t, sectorFill(t, r, 0))
			awaitState(t, holder, 2, 0)
		})
	}
}
