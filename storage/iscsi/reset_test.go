package iscsi

import (
	"context"
	"net"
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

func isWrite(h *pdu.Header) bool { return h.Op() == pdu.Command && h[32] == write16 }

// lateThenDead has the controller that gets the next write keep it and stop answering.
func lateThenDead(armed *once) func(*memtarget.Target) {
	var dead atomic.Value
	return func(target *memtarget.Target) {
		target.MisbehaveAt = func(portal int, h *pdu.Header) memtarget.Fault {
			switch {
			case dead.Load() == portal:
				return memtarget.Cut
			case isWrite(h) && armed.take():
				dead.Store(portal)
				return memtarget.Late
			}
			return memtarget.None
		}
	}
}

func controllers(t *memtarget.Target) { t.Controllers = true }

// withoutPorts removes the designators of the target port from VPD page 83H.
func withoutPorts(t *memtarget.Target) {
	t.AlterData = func(cdb, out []byte) []byte {
		if cdb[0] == inquiry && cdb[2] == pageID {
			out[3] = 12
			return out[:16]
		}
		return out
	}
}

// requireNoLateWrite writes a sector twice, the first time by a path that fails.
func requireNoLateWrite(t *testing.T, target *memtarget.Target, d *Disk, armed *once) {
	armed.Store(true)
	require.NoError(t, block.WriteAt(d, sectorOf(1), 0))
	require.NoError(t, block.WriteAt(d, sectorOf(2), 0))
	require.Zero(t, target.ExecuteLate(), "the target still has the first write")
	require.EqualValues(t, 2, firstByte(target))
}

// TestLateWriteAtOtherController has portals with equal portal group tags. A login at one
// ends a session at the other only if they are the same target port.
func TestLateWriteAtOtherController(t *testing.T) {
	for name, x := range map[string]struct {
		kind   []func(*memtarget.Target)
		resets int
	}{
		"one port":                  {nil, 0},
		"two controllers":           {[]func(*memtarget.Target){controllers}, 1},
		"that do not name the port": {[]func(*memtarget.Target){controllers, withoutPorts}, 1},
	} {
		simulate(t, name, func(t *testing.T) {
			var armed once
			target, c := newTarget(t, 2, append(x.kind, lateThenDead(&armed))...)
			d := open(t, c)
			eventually(t, d, "active", "active")
			requireNoLateWrite(t, target, d, &armed)
			require.Equal(t, x.resets, target.Resets())
		})
	}
}

// TestLateWriteBehindMovedAddress has the only portal's address move to another controller.
func TestLateWriteBehindMovedAddress(t *testing.T) {
	for name, kind := range map[string]func(*memtarget.Target){"same tag": controllers, "other tag": groups} {
		simulate(t, name, func(t *testing.T) {
			var armed once
			target, c := newTarget(t, 2, kind, lateThenDead(&armed))
			var dials atomic.Int64
			portals := c.Portals
			c.Portals = portals[:1]
			c.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
				return san.Dial(ctx, network, portals[min(dials.Add(1)-1, 1)])
			}
			requireNoLateWrite(t, target, open(t, c), &armed)
		})
	}
}

// prefer makes one port the optimized one, and waits until the disk knows.
func prefer(t *testing.T, target *memtarget.Target, d *Disk, portal int) {
	want := make([]string, len(d.Paths()))
	for i := range want {
		want[i] = "slower"
		if i == portal {
			want[i] = "active"
			target.SetState(i, stateOptimized)
		} else {
			target.SetState(i, stateNonOptimized)
		}
	}
	eventually(t, d, want...)
}

// TestResetReachesAllPaths has a write in the task set of each of two paths when a third
// one fails and the LUN is reset. The reset ends them without a status.
func TestResetReachesAllPaths(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var next atomic.Int64
		target, c := newTarget(t, 3, groups, misbehave(func(h *pdu.Header) memtarget.Fault {
			if isWrite(h) {
				return memtarget.Fault(next.Swap(int64(memtarget.None)))
			}
			return memtarget.None
		}))
		c.timeouts.Command = time.Hour
		target.SetState(0, stateOptimized)
		d := open(t, c)
		var done []answers
		for portal, fault := range []memtarget.Fault{memtarget.Lose, memtarget.Lose, memtarget.Stall} {
			prefer(t, target, d, portal)
			next.Store(int64(fault))
			done = append(done, startWrite(d, 1))
		}
		time.Sleep(2 * c.timeouts.NopTimeout)
		for _, write := range done {
			require.Len(t, write, 1)
			require.NoError(t, (<-write).Err)
		}
		require.Equal(t, 1, target.Resets())
		require.Equal(t, 4, target.Logins(), "only the path that failed has logged in again")
	})
}

// TestResetByAnotherInitiator learns from a unit attention that its commands are gone.
func TestResetByAnotherInitiator(t *testing.T) {
	for name, code := range map[string]uint16{"reset": 0x2903, "commands cleared": 0x2f00} {
		simulate(t, name, func(t *testing.T) {
			var armed once
			target, c := newTarget(t, 1, misbehave(func(h *pdu.Header) memtarget.Fault {
				if h.Op() == pdu.Command && h[32] != testUnitReady && armed.take() {
					return memtarget.Lose
				}
				return memtarget.None
			}))
			c.timeouts = scsi.DiskTimeouts
			d := open(t, c)
			for _, command := range []func() error{
				func() error { return block.WriteAt(d, sectorOf(1), 0) },
				func() error { return d.CompareAndWrite(t.Context(), 0, sectorOf(1), sectorOf(2)) },
				func() error { return d.Fence(t.Context(), 7) },
			} {
				armed.Store(true)
				time.AfterFunc(time.Millisecond, func() { target.Attention(code) })
				require.NoError(t, command())
				require.Equal(t, 1, target.Logins())
			}
		})
	}
}

// TestCompareAndWriteLosesItsStatus has a reset come between the write and its status.
func TestCompareAndWriteLosesItsStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var refuse refusals
		_, c := newTarget(t, 1, refuse.install)
		d := open(t, c)
		refuse.next(1, compareAndWrite, memtarget.Status{Status: statusAborted, Done: true})
		require.NoError(t, d.CompareAndWrite(t.Context(), 0, sectorOf(0), sectorOf(1)))
	})
}
