package pool

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
)

// mergeBed is a pool whose merges the test runs. Extent 1 of its volume a is partial, between its neighbours, and
// the snapshot a@1 keeps the parent.
type mergeBed struct {
	*Pool
	t             *testing.T
	disk          *resizedDisk
	want          content
	child, parent uint32
}

// resizedDisk reports another size, unless that is 0.
type resizedDisk struct {
	faulty.Injector
	size uint64
}

func (d *resizedDisk) Info() block.Info {
	info := d.Injector.Info()
	if d.size != 0 {
		info.Size = d.size
	}
	return info
}

func onMergeBed(t *testing.T, test func(*mergeBed)) {
	eachKind(t, func(t *testing.T, k poolKind) {
		synctest.Test(t, func(t *testing.T) {
			b := &mergeBed{t: t, want: content{}, disk: &resizedDisk{}}
			b.disk.Disk = faulty.New(k.empty(t, small), faulty.Options{Plain: true})
			b.Pool = k.mustOpen(t, b.disk)
			b.merger.stop()
			b.apply(fresh("a", 4*wide), write("a", 1, 0, 3*wide), snapshot("a"),
				write("a", 2, 0, wide), write("a", 3, wide+512, 512), write("a", 4, 2*wide, wide))
			b.child, b.parent = b.extentOf("a", 1), b.extentOf("a@1", 1)
			test(b)
			b.check(t)
			require.Equal(t, b.want, read(t, b.Pool))
			require.NoError(t, b.Close())
			require.Equal(t, b.want, read(t, k.mustOpen(t, b.disk.Disk)))
		})
	})
}

func (b *mergeBed) apply(list ...step) { b.want.apply(b.t, b.Pool, list...) }

func (b *mergeBed) extentOf(name string, n uint32) uint32 {
	return b.meta.state.byName(name).slot(n) - 1
}

func (b *mergeBed) snapshot(name string) {
	require.NoError(b.t, b.Snapshot(Pair{"a", name}))
	b.want[name] = b.want["a"]
}

func (b *mergeBed) mergeDown(extent uint32) bool {
	b.merger.mu.Lock()
	defer b.merger.mu.Unlock()
	_, ok := b.merger.mergeDown(extent)
	return ok
}

// mergeDuring merges the child down, and calls f while the copy is in flight.
func (b *mergeBed) mergeDuring(f func()) bool {
	b.disk.Hold(func(r *block.Request) bool { return r.Op == block.Write && r.Offset == b.at(b.parent) })
	done := make(chan bool)
	go func() { done <- b.mergeDown(b.child) }()
	synctest.Wait()
	require.Equal(b.t, 1, b.disk.Held())
	f()
	b.disk.Release()
	return <-done
}

// requireRefused checks that a merge fails before it writes.
func (b *mergeBed) requireRefused(extent uint32) {
	b.t.Helper()
	synctest.Wait()
	before := b.disk.Count(block.Write)
	require.False(b.t, b.mergeDown(extent))
	require.Equal(b.t, before, b.disk.Count(block.Write))
}

func (b *mergeBed) fits() bool {
	r, all := b.meta.state.referrersOf(b.child, 1, 0)
	require.True(b.t, all)
	return b.merger.fits(r, 1, b.child, b.parent)
}

func TestMergeDownNeedsAParentOfItsOwn(t *testing.T) {
	onMergeBed(t, func(b *mergeBed) {
		x := b.meta.state.partials.get(b.child)
		require.False(b.t, b.merger.prefersDown(x))
		require.False(b.t, b.fits())
		_, release := b.merger.pin(b.child, x)
		require.Nil(b.t, release)
		b.requireRefused(b.child)

		b.apply(write("a", 5, 3*wide+512, 512), remove("a@1"))
		require.Equal(b.t, 2, b.PartialExtents())
		b.requireRefused(b.extentOf("a", 3)) // its parent is a hole
		b.requireRefused(b.extentOf("a", 0)) // it is whole
		require.True(b.t, b.mergeDown(b.child))
		require.Equal(b.t, b.parent, b.extentOf("a", 1))
	})
}

func TestMergeDownCopiesTheSmallerPart(t *testing.T) {
	onMergeBed(t, func(b *mergeBed) {
		b.apply(write("a", 5, wide+minGranule, 2*minGranule), remove("a@1"))
		b.requireRefused(b.child)
	})
}

// A write has added a granule since the merger chose what to copy.
func TestPinRefusesAnExtentThatHasChanged(t *testing.T) {
	onMergeBed(t, func(b *mergeBed) {
		x := b.meta.state.partials.get(b.child)
		b.apply(remove("a@1"), write("a", 5, wide+minGranule, 512))
		_, release := b.merger.pin(b.child, x)
		require.Nil(b.t, release)
	})
}

// A capture is in no list of volumes, so its map cannot be changed.
func TestMergeDownLeavesACapturedExtent(t *testing.T) {
	for _, sharesLeaf := range []bool{true, false} {
		for _, duringCopy := range []bool{false, true} {
			onMergeBed(t, func(b *mergeBed) {
				b.apply(remove("a@1"))
				var c *Capture
				capture := func() {
					var err error
					c, err = b.Capture(Pair{"a", "a@late"})
					require.NoError(b.t, err)
					b.want["a@late"] = b.want["a"]
					if !sharesLeaf {
						b.apply(write("a", 5, 0, wide))
					}
				}
				if duringCopy {
					require.False(b.t, b.mergeDuring(capture))
				} else {
					capture()
					b.requireRefused(b.child)
				}
				require.NoError(b.t, c.Commit())
			})
		}
	}
}

func TestMergeDownKeepsTheChildIfItsCopyFails(t *testing.T) {
	onMergeBed(t, func(b *mergeBed) {
		b.apply(remove("a@1"))
		require.False(b.t, b.mergeDuring(func() { b.disk.Fail(block.ErrMedium) }))
		b.disk.Fail(nil)
	})
}

func TestMergeDownEndsWhenItsVolumeIsDeleted(t *testing.T) {
	onMergeBed(t, func(b *mergeBed) {
		b.apply(remove("a@1"))
		require.False(b.t, b.mergeDuring(func() { b.apply(remove("a")) }))
	})
}

// The holder of the range may be waiting for the merger.
func TestMergeDownDoesNotWaitForAWriter(t *testing.T) {
	onMergeBed(t, func(b *mergeBed) {
		b.apply(remove("a@1"))
		d := use(b.t, b.Pool, "a")
		held := d.change.Acquire(1, 1, nil)
		b.requireRefused(b.child)
		d.change.Release(held)
		require.True(b.t, b.mergeDown(b.child))
		require.NoError(b.t, d.Close())
	})
}

// The write goes to the child in place, so a copy before its end would miss it.
func TestMergeDownWaitsForWritesInFlight(t *testing.T) {
	onMergeBed(t, func(b *mergeBed) {
		b.apply(remove("a@1"))
		d := use(b.t, b.Pool, "a")
		b.disk.Hold(func(r *block.Request) bool { return r.Op == block.Write && r.Offset == b.at(b.child) })
		written, merged := make(chan error), make(chan bool)
		go func() { written <- block.WriteAt(d, fill(5, 512), wide) }()
		synctest.Wait()
		go func() { merged <- b.mergeDown(b.child) }()
		synctest.Wait()
		b.disk.Release()
		require.NoError(b.t, <-written)
		require.True(b.t, <-merged)
		copy(b.want["a"][wide:], fill(5, 512))
		require.NoError(b.t, d.Close())
	})
}

func TestMergeDownReplacesEachReferenceOnce(t *testing.T) {
	onMergeBed(t, func(b *mergeBed) {
		b.snapshot("a@x")
		b.snapshot("a@same-leaf")
		b.apply(write("a", 5, 0, wide))
		b.snapshot("a@other-leaf")
		b.apply(write("a", 6, wide+minGranule, 512))
		b.snapshot("a@child")
		b.apply(write("a", 7, wide+2*minGranule, 512), remove("a@1"))
		s := b.meta.state
		r, all := s.referrersOf(b.child, 1, 0)
		require.True(b.t, all)
		require.Equal(b.t, referrers{[]*volume{s.byName("a@x"), s.byName("a@same-leaf"), s.byName("a@other-leaf")}, []uint32{b.extentOf("a@child", 1)}}, r)

		frozen := s.byName("a@x").leaf(1)
		slots := frozen.slots
		require.True(b.t, b.mergeDown(b.child))
		require.Equal(b.t, slots, frozen.slots, "a frozen leaf is read without a lock")
	})
}

// The parent splits a run in three in each snapshot.
func TestMergeDownNeedsRoomInTheJournal(t *testing.T) {
	onMergeBed(t, func(b *mergeBed) {
		leaveRoom := func(enough bool) {
			s := b.meta.state
			if b.elastic != nil {
				b.disk.size = b.grower.worstCase(0, 4)
				if !enough {
					b.disk.size--
				}
				s.partials.limit = map[bool]int{false: 100}[enough] // it does not count
			} else {
				s.partials.limit = 2
				if !enough {
					s.partials.limit = 0
				}
			}
		}
		b.apply(remove("a@1"))
		b.snapshot("a@x")
		leaveRoom(false)
		require.True(b.t, b.fits(), "two runs take the room of the partial extent")
		b.disk.size = 0

		require.False(b.t, b.mergeDuring(func() {
			b.snapshot("a@y")
			leaveRoom(false)
		}))
		b.requireRefused(b.child)
		leaveRoom(true)
		require.True(b.t, b.mergeDown(b.child))
		b.disk.size = 0
	})
}
