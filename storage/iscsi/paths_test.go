package iscsi

import (
	"bytes"
	"fmt"
	"slices"
	"sync"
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

// states returns the state of each path of a disk.
func states(d *Disk) (all []string) {
	for _, p := range d.Paths() {
		all = append(all, p.State)
	}
	return all
}

// eventually waits until the paths are in these states.
func eventually(t *testing.T, d *Disk, want ...string) {
	t.Helper()
	for end := time.Now().Add(max(10*time.Second, d.transport.config.timeouts.Connect)); !slices.Equal(want, states(d)); time.Sleep(5 * time.Millisecond) {
		require.True(t, time.Now().Before(end), "the paths are %v, want %v", d.Paths(), want)
	}
}

func groups(t *memtarget.Target) { t.Groups = true }

// TestFaultsOfPaths has several paths fail in all ways while they are in use.
func TestFaultsOfPaths(t *testing.T) {
	for name, fault := range map[string]memtarget.Fault{"cut": memtarget.Cut, "stall": memtarget.Stall, "late": memtarget.Late} {
		for _, shape := range []string{"", " groups", " sessions"} {
			simulate(t, name+shape, func(t *testing.T) {
				apart := shape != ""
				var count atomic.Int64
				target, c := newTarget(t, 3, func(target *memtarget.Target) { target.Groups = apart }, misbehave(func(h *pdu.Header) memtarget.Fault {
					if n := count.Add(1); n < 150 || n%331 != 0 || h.Op() != pdu.Command {
						return memtarget.None
					}
					return fault
				}))
				c.Log = nil
				if shape == " sessions" {
					c.Portals, c.Sessions = c.Portals[:2], 3
				}
				d := open(t, c)
				end := make(chan struct{})
				go func() {
					for ; ; time.Sleep(time.Millisecond) {
						select {
						case <-end:
							return
						default:
							target.ExecuteLate()
						}
					}
				}()
				disktest.Stress(t, d, 250)
				end <- struct{}{}
			})
		}
	}
}

// TestLateWrite has a path stall with a write that the target has received. It is done by
// the other path, and followed by another one to the same place. The first must not come
// late.
func TestLateWrite(t *testing.T) {
	for name, apart := range map[string]bool{"one group": false, "two groups": true} {
		simulate(t, name, func(t *testing.T) {
			var armed atomic.Bool
			target, c := newTarget(t, 2, func(target *memtarget.Target) { target.Groups = apart }, misbehave(func(h *pdu.Header) memtarget.Fault {
				if h.Op() == pdu.Command && h[32] == write16 && armed.Swap(false) {
					return memtarget.Late
				}
				return memtarget.None
			}))
			d := open(t, c)
			eventually(t, d, "active", "active")
			first, second := bytes.Repeat([]byte{1}, 512), bytes.Repeat([]byte{2}, 512)
			armed.Store(true)
			require.NoError(t, block.WriteAt(d, first, 512))
			require.NoError(t, block.WriteAt(d, second, 512))
			require.Zero(t, target.ExecuteLate(), "the target still has the first write")
			got := make([]byte, 512)
			require.NoError(t, block.ReadAt(d, got, 512))
			require.Equal(t, second, got)
			eventually(t, d, "active", "active")
		})
	}
}

// TestDeadPath has requests under way all the time while a portal is lost for good.
func TestDeadPath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target, c := newTarget(t, 2)
		d := open(t, c)
		eventually(t, d, "active", "active")
		target.Shut(0)
		disktest.Stress(t, d, 50)
		eventually(t, d, "down", "active")
		time.Sleep(quick.Retry) // for an attempt to connect
		require.Contains(t, d.Paths()[0].Why, "refused")
	})
}

// TestPathsShareTheLoad: reads, which keep no sender busy, are spread over equal paths.
func TestPathsShareTheLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stall atomic.Bool
		_, c := newTarget(t, 3, misbehave(func(*pdu.Header) memtarget.Fault {
			if stall.Load() {
				time.Sleep(time.Millisecond)
			}
			return memtarget.None
		}))
		d := open(t, c)
		eventually(t, d, "active", "active", "active")
		stall.Store(true)
		var done sync.WaitGroup
		var batch []*block.Request
		for range 15 {
			done.Add(1)
			batch = append(batch, &block.Request{Op: block.Read, Length: 32 << 10, Pieces: [][]byte{make([]byte, 32<<10)}, Done: counted{&done}})
		}
		d.Submit(0, batch)
		synctest.Wait()
		loads := []int{load(d.Session(0)), load(d.Session(1)), load(d.Session(2))}
		done.Wait()
		require.GreaterOrEqual(t, slices.Min(loads), imbalance, "%v", loads)
	})
}

// load returns the bytes that a session has in flight.
func load(s *scsi.Session) (bytes int) {
	s.Lock()
	defer s.Unlock()
	for _, c := range s.Link().(*session).commands {
		if c.active {
			bytes += int(c.n)
		}
	}
	return bytes
}

type counted struct{ *sync.WaitGroup }

func (c counted) Complete(*block.Request, bool) { c.Done() }

// TestNoPath loses all paths. Requests wait, then fail, and are taken again.
func TestNoPath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mute atomic.Bool
		target, c := newTarget(t, 1, misbehave(func(*pdu.Header) memtarget.Fault {
			if mute.Load() {
				return memtarget.Cut
			}
			return memtarget.None
		}))
		c.timeouts.NoPath = 300 * time.Millisecond
		d := open(t, c)
		mute.Store(true)
		target.Drop()
		begin := time.Now()
		err := block.WriteAt(d, make([]byte, 512), 0)
		require.ErrorIs(t, err, ErrNoPath)
		require.ErrorIs(t, err, block.ErrGone)
		require.Equal(t, c.timeouts.NoPath, time.Since(begin))
		begin = time.Now()
		require.ErrorIs(t, block.ReadAt(d, make([]byte, 512), 0), ErrNoPath)
		require.Zero(t, time.Since(begin), "it does not wait again")
		mute.Store(false)
		eventually(t, d, "active")
		require.NoError(t, block.WriteAt(d, make([]byte, 512), 0))
	})
}

// TestCloseWhileLost leaves nobody behind who waits for a path.
func TestCloseWhileLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target, c := newTarget(t, 1)
		c.timeouts.NoPath = 50 * time.Millisecond
		logged := make(chan string, 99)
		c.Log = func(format string, args ...any) { logged <- fmt.Sprintf(format, args...) }
		d := open(t, c)
		target.Close()
		require.Contains(t, <-logged, "lost the path")
		require.NoError(t, d.Close())
		for len(logged) > 0 {
			<-logged
		}
		time.Sleep(2 * c.timeouts.NoPath)
		require.Empty(t, logged)
	})
}

// TestStates follows the target's word about which of its ports are to be used.
func TestStates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target, c := newTarget(t, 3, groups)
		target.SetState(0, 2)
		target.SetState(1, 1)
		target.SetState(2, 3)
		d := open(t, c)
		eventually(t, d, "standby", "slower", "standby")
		disktest.Stress(t, d, 20)
		target.SetState(0, 0)
		eventually(t, d, "active", "slower", "standby")
		target.SetState(0, 2)
		target.SetState(1, 2)
		target.SetState(2, 0)
		disktest.Stress(t, d, 20)
		eventually(t, d, "standby", "standby", "active")
	})
}

// TestOtherUnit has a portal lead to another disk.
func TestOtherUnit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := newTarget(t, 1)
		_, other := newTarget(t, 1, func(target *memtarget.Target) { target.Unit.Serial = "memory-2" })
		c.Portals = append(c.Portals, other.Portals...)
		d := open(t, c)
		require.Eventually(t, func() bool { return d.Paths()[1].Why != "" }, 5*time.Second, 5*time.Millisecond)
		require.Contains(t, d.Paths()[1].Why, "another disk")
		require.Equal(t, []string{"active", "down"}, states(d))
	})
}

// TestFirstPortalIsSilent opens a disk by the second portal when the first says nothing.
func TestFirstPortalIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := newTarget(t, 1)
		door := listen()
		defer door.Close()
		c.Portals = append([]string{door.Addr().String()}, c.Portals...)
		c.timeouts.Connect, c.timeouts.Stagger = time.Minute, 10*time.Millisecond
		d := open(t, c)
		require.Equal(t, []string{"down", "active"}, states(d))
		require.NoError(t, block.WriteAt(d, make([]byte, 512), 0))
	})
}

// TestAllPortsOnStandby sends nothing while no port takes requests. A request that was
// sent again and again would use up its retries, and fail at the next unit attention.
func TestAllPortsOnStandby(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var writes atomic.Int64
		target, c := newTarget(t, 1, misbehave(func(h *pdu.Header) memtarget.Fault {
			if h.Op() == pdu.Command && h[32] == write16 && writes.Add(1) > maxTries {
				return memtarget.Lose
			}
			return memtarget.None
		}))
		target.SetState(0, stateOptimized)
		d := open(t, c)
		target.SetState(0, 2)
		eventually(t, d, "standby")
		time.AfterFunc(time.Second, func() { target.SetState(0, stateOptimized) })
		time.AfterFunc(2*time.Second, func() { d.Abort(func(*block.Request) bool { return true }) })
		require.NoError(t, block.WriteAt(d, make([]byte, 512), 0))
		require.EqualValues(t, 1, writes.Load())
	})
}
