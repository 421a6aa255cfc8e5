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

// owner is a disk with two paths that has reserved its LUN with key 5.
type owner struct {
	*Disk
	target *memtarget.Target
	config Config
	lost   chan error // from OnFenced
}

func newOwner(t *testing.T, change ...func(*memtarget.Target)) *owner {
	o := &owner{lost: make(chan error, 9)}
	o.target, o.config = newTarget(t, 2, append(change, groups)...)
	o.config.timeouts = scsi.DiskTimeouts
	o.Disk = open(t, o.config)
	eventually(t, o.Disk, "active", "active")
	require.NoError(t, o.Fence(t.Context(), 5))
	o.OnFenced(func(err error) { o.lost <- err })
	synctest.Wait()
	return o
}

// rival opens the LUN as another node.
func (o *owner) rival(t *testing.T) *Disk {
	c := o.config
	c.Initiator = "iqn.2026-01.org.example:node2"
	return open(t, c)
}

func withoutAPTPL(t *memtarget.Target) { t.WithoutAPTPL = true }

// requireFenced checks that a write fails at once and does not land.
func (o *owner) requireFenced(t *testing.T) {
	t.Helper()
	write := startWrite(o.Disk, 0xff)
	require.Len(t, write, 1, "the write waits")
	require.ErrorIs(t, (<-write).Err, block.ErrFenced)
	require.NotEqualValues(t, 0xff, firstByte(o.target))
}

func TestReservationOutlivesRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOwner(t)
		o.target.Restart()
		require.NoError(t, block.WriteAt(o, sectorOf(1), 0))
		require.EqualValues(t, 5, fences(t, o.Disk).Owner)
		require.Empty(t, o.lost)
	})
}

// TestLoserKeepsAPTPL has a node take its registration back after it lost a race. APTPL is
// one setting for the whole LUN, which that must not turn off.
func TestLoserKeepsAPTPL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := loseRace(t, func(o *owner) { require.ErrorIs(t, o.Fence(t.Context(), 6, 5), block.ErrFenced) })
		o.target.Restart()
		require.Equal(t, block.Fences{Owner: 7, Keys: []uint64{7}}, fences(t, o.Disk))
	})
}

// loseRace has another node preempt the owner just before its next registration arrives.
func loseRace(t *testing.T, register func(*owner)) *owner {
	var armed once
	var two *Disk
	o := newOwner(t, func(target *memtarget.Target) {
		target.Override = func(_ int, cdb []byte) *memtarget.Status {
			if cdb[0] == reserveOut && armed.take() {
				if err := two.Fence(t.Context(), 7, 5); err != nil {
					t.Error(err)
				}
			}
			return nil
		}
	})
	two = o.rival(t)
	synctest.Wait()
	armed.Store(true)
	register(o)
	require.False(t, armed.Load())
	return o
}

// TestPreemptedWhileRegistering leaves no registration behind by which the loser could write.
func TestPreemptedWhileRegistering(t *testing.T) {
	for name, register := range map[string]func(*owner){
		"new key":  func(o *owner) { _ = o.Fence(context.Background(), 6, 5) },
		"same key": func(o *owner) { _ = o.Fence(context.Background(), 5) },
		"reconnect": func(o *owner) {
			logout(o.Session(0))
			time.Sleep(time.Second)
		},
	} {
		simulate(t, name, func(t *testing.T) {
			o := loseRace(t, register)
			o.requireFenced(t)
			require.Len(t, o.lost, 1)
			require.Equal(t, block.Fences{Owner: 7, Keys: []uint64{7}}, fences(t, o.Disk))
		})
	}
}

// TestFailedFence does not register the old key again for a node that has lost the LUN, and
// keeps it for one that has not.
func TestFailedFence(t *testing.T) {
	simulate(t, "preempted", func(t *testing.T) {
		o := newOwner(t)
		require.NoError(t, o.rival(t).Fence(t.Context(), 7, 5))
		require.ErrorIs(t, o.Fence(t.Context(), 6, 5), block.ErrFenced)
		o.requireFenced(t)
		require.Len(t, o.lost, 1)
		require.Equal(t, block.Fences{Owner: 7, Keys: []uint64{7}}, fences(t, o.Disk))
	})
	simulate(t, "still the owner", func(t *testing.T) {
		var countdown atomic.Int64
		o := newOwner(t, func(target *memtarget.Target) {
			target.Override = func(_ int, cdb []byte) *memtarget.Status {
				if cdb[0] == reserveIn && countdown.Add(-1) == 0 {
					return &memtarget.Status{Status: statusCheck, Key: 4, Code: 0x4400}
				}
				return nil
			}
		})
		countdown.Store(3) // the first question after the new key was registered
		require.ErrorIs(t, o.Fence(t.Context(), 6, 5), block.ErrMedium)
		require.Equal(t, block.Fences{Owner: 5, Keys: []uint64{5}}, fences(t, o.Disk))
		require.NoError(t, block.WriteAt(o, sectorOf(1), 0))
		require.Empty(t, o.lost)
	})
}

// TestForgottenReservation holds writes after a restart of the target, until Fence.
func TestForgottenReservation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOwner(t, withoutAPTPL)
		for round := range byte(2) {
			o.target.Restart()
			write := startWrite(o.Disk, round+1)
			require.ErrorContains(t, <-o.lost, "has forgotten")
			time.Sleep(scsi.DiskTimeouts.NoPath / 2)
			require.Empty(t, write)
			require.Equal(t, round, firstByte(o.target))
			require.NoError(t, block.ReadAt(o, make([]byte, 512), 0))

			require.NoError(t, o.Fence(t.Context(), 5))
			require.NoError(t, (<-write).Err)
			require.Equal(t, round+1, firstByte(o.target))
			require.Equal(t, block.Fences{Owner: 5, Keys: []uint64{5}}, fences(t, o.Disk))
		}
		o.target.Shut(0) // the other path is registered too
		time.Sleep(scsi.DiskTimeouts.NoPath)
		require.NoError(t, block.WriteAt(o, sectorOf(3), 0))
		require.Empty(t, o.lost)
	})
}

// TestHeldWritesFail has the hold end in every way but Fence with the same key.
func TestHeldWritesFail(t *testing.T) {
	for name, end := range map[string]func(*testing.T, *owner){
		"time":        func(*testing.T, *owner) { time.Sleep(scsi.DiskTimeouts.NoPath) },
		"Unfence":     func(t *testing.T, o *owner) { require.NoError(t, o.Unfence(t.Context())) },
		"Close":       func(t *testing.T, o *owner) { require.NoError(t, o.Close()) },
		"another key": func(t *testing.T, o *owner) { require.NoError(t, o.Fence(t.Context(), 6)) },
		"another node": func(t *testing.T, o *owner) {
			require.NoError(t, o.rival(t).Fence(t.Context(), 7))
			time.Sleep(scsi.DiskTimeouts.Stagger)
		},
		"Fence comes too late": func(t *testing.T, o *owner) {
			require.NoError(t, o.rival(t).Fence(t.Context(), 7))
			require.ErrorIs(t, o.Fence(t.Context(), 5), block.ErrFenced)
		},
	} {
		simulate(t, name, func(t *testing.T) {
			o := newOwner(t, withoutAPTPL)
			o.target.Restart()
			<-o.lost
			write := startWrite(o.Disk, 1)
			require.Empty(t, write)
			end(t, o)
			synctest.Wait()
			require.Len(t, write, 1)
			require.ErrorIs(t, (<-write).Err, block.ErrFenced)
			require.Zero(t, firstByte(o.target))
			require.Empty(t, o.lost, "one loss is told once")
		})
	}
}

// TestPreemptedAndFreed has the next owner come and go before the first one notices. The
// LUN would take anybody's write by then.
func TestPreemptedAndFreed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOwner(t)
		two := o.rival(t)
		require.NoError(t, two.Fence(t.Context(), 7, 5))
		require.NoError(t, two.Unfence(t.Context()))
		o.requireFenced(t)
		require.Len(t, o.lost, 1)
		require.ErrorIs(t, o.CompareAndWrite(t.Context(), 0, sectorOf(0), sectorOf(1)), block.ErrFenced)
	})
}

// TestWriteUnderWayAtLoss does not send a write again whose path failed after the loss.
func TestWriteUnderWayAtLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var armed once
		o := newOwner(t, misbehave(func(h *pdu.Header) memtarget.Fault {
			if isWrite(h) && armed.take() {
				return memtarget.Lose
			}
			return memtarget.None
		}))
		armed.Store(true)
		write := startWrite(o.Disk, 1)
		two := o.rival(t)
		require.NoError(t, two.Fence(t.Context(), 7, 5))
		<-o.lost
		require.NoError(t, two.Unfence(t.Context()))
		o.target.Drop()
		require.ErrorIs(t, (<-write).Err, block.ErrFenced)
		require.Zero(t, firstByte(o.target))
	})
}

func TestOnFenced(t *testing.T) {
	simulate(t, "without a unit attention or a request", func(t *testing.T) {
		o := newOwner(t)
		o.target.Unit.ForgetFences()
		time.Sleep(scsi.DiskTimeouts.Poll)
		synctest.Wait()
		require.Len(t, o.lost, 1)
	})
	simulate(t, "by a reservation conflict", func(t *testing.T) {
		o := newOwner(t)
		o.target.Unit.ForgetFences()
		require.NoError(t, o.rival(t).Fence(t.Context(), 7))
		o.requireFenced(t)
		require.Len(t, o.lost, 1)
	})
	simulate(t, "by a reservation of another type", func(t *testing.T) {
		var exclusive atomic.Bool
		o := newOwner(t, func(target *memtarget.Target) {
			target.AlterData = func(cdb, out []byte) []byte {
				if cdb[0] == reserveIn && cdb[1] == 1 && exclusive.Load() {
					out[21] = 1
				}
				return out
			}
		})
		exclusive.Store(true)
		o.target.Drop()
		time.Sleep(time.Second)
		require.Len(t, o.lost, 1)
	})
	simulate(t, "set after the loss", func(t *testing.T) {
		o := newOwner(t, withoutAPTPL)
		o.target.Restart()
		<-o.lost
		o.OnFenced(func(err error) { o.lost <- err })
		synctest.Wait()
		require.Len(t, o.lost, 1)
	})
	simulate(t, "calls Fence", func(t *testing.T) {
		o := newOwner(t, withoutAPTPL)
		o.OnFenced(func(error) { o.lost <- o.Fence(t.Context(), 5) })
		o.target.Restart()
		require.NoError(t, block.WriteAt(o, sectorOf(1), 0))
		require.NoError(t, <-o.lost)
	})
	simulate(t, "calls Close", func(t *testing.T) {
		o := newOwner(t, withoutAPTPL)
		o.OnFenced(func(error) { o.lost <- o.Close() })
		o.target.Restart()
		require.NoError(t, <-o.lost)
		require.ErrorIs(t, o.Fence(t.Context(), 5), block.ErrGone)
	})
}

// TestConflictsWithoutEnd gives up a LUN that names this node as its owner and refuses its writes.
func TestConflictsWithoutEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var refuse refusals
		o := newOwner(t, refuse.install)
		refuse.next(1, write16, memtarget.Status{Status: statusConflict})
		require.NoError(t, block.WriteAt(o, sectorOf(1), 0), "one path had lost its registration")
		refuse.next(1000, write16, memtarget.Status{Status: statusConflict})
		o.requireFenced(t)
		require.Len(t, o.lost, 1)
	})
}

// TestFenceWithUnavailablePort skips a port that takes no commands about reservations, and
// registers by it when it is back.
func TestFenceWithUnavailablePort(t *testing.T) {
	for name, state := range map[string]byte{"unavailable": stateUnavailable, "in transition": stateTransitioning} {
		for down := range 2 {
			simulate(t, name, func(t *testing.T) {
				target, c := newTarget(t, 2, groups)
				c.timeouts = scsi.DiskTimeouts
				target.SetState(1, stateOptimized)
				d := open(t, c)
				eventually(t, d, "active", "active")
				d.OnFenced(func(err error) { t.Error(err) })
				target.SetState(down, state)
				require.NoError(t, d.Fence(t.Context(), 7))
				require.NoError(t, block.WriteAt(d, sectorOf(1), 0))
				target.Drop()
				time.Sleep(scsi.DiskTimeouts.Poll)
				require.Equal(t, "standby", states(d)[down])

				target.SetState(down, stateOptimized)
				target.SetState(1-down, stateUnavailable)
				require.NoError(t, block.WriteAt(d, sectorOf(2), 0))
				require.NoError(t, d.Unfence(t.Context()))
				require.Equal(t, block.Fences{}, fences(t, d))
			})
		}
	}
}

// The write is older than the writes of the owner in between.
func TestFenceFailsAWriteThatWaitedThroughAnotherOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, cut := &owner{}, new(atomic.Bool)
		o.target, o.config = newTarget(t, 2, groups)
		o.config.timeouts = scsi.DiskTimeouts
		c := o.config
		c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			if cut.Load() {
				return nil, net.ErrClosed
			}
			return san.Dial(ctx, network, address)
		}
		o.Disk = open(t, c)
		eventually(t, o.Disk, "active", "active")
		require.NoError(t, o.Fence(t.Context(), 5))
		cut.Store(true)
		o.target.Drop()
		synctest.Wait()
		write := startWrite(o.Disk, 0xff)
		require.NoError(t, o.rival(t).Fence(t.Context(), 6, 5))
		require.Empty(t, write)

		time.AfterFunc(time.Second, func() { cut.Store(false) })
		require.NoError(t, o.Fence(t.Context(), 7, 6))
		require.ErrorIs(t, (<-write).Err, block.ErrFenced)
		require.NotEqualValues(t, 0xff, firstByte(o.target))
	})
}

// TestFenceOutlastsReconnects has the paths come and go while Fence waits for a usable port.
func TestFenceOutlastsReconnects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOwner(t)
		o.target.SetState(0, stateUnavailable)
		o.target.SetState(1, stateUnavailable)
		time.AfterFunc(time.Second, o.target.Drop)
		time.AfterFunc(2*time.Second, o.target.Drop)
		time.AfterFunc(3*time.Second, func() { o.target.SetState(1, stateOptimized) })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		require.NoError(t, o.Fence(ctx, 5))
		require.NoError(t, block.WriteAt(o, sectorOf(1), 0))
	})
}
