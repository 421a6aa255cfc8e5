package diskio_test

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/diskio/diskiotest"
	"ringo/memory"
	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/burst"
	"ringo/testkit/tier"
)

func TestPauseWaitsForTheDisk(t *testing.T) {
	onBoth(t, func(t *testing.T, r *rig) {
		r.boot()
		r.disk.Stall, r.disk.Deaf = true, true
		r.submit(0, false, 0, dataAt)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		require.ErrorContains(t, r.controller.Pause(ctx), "still in flight")
		time.AfterFunc(time.Millisecond, func() { r.disk.Release() })
		require.NoError(t, r.controller.Pause(t.Context()))
		r.expect(1, 1)

		r.submit(1, false, 0, dataAt)
		require.Zero(t, r.disk.Release(), "nothing begins while it is paused")
		require.NoError(t, r.controller.Resume())
		require.Equal(t, 1, r.disk.Release())
	})
}

// throttled is a disk whose requests wait for its limits.
type throttled struct{ *diskiotest.Disk }

func (d throttled) Recall(mine func(*block.Request) bool) { d.Abort(mine) }

func TestPauseDoesNotWaitForLimits(t *testing.T) {
	onBoth(t, func(t *testing.T, r *rig) {
		r.backend.Disk, r.disk.Stall = throttled{r.disk}, true
		r.boot()
		r.submit(0, true, 0, dataAt)
		start := time.Now()
		require.NoError(t, r.controller.Pause(t.Context()))
		require.Zero(t, time.Since(start))
	})
}

// frozen is a disk during a checkpoint.
type frozen struct {
	*diskiotest.Disk
	block.Freezer
}

func (frozen) Freeze() bool { return true }

func TestRequestOnAFrozenDiskIsSavedAsUnfinished(t *testing.T) {
	onBoth(t, func(t *testing.T, r *rig) {
		r.backend.Disk, r.disk.Stall, r.disk.Deaf = frozen{Disk: r.disk}, true, true
		r.boot()
		r.submit(0, true, 0, dataAt)
		r.migrate()
		require.Equal(t, 2, r.disk.Release(), "one from each side")
		r.expect(1, 1)
	})
}

func TestResetInFlight(t *testing.T) {
	onBoth(t, func(t *testing.T, r *rig) {
		r.boot()
		r.disk.Stall = true
		r.submit(0, true, 0, dataAt)
		r.stop()
		require.True(t, r.idle())
		r.start()
		r.Clock.Advance(time.Minute)
		require.Zero(t, r.disk.Release(), "an aborted write is not repeated")

		r.disk.Deaf = true
		r.submit(0, true, 0, dataAt)
		r.stop()
		require.False(t, r.idle())
		r.start() // without waiting
		r.submit(0, true, 8, dataAt)
		require.Equal(t, 1, r.disk.Release(), "the new write cannot overtake the old one")
		r.expect(0, 1)
		r.Settle()
		r.disk.Release()
		r.expect(1, 1)
		require.Equal(t, []string{"write 0+4096", "write 4096+4096"}, r.disk.Done())
	})
}

func TestHold(t *testing.T) {
	onBoth(t, func(t *testing.T, r *rig) {
		var told []error
		r.backend.Hold, r.backend.OnHold = true, func(err error) { told = append(told, err) }
		r.boot()
		r.disk.Err = block.ErrNoSpace
		r.submit(0, true, 0, dataAt)
		r.Clock.Advance(2 * time.Second)
		require.Equal(t, []error{block.ErrNoSpace, block.ErrNoSpace, block.ErrNoSpace}, told)
		r.migrate()
		r.expect(0, 1)
		r.disk.Err = nil
		r.Clock.Advance(time.Second)
		r.expect(1, 1)

		r.submit(0, true, 1<<40, dataAt)
		_, failed := r.reap(1)
		require.True(t, failed, "a request that is wrong is not held")
	})
}

func TestHoldIfFull(t *testing.T) {
	onBoth(t, func(t *testing.T, r *rig) {
		released, reported := 0, 0
		r.backend.HoldIfFull = true
		r.backend.OnRelease = func() { released++ }
		r.backend.OnReport = func(error) { reported++ }
		r.boot()
		r.disk.Err = block.ErrNoSpace
		r.submit(0, true, 0, dataAt)
		r.Clock.Advance(time.Minute)
		r.expect(0, 1)
		require.Zero(t, released)
		r.disk.Err = nil
		r.Clock.Advance(time.Second)
		r.expect(1, 1)

		r.disk.Err = block.ErrMedium
		r.submit(0, true, 0, dataAt)
		_, failed := r.reap(1)
		require.True(t, failed)
		require.Equal(t, []int{1, 1}, []int{released, reported})
	})
}

func TestWaitsForBusMaster(t *testing.T) {
	onBoth(t, func(t *testing.T, r *rig) {
		r.boot()
		r.SetMaster(false)
		r.submit(0, false, 0, dataAt)
		require.Empty(t, r.disk.Done())
		r.SetMaster(true)
		r.expect(1, 1)
	})
}

// Without a budget, large requests go to the disk until one passes the allowance; with one, all do.
func TestBudget(t *testing.T) {
	pages := make([]memory.GPA, 256)
	for i := range pages {
		pages[i] = dataAt + 2*page*memory.GPA(i)
	}
	for limit, together := range map[uint64]int{0: 2, mib: 8} {
		onBoth(t, func(t *testing.T, r *rig) {
			r.Host.Budget = budget.Fixed(limit)
			r.boot()
			r.disk.Stall = true
			for tag := range 8 {
				r.submit(tag, false, 0, pages...)
			}
			for range 8 / together {
				require.Equal(t, together, r.disk.Release())
				r.Settle()
			}
			r.expect(0xFF, 0xFF)
			require.Equal(t, limit != 0, r.Host.Budget.Used() != 0)
			r.Clock.Advance(time.Second)
			require.Zero(t, r.Host.Budget.Used())
		})
	}
}

// instant is a disk that does nothing, without allocating.
type instant struct{ block.Disk }

func (instant) Submit(_ int, batch []*block.Request) {
	for _, r := range batch {
		r.Finish(nil, false)
	}
}

func TestCommandsDoNotAllocate(t *testing.T) {
	onBoth(t, func(t *testing.T, r *rig) {
		r.backend.Disk = instant{r.disk}
		r.boot()
		for range 64 { // all entries of a queue
			r.submit(0, false, 0, dataAt)
			r.expect(1, 1)
		}
		bars, value, n := r.controller.Function().BARs, []byte{1, 0, 0, 0}, byte(0)
		require.Zero(t, testing.AllocsPerRun(100, func() {
			if r.kind == "ahci" {
				bars[5].Handler.Write(0x134, value)
				bars[5].Handler.Write(0x138, value)
				return
			}
			n++
			value[0] = n % 64
			bars[0].Handler.Write(0x1008, value)
			bars[0].Handler.Write(0x100C, value)
		}))
	})
}

func TestPanicEndsOnlyTheVM(t *testing.T) {
	onBoth(t, func(t *testing.T, r *rig) {
		var failed []any
		r.Host.Failed = func(device string, reason any, _ []byte) { failed = []any{device, reason} }
		r.backend.Hold, r.backend.OnHold = true, func(error) { panic("bug") }
		r.boot()
		r.disk.Stall, r.disk.Err = true, block.ErrGone
		r.submit(0, false, 0, dataAt)
		r.disk.Release()
		require.Equal(t, []any{r.kind, "bug"}, failed)
		r.submit(1, false, 0, dataAt)
		require.Zero(t, r.disk.Release())
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		require.NoError(t, r.controller.Pause(ctx), "so that the VM's memory is freed")
	})
}

// TestRandom reads and writes over a disk that stalls and fails, with pauses and migrations. Each
// tag has a block of its own, which must read as it was last written.
func TestRandom(t *testing.T) {
	for seed := range tier.Pick[uint64](2, 4, 200) {
		onBoth(t, func(t *testing.T, r *rig) {
			random := rand.New(rand.NewPCG(seed, 0))
			r.backend.Hold = true
			r.boot()
			var outstanding uint32
			var versions [32]byte
			want := func(tag int) []byte { return diskiotest.Pattern(versions[tag], uint64(tag)*page, page) }
			reap := func() {
				done, failed := r.reap(outstanding)
				require.False(t, failed)
				for tag := range 32 {
					if done>>tag&1 != 0 {
						require.Equal(t, want(tag), r.Get(bufferOf(tag), page), "seed %d", seed)
						require.Equal(t, want(tag), r.disk.Content(uint64(tag)*page, page), "seed %d", seed)
					}
				}
				outstanding &^= done
			}
			for range 400 {
				switch n, tag := random.IntN(100), random.IntN(32); {
				case n < 65 && outstanding>>tag&1 == 0:
					data, write := make([]byte, page), n%2 == 0
					if write {
						versions[tag]++
						data = want(tag)
					}
					r.Put(bufferOf(tag), data)
					r.submit(tag, write, 8*uint64(tag), bufferOf(tag))
					outstanding |= 1 << tag
				case n < 75:
					reap()
				case n < 82:
					r.disk.Release()
				case n < 88:
					r.Clock.Advance(time.Second)
				case n < 96:
					r.disk.Stall, r.disk.Err = n&1 == 0, []error{block.ErrGone, nil, nil}[tag%3]
				case n < 99:
					require.NoError(t, r.controller.Pause(t.Context()))
					require.NoError(t, r.controller.Resume())
				default:
					r.migrate()
				}
			}
			r.disk.Stall, r.disk.Err = false, nil
			r.disk.Release()
			r.Clock.Advance(time.Second)
			reap()
			require.Zero(t, outstanding, "seed %d", seed)
		})
	}
}

// collector keeps the requests that it gets.
type collector struct {
	*diskiotest.Disk
	list []*block.Request
}

func (d *collector) Submit(_ int, batch []*block.Request) { d.list = append(d.list, batch...) }

func TestBurstIsPostedAtItsEnd(t *testing.T) {
	onBoth(t, func(t *testing.T, r *rig) {
		d := &collector{Disk: r.disk}
		r.backend.Disk = d
		r.boot()
		for tag := range 3 {
			r.submit(tag, false, 0, bufferOf(tag))
		}
		b := burst.Begin()
		b.Finish(d.list[0], nil)
		b.Finish(d.list[1], nil)
		r.expect(0, 0b111)
		b.End()
		r.expect(0b011, 0b111)

		b = burst.Begin()
		b.Finish(d.list[2], nil)
		require.NoError(t, r.controller.Pause(t.Context()), "the last request does not wait for the end")
		r.expect(0b100, 0b100)
		b.End()
	})
}
