package scsi

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/scsiproto"
	"ringo/storage/block"
	"ringo/storage/iscsi/memtarget"
	"ringo/testkit/memnet"
)

// Without a reservation of our type, the keys keep no evicted node out.
func TestRegistryNoticesThatOnlyItsKeyIsLeft(t *testing.T) {
	for _, what := range []string{"released", "of another type", "evicting"} {
		synctest.Test(t, func(t *testing.T) {
			target, c := newTarget(t)
			r := joinNode(t, c, 1)
			joinNode(t, c, 2)
			require.NoError(t, r.d.sessions()[0].reserveOut(actRelease, 1, 0)) // its sender gets no unit attention
			switch what {
			case "evicting":
				require.NoError(t, r.Sweep(t.Context(), 3))
				f, err := r.Fences(t.Context())
				require.NoError(t, err)
				require.NotZero(t, f.Owner)
				return
			case "of another type":
				target.Unit.ReserveForAnother(9)
			}
			time.Sleep(2 * RegistryTimeouts.Poll)
			require.Zero(t, r.State().Registered, what)
		})
	}
}

// An earlier abort of this node was not proven. The victim's key is gone, so only a reset can prove it.
func TestDoubtOutlastsATargetThatCannotReset(t *testing.T) {
	const notSupported, rejected = 5, 255
	for _, c := range []struct {
		doubt    bool
		response byte
		proven   bool
	}{{true, 0, true}, {true, notSupported, false}, {true, rejected, false}, {false, notSupported, true}, {false, rejected, false}} {
		synctest.Test(t, func(t *testing.T) {
			_, config := newTarget(t, func(target *memtarget.Target) { target.ResetResponse = c.response })
			config.Aborts = new(block.AbortRecord)
			config.Aborts.SetDoubt(c.doubt)
			var out []uint64
			if !c.doubt { // another node's Fence was cut short
				out = []uint64{1}
				other := config
				other.node, other.Aborts = 2, nil
				require.NoError(t, open(t, other).register(provisional(1)))
			}
			err := open(t, config).Fence(t.Context(), 2, out...)
			require.Equal(t, c.proven, err == nil, "%+v: %v", c, err)

			config.Aborts = new(block.AbortRecord)
			config.Aborts.SetDoubt(true)
			r := joinNode(t, config, 3)
			require.Equal(t, c.response == 0, r.Evict(t.Context()) == nil, "%+v", c)
		})
	}
}

func TestWhatAFailedFenceLeavesRegistered(t *testing.T) {
	const last, key, other = 1, 2, 5
	for name, c := range map[string]struct {
		preempted, otherType, unreadable bool
		want                             []uint64
	}{
		"another node has the LUN":     {want: []uint64{other}},
		"another product has it":       {otherType: true, want: []uint64{other}},
		"its PREEMPT may still arrive": {preempted: true, want: []uint64{key, other}},
		"the holder is not known":      {preempted: true, unreadable: true, want: []uint64{key, other}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var unreadable atomic.Bool
			target, config := newTarget(t, func(target *memtarget.Target) {
				target.Override = func(_ int, cdb []byte) *memtarget.Status {
					return map[bool]*memtarget.Status{true: {Status: 2, Key: 4}}[cdb[0] == scsiproto.OpPersistentReserveIn && unreadable.Load()]
				}
			})
			if c.otherType {
				target.Unit.ReserveForAnother(other)
			} else {
				joinNode(t, config, other)
			}
			d := open(t, config)
			s := d.sessions()[0]
			require.NoError(t, s.register(key))
			d.fencing.lock(nil) // no audit runs
			d.mu.Lock()
			d.key = last
			d.mu.Unlock()
			unreadable.Store(c.unreadable)
			_ = (&fence{key: key, out: []uint64{other}, preempted: c.preempted}).undo(s)
			unreadable.Store(false)
			f, _ := s.readReservation()
			d.fencing.unlock()
			require.Equal(t, c.want, f.Keys, name)
		})
	}
}

func TestRenewalOfTheHolderKeepsTheReservation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := newTarget(t)
		s := joinNode(t, c, 1).d.sessions()[0]
		require.NoError(t, s.renew(1))
		f, err := s.readReservation()
		require.NoError(t, err)
		require.EqualValues(t, 1, f.Owner)
	})
}

// Its provisional key is all that tells the next node to reset the LUN.
func TestFenceThatStopsHalfwayLeavesAProvisionalKey(t *testing.T) {
	for _, where := range []string{"after its abort", "at its reset"} {
		synctest.Test(t, func(t *testing.T) {
			const rejected = 255
			var stopped atomic.Bool
			_, c := newTarget(t, func(target *memtarget.Target) {
				target.ResetResponse = rejected
				target.Override = func(_ int, cdb []byte) *memtarget.Status {
					if cdb[0] != scsiproto.OpPersistentReserveOut {
						return nil
					}
					return map[bool]*memtarget.Status{true: {Status: 2, Key: 4}}[stopped.Swap(stopped.Load() || cdb[1] == actPreemptAbort)]
				}
			})
			c.Aborts = new(block.AbortRecord)
			if where == "after its abort" {
				joinNode(t, c, 5)
			} else {
				c.Aborts.SetDoubt(true)
			}
			d := open(t, c)
			require.Error(t, d.Fence(t.Context(), 2, 5))
			f, err := d.sessions()[0].readReservation()
			require.NoError(t, err)
			require.Equal(t, []uint64{provisional(2)}, f.Keys, where)
		})
	}
}

func TestLargeKeyHasNoProvisionalForm(t *testing.T) {
	const key = 1<<63 | 5
	require.EqualValues(t, []uint64{key, key}, []uint64{provisional(key), final(key)})
}

// OverISCSI returns the LUN of a target, as a node has it. It is set from outside this package, which
// storage/iscsi imports.
var OverISCSI func(t *testing.T, c Array, node int, registry bool) any

// Array is how a test reaches its target.
type Array struct {
	Network      *memnet.Network
	Name, Portal string
	Aborts       *block.AbortRecord
	node         int
}

func newTarget(t *testing.T, change ...func(*memtarget.Target)) (*memtarget.Target, Array) {
	target := &memtarget.Target{Name: "iqn.2026-01.org.example:disks", Unit: memtarget.NewUnit(64 << 10)}
	for _, f := range change {
		f(target)
	}
	a := Array{Network: new(memnet.Network), Name: target.Name, Portal: "array.example:3260", node: 1}
	target.Serve(a.Network.Listen(a.Portal))
	t.Cleanup(target.Close)
	return target, a
}

func open(t *testing.T, a Array) *Disk { return OverISCSI(t, a, a.node, false).(*Disk) }

// joinNode opens a Registry as node n, and registers key n.
func joinNode(t *testing.T, a Array, n int) *Registry {
	r := OverISCSI(t, a, n, true).(*Registry)
	require.NoError(t, r.Register(t.Context(), uint64(n)))
	return r
}

// Nobody holds the LUN, but another node may have had it since this disk's last key.
func TestNewKeyOnAFreeLUNFailsWaitingWrites(t *testing.T) {
	const had = 5
	for key, want := range map[uint64]bool{had: false, had + 2: true} {
		synctest.Test(t, func(t *testing.T) {
			target, c := newTarget(t)
			d := open(t, c)
			require.NoError(t, d.Fence(t.Context(), had))
			target.Close()
			synctest.Wait()
			done := make(chan error, 1)
			go func() { done <- block.WriteAt(d, make([]byte, 512), 0) }()
			synctest.Wait()
			require.Empty(t, done)
			d.failOvertaken(key, 0)
			synctest.Wait()
			require.Equal(t, want, len(done) == 1, "key %d", key)
			if want {
				require.ErrorIs(t, <-done, block.ErrFenced)
			}
		})
	}
}

// A Fence registers the session before the last owner's writes are proven to have ended.
func TestWriteWaitsForAFence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		proceed := make(chan struct{})
		_, c := newTarget(t, func(target *memtarget.Target) {
			target.Override = func(_ int, cdb []byte) *memtarget.Status {
				if cdb[0] == scsiproto.OpPersistentReserveOut {
					<-proceed
				}
				return nil
			}
		})
		d := open(t, c)
		fenced, written := make(chan error), make(chan error)
		go func() { fenced <- d.Fence(t.Context(), 2) }()
		synctest.Wait()
		go func() { written <- block.WriteAt(d, make([]byte, 512), 0) }()
		synctest.Wait()
		d.mu.Lock()
		waits := d.waiting.first != nil
		d.mu.Unlock()
		close(proceed)
		require.NoError(t, <-fenced)
		require.NoError(t, <-written)
		require.True(t, waits)
	})
}
