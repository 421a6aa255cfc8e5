package iscsi

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/iscsi/pdu"
	"ringo/storage/scsi"
)

type withSessions interface{ Session(path int) *scsi.Session }

// writeBy sends a write by one session, whatever the initiator knows of the reservation.
func writeBy(d withSessions, path int) error {
	s := d.Session(path)
	if s == nil {
		return block.ErrNotSent
	}
	_, err := s.Exec(blocks(write16, 0, 1), nil, sectorOf(1))
	return err
}

func awaitEachSessionWrites(t *testing.T, d withSessions, sessions int) {
	t.Helper()
	for i, end := 0, time.Now().Add(time.Minute); i < sessions; {
		if err := writeBy(d, i); err == nil {
			i++
		} else {
			require.True(t, time.Now().Before(end), "session %d: %v", i, err)
			time.Sleep(10 * time.Millisecond)
		}
	}
}

func requireNoSessionWrites(t *testing.T, d withSessions, sessions int) {
	t.Helper()
	for i := range sessions {
		require.ErrorIs(t, writeBy(d, i), block.ErrFenced, "session %d", i)
	}
}

// sessionsOfADisk: each session is registered, also a new one, and a takeover removes all.
func sessionsOfADisk(t *testing.T, a *array) {
	a.config.Sessions = 4
	all := a.config.Sessions * len(a.config.Portals)
	one := open(t, a.node(1))
	require.NoError(t, one.Fence(t.Context(), 1))
	awaitEachSessionWrites(t, one, all)
	disktest.Stress(t, one, 20)
	logout(one.Session(all - 1))
	awaitEachSessionWrites(t, one, all)

	two := open(t, a.node(2))
	require.NoError(t, two.Fence(t.Context(), 2, 1))
	require.Equal(t, block.Fences{Owner: 2, Keys: []uint64{2}}, fences(t, two))
	requireNoSessionWrites(t, one, all)
	awaitEachSessionWrites(t, two, all)
	require.NoError(t, two.Unfence(t.Context()))
	require.Equal(t, block.Fences{}, fences(t, one))
}

// sessionsOfARegistry: a new key and an eviction cover each session.
func sessionsOfARegistry(t *testing.T, a *array) {
	a.config.Sessions = 4
	all := a.config.Sessions * len(a.config.Portals)
	one, two := joinNode(t, a.config, 1), joinNode(t, a.config, 2)
	awaitState(t, one, all, all)
	awaitEachSessionWrites(t, one, all)
	logout(two.Session(all - 1))
	awaitState(t, two, all, all-1)
	require.NoError(t, two.Register(t.Context(), 12))
	require.NoError(t, one.Sweep(t.Context(), 2))
	requireFences(t, one, 1, 1, 12)
	require.NoError(t, two.Evict(t.Context(), 1))
	requireFences(t, two, 12, 12)
	requireNoSessionWrites(t, one, all)
	awaitEachSessionWrites(t, two, all)
}

// Four windows of 128 commands, as tgt has by default, make 512.
func TestSessionsShareTheCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reads atomic.Int32
		target, c := newTarget(t, 1, func(f *memtarget.Target) { f.Window = 128 }, misbehave(func(h *pdu.Header) memtarget.Fault {
			const read16 = 0x88
			if h.Op() != pdu.Command || h[32] != read16 {
				return memtarget.None
			}
			reads.Add(1)
			return memtarget.Lose
		}))
		c.Sessions = 4
		d := open(t, c)
		time.Sleep(time.Millisecond)
		synctest.Wait()
		done, data := make(answerTo, 600), [][]byte{make([]byte, 4096)}
		for range cap(done) {
			d.Submit(0, []*block.Request{{Length: 4096, Pieces: data, Done: done}})
		}
		synctest.Wait()
		require.EqualValues(t, 512, reads.Load())
		require.Equal(t, 4, target.Sessions())
		require.Equal(t, []string{"active"}, states(d))
	})
}

// A session that is lost with a write is ended by its own next login, before any other session writes.
func TestLateWriteOfOneSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var armed atomic.Bool
		target, c := newTarget(t, 1, misbehave(func(h *pdu.Header) memtarget.Fault {
			if h.Op() == pdu.Command && h[32] == write16 && armed.Swap(false) {
				return memtarget.Late
			}
			return memtarget.None
		}))
		c.Sessions = 4
		d := open(t, c)
		awaitEachSessionWrites(t, d, 4)
		for range 8 {
			armed.Store(true)
			logins := target.Logins()
			require.NoError(t, block.WriteAt(d, sectorOf(1), 512))
			require.Zero(t, target.ExecuteLate(), "the target still has the write")
			awaitEachSessionWrites(t, d, 4)
			require.Equal(t, logins+1, target.Logins())
		}
		require.Zero(t, target.Resets())
	})
}

func TestSessionsOfALostPortalShareTheirReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var armed atomic.Bool
		var lost atomic.Int32
		target, c := newTarget(t, 2, groups, func(f *memtarget.Target) {
			f.Window = 1
			f.MisbehaveAt = func(portal int, h *pdu.Header) memtarget.Fault {
				if h.Op() == pdu.TaskReq {
					time.Sleep(time.Millisecond)
				}
				if portal != 0 || h.Op() != pdu.Command || h[32] != write16 || !armed.Load() {
					return memtarget.None
				}
				lost.Add(1)
				return memtarget.Late
			}
			f.SetState(1, 1) // not optimized
		})
		c.Sessions = 4
		d := open(t, c)
		awaitEachSessionWrites(t, d, 8)
		armed.Store(true)
		var all []answerTo
		for i := range 4 {
			all = append(all, startOn(d, block.Write, i, 2))
		}
		synctest.Wait()
		require.EqualValues(t, 4, lost.Load())
		target.Shut(0)
		for _, done := range all {
			require.NoError(t, <-done)
		}
		require.Zero(t, target.ExecuteLate())
		require.Contains(t, []int{1, 2}, target.Resets(), "the first may begin before the other sessions are lost")
		require.Equal(t, []string{"down", "slower"}, states(d))
	})
}

func TestSessionsFollowThePortals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target, c := newTarget(t, 5)
		portals := c.Portals
		c.Sessions = 4
		_, err := Open(t.Context(), c)
		require.ErrorContains(t, err, "at most 16")
		c.Portals = portals[:1]
		d := open(t, c)
		require.Error(t, d.SetPortals(portals))
		require.NoError(t, d.SetPortals(portals[1:3]))
		time.Sleep(time.Second)
		require.Equal(t, []string{"active", "active"}, states(d))
		require.Equal(t, 8, target.Sessions())
	})
}

// The logins that end the sessions of a portal that is down cut each other off. A session that stays
// unregistered would make the node change its route every few seconds.
func TestAllSessionsRegisterWhileAPortalIsDown(t *testing.T) {
	for _, shape := range []struct{ portals, sessions int }{{8, 1}, {4, 4}} {
		synctest.Test(t, func(t *testing.T) {
			target, c := newTarget(t, shape.portals)
			c.Sessions, c.Log, c.timeouts = shape.sessions, nil, scsi.Timeouts{}
			target.Shut(shape.portals - 1)
			r, err := OpenRegistry(t.Context(), c)
			require.NoError(t, err)
			defer r.Close()
			up := (shape.portals - 1) * shape.sessions
			awaitState(t, r, up, 0)
			for key := range uint64(10) {
				logins := target.Logins()
				require.NoError(t, r.Register(t.Context(), 1+key))
				require.Equal(t, block.RegistryState{Up: up, Registered: up}, r.State(), "%+v", shape)
				require.GreaterOrEqual(t, target.Logins()-logins, up, "each lost session is ended at each portal")
				require.LessOrEqual(t, target.Logins()-logins, 3*up)
			}
		})
	}
}
