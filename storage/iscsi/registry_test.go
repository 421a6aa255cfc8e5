package iscsi

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/iscsi/pdu"
	"ringo/storage/scsi"
)

// openNode opens a Registry as node n, and waits for all paths.
func openNode(t testing.TB, c Config, n int) *Registry {
	t.Helper()
	c.Initiator = fmt.Sprintf("iqn.2026-01.org.example:node%d", n)
	if c.timeouts == quick {
		c.timeouts = scsi.Timeouts{} // simulated time affords the real ones
	}
	r, err := OpenRegistry(t.Context(), c)
	require.NoError(t, err)
	t.Cleanup(func() { _ = r.Close() })
	awaitState(t, r, len(c.Portals)*max(c.Sessions, 1), 0)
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

func TestRegistrySweep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target, c := newTarget(t, 1, func(t *memtarget.Target) { t.WithoutPreemptAbort = true })
		joinNode(t, c, 1)
		r := joinNode(t, c, 2)
		require.Error(t, r.Sweep(t.Context(), 2))
		require.NoError(t, r.Sweep(t.Context(), 1, 9))
		requireFences(t, r, 2, 2)
		require.Zero(t, target.Resets())
	})
}

// TestRegistryRepeatsNothing loses a write on one of two paths.
func TestRegistryRepeatsNothing(t *testing.T) {
	for name, c := range map[string]struct {
		fault      memtarget.Fault
		disconnect bool
		after      time.Duration
	}{
		"cut":        {memtarget.Cut, false, 0},
		"silence":    {memtarget.Stall, false, 3 * time.Second},
		"Disconnect": {memtarget.Stall, true, 0},
	} {
		simulate(t, name, func(t *testing.T) {
			var fault atomic.Int32
			target, config := newTarget(t, 2, nextWrite(&fault))
			r := joinNode(t, config, 1)
			synctest.Wait()
			fault.Store(int32(c.fault))
			began, done := time.Now(), startOn(r, block.Write, 0, 1)
			synctest.Wait()
			if c.disconnect {
				r.Disconnect()
			}
			require.ErrorIs(t, <-done, block.ErrUnanswered)
			require.Equal(t, c.after, time.Since(began))
			awaitState(t, r, 2, 1)
			require.Zero(t, target.Unit.Commands(write16)+target.Resets())
			require.NoError(t, putSector(r, 0, 2))
		})
	}
}

// TestRegistrySurvivesReset has another node's reset abort a full queue without a status.
func TestRegistrySurvivesReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target, c := newTarget(t, 1, func(t *memtarget.Target) { t.Latency, t.Window = 10*time.Millisecond, 128 })
		c.Dial = (&proxy{dial: c.Dial}).Dial
		r, other := joinNode(t, c, 1), joinNode(t, c, 2)
		began := time.Now()
		var all []answerTo
		for i := range 2 * scsi.Slots {
			all = append(all, startOn(r, block.Write, i, 1))
		}
		synctest.Wait()
		require.NoError(t, other.Evict(t.Context(), 9))
		for _, done := range all {
			require.NoError(t, <-done)
		}
		require.Less(t, time.Since(began), 3*time.Second)
		require.Equal(t, block.RegistryState{Up: 1, Registered: 1}, r.State())
		require.Equal(t, []int{1, 2}, []int{target.Resets(), target.Logins()})
	})
}

func TestRegistryNoticesLoss(t *testing.T) {
	for _, attention := range []bool{false, true} {
		simulate(t, fmt.Sprint("attention ", attention), func(t *testing.T) {
			target, c := newTarget(t, 2)
			r := joinNode(t, c, 1)
			synctest.Wait()
			changed := make(chan struct{}, 8)
			r.OnChange(func() { changed <- struct{}{} })
			began := time.Now()
			target.Unit.ForgetFences()
			if attention {
				target.Attention(0x2903)
				require.ErrorIs(t, putSector(r, 0, 1), block.ErrNotSent, "the LUN would take it")
			}
			<-changed
			require.LessOrEqual(t, time.Since(began), 10*time.Second)
			require.Equal(t, block.RegistryState{Up: 2}, r.State())
			require.Zero(t, sectorFill(t, r, 0))
		})
	}
}

func TestRegistryReconnectsEachSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target, c := newTarget(t, 1)
		var silent atomic.Bool
		var attempts atomic.Int32
		c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			if silent.Load() {
				attempts.Add(1)
				<-ctx.Done()
			}
			return san.Dial(ctx, network, address)
		}
		r := joinNode(t, c, 1)
		silent.Store(true)
		target.Drop()
		time.Sleep(time.Minute)
		require.GreaterOrEqual(t, attempts.Load(), int32(60))
		require.ErrorIs(t, <-startOn(r, block.Read, 0, 0), block.ErrNotSent)
		require.ErrorIs(t, r.Register(t.Context(), 2), block.ErrNotSent)
	})
}

// TestRegistrySupersedes leaves a write on a lost connection, whose portal stays closed.
func TestRegistrySupersedes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lost atomic.Int32
		target, c := newTarget(t, 2, func(target *memtarget.Target) {
			target.MisbehaveAt = func(portal int, h *pdu.Header) memtarget.Fault {
				if h.Op() == pdu.Command && h[32] == write16 && lost.CompareAndSwap(0, int32(portal+1)) {
					return memtarget.Late
				}
				return memtarget.None
			}
		})
		r := joinNode(t, c, 1)
		done := startOn(r, block.Write, 0, 1)
		synctest.Wait()
		target.Shut(int(lost.Load() - 1))
		require.ErrorIs(t, <-done, block.ErrUnanswered)
		require.NoError(t, r.Register(t.Context(), 2))
		require.Zero(t, target.ExecuteLate())
	})
}

func TestRegistryFUA(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target, c := newTarget(t, 1)
		target.Unit.Volatile()
		r := openNode(t, c, 1)
		for _, step := range []struct {
			op   block.Op
			fua  bool
			want byte
		}{{block.Write, false, 0}, {block.Write, true, 1}, {block.WriteZeroes, false, 1}, {block.WriteZeroes, true, 0}} {
			require.NoError(t, r.Register(t.Context(), 1))
			require.NoError(t, block.Do(r, &block.Request{Op: step.op, Length: 512, Pieces: [][]byte{sectorOf(1)}, FUA: step.fua}))
			target.Restart()
			awaitState(t, r, 1, 0)
			require.Equal(t, step.want, sectorFill(t, r, 0), "%+v", step)
		}
	})
}
