package pool

import (
	"errors"
	"fmt"
	"maps"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
	"ringo/testkit/tier"
)

// openRewriting opens a pool that rewrites even a small state in the background.
func openRewriting(d block.Disk) (*Pool, error) {
	p, err := Open(d)
	if err == nil {
		p.commits.backgroundFrom = 0
	}
	return p, err
}

func TestPowerCutInABackgroundRewrite(t *testing.T) {
	tier.Long(t)
	list := []step{fresh("a", 20*minExtent), newJournal}
	for i := range 32 {
		list = append(list, write("a", byte(i+1), i%20*minExtent, 512), put("a", 0, (i+10)%20*minExtent, minExtent, block.WriteZeroes))
	}
	cutAtEachWrite(t, emptyPool(t, small), openRewriting, list)
}

// slowArea holds back the writes to a range until it is released.
type slowArea struct {
	block.Disk
	from, to uint64
	released chan struct{}
}

func (d *slowArea) Submit(queue int, batch []*block.Request) {
	if r := batch[0]; r.Op == block.Write && d.from <= r.Offset && r.Offset < d.to {
		<-d.released
	}
	d.Disk.Submit(queue, batch)
}

// heldRewrite is a pool whose background rewrite waits for its disk, and whose volume a has room for
// more first writes.
type heldRewrite struct {
	*testing.T
	*Pool
	content
	below   *faulty.Disk
	slow    *slowArea
	failIn  atomic.Int32 // the request that fails, from 1 on
	other   int          // the area that is written
	written int          // extents of a
}

func holdRewrite(t *testing.T, f func(*heldRewrite)) {
	synctest.Test(t, func(t *testing.T) {
		h := &heldRewrite{T: t, content: content{}}
		h.below = faulty.New(emptyPool(t, small), faulty.Options{Fail: func(*block.Request) error {
			if h.failIn.Add(-1) == 0 {
				return block.ErrMedium
			}
			return nil
		}})
		h.slow = &slowArea{Disk: h.below, released: make(chan struct{})}
		var err error
		h.Pool, err = Open(h.slow)
		require.NoError(t, err)
		for i := range 60 { // a state of more than its first block
			h.content.apply(t, h.Pool, fresh(fmt.Sprintf("%062d", i), 512))
		}
		h.content.apply(t, h.Pool, fresh("a", 100*minExtent), newJournal)
		h.commits.backgroundFrom, h.other = 0, 1-h.commits.journal.area
		h.slow.from, h.slow.to = h.areaOffset(h.other, 0), h.areaOffset(h.other, 0)+uint64(h.area)*unit
		for h.commits.rewrite == nil {
			h.firstWrite()
		}
		h.firstWrite()
		f(h)
	})
}

func (h *heldRewrite) firstWrite() {
	h.content.apply(h.T, h.Pool, write("a", 1, h.written*minExtent, 512))
	h.written++
}

func (h *heldRewrite) release() {
	close(h.slow.released)
	synctest.Wait()
}

func (h *heldRewrite) switched() bool { return h.commits.journal.area == h.other }

// survives checks what a power cut leaves.
func (h *heldRewrite) survives() {
	again, err := Open(ram.NewBytes(h.below.AfterCut(), false))
	require.NoError(h.T, err)
	require.Equal(h.T, h.content, read(h.T, again))
}

// Flushes go on during a rewrite, and the new area has their changes. The next rewrite is like it.
func TestFlushesPassARewrite(t *testing.T) {
	holdRewrite(t, func(h *heldRewrite) {
		h.content.apply(t, h.Pool, snapshot("a"), write("a", 3, 0, 512))
		h.survives()
		h.release()
		require.True(t, h.switched())
		h.survives()
		for ; h.switched(); synctest.Wait() {
			require.Less(t, h.commits.journal.next, h.area-1, "a flush will have to write the state")
			h.firstWrite()
		}
		h.survives()
		h.check(t)
	})
}

// Each request of a rewrite fails in turn, and then none or one of the commit after it.
func TestFailedRewrite(t *testing.T) {
	for n, more := int32(1), true; more; n++ {
		for m, again := int32(0), true; again && more; m++ {
			holdRewrite(t, func(h *heldRewrite) {
				h.failIn.Store(n)
				h.release()
				more = h.failIn.Swap(m) <= 0
				before := maps.Clone(h.content)
				err := fresh("b", 512)(h.Pool, h.content)
				// Only after a failure at the first block does that commit write the state.
				again = h.failIn.Swap(0) <= 0 && (m == 0 || h.commits.journal.otherCounts)
				if err != nil {
					cut, err := Open(ram.NewBytes(h.below.AfterCut(), false))
					require.NoError(t, err, "requests %d and %d", n, m)
					require.NoError(t, between(read(t, cut), before, h.content), "requests %d and %d", n, m)
				}
				h.firstWrite()
				h.survives()
				for ; !h.switched(); synctest.Wait() {
					h.firstWrite()
				}
				h.survives()
			})
		}
	}
}

// After a failed commit the next one writes the state, and must leave the running rewrite its view until then.
func TestFailedCommitDuringARewrite(t *testing.T) {
	for n, more := int32(1), true; more; n++ {
		holdRewrite(t, func(h *heldRewrite) {
			h.failIn.Store(n)
			_ = fresh("b", 512)(h.Pool, h.content)
			more = h.failIn.Swap(0) <= 0
			time.AfterFunc(time.Second, func() { close(h.slow.released) })
			h.firstWrite()
			h.survives()
			time.Sleep(2 * time.Second)
			h.firstWrite()
			h.survives()
			h.check(t)
		})
	}
}

// Earlier releases must still open a pool whose state fits the plain encoding.
func TestRewriteKeepsTheVersion(t *testing.T) {
	holdRewrite(t, func(h *heldRewrite) {
		h.release()
		require.True(t, h.switched())
		require.Less(t, int(h.commits.version), int(versionPacked))
	})
}

// A commit that finds the area full waits for the rewrite, and follows it.
func TestFullAreaWaitsForARewrite(t *testing.T) {
	holdRewrite(t, func(h *heldRewrite) {
		for h.commits.journal.next < h.area {
			h.firstWrite()
		}
		time.AfterFunc(time.Second, func() { close(h.slow.released) })
		h.firstWrite()
		require.True(t, h.switched())
		h.survives()
	})
}

// A rewrite that has missed a change is never used.
func TestRewriteWithTooLongATail(t *testing.T) {
	holdRewrite(t, func(h *heldRewrite) {
		h.commits.rewrite.maxTail = 1
		h.firstWrite()
		h.commits.rewrite.maxTail = maxTailBlocks
		h.firstWrite()
		h.release()
		require.False(t, h.switched())
		h.survives()
		h.firstWrite()
		synctest.Wait()
		require.True(t, h.switched())
		h.survives()
	})
}

// Nor is one whose state leaves no room for the changes since.
func TestRewriteWithoutRoomForItsTail(t *testing.T) {
	holdRewrite(t, func(h *heldRewrite) {
		h.commits.mu.Lock()
		h.release()
		h.commits.rewrite.next.next = h.area
		h.commits.mu.Unlock()
		synctest.Wait()
		require.False(t, h.switched())
		h.survives()
	})
}

// A state that has outgrown plain records raises the version before it counts.
func TestPackedRewrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var layoutFails bool
		p, err := Open(faulty.New(emptyPool(t, 4*small), faulty.Options{Fail: func(r *block.Request) error {
			if layoutFails && r.Op == block.Write && r.Offset == 0 {
				return block.ErrMedium
			}
			return nil
		}}))
		require.NoError(t, err)
		require.NoError(t, p.Create("a", 8*small))
		d, next := use(t, p, "a"), uint64(0)
		scatter := func(extents int) {
			for range extents {
				require.NoError(t, block.WriteAt(d, fill(1, minExtent), next))
				next += 2 * minExtent
			}
			require.NoError(t, block.Sync(d))
		}
		scatter(100)
		for i := 0; err == nil; i++ {
			err = p.Snapshot(Pair{"a", fmt.Sprint("a@", i)})
		}
		require.NoError(t, newJournal(p, nil))
		scatter(700)
		area := p.commits.journal.area
		for _, layoutFails = range []bool{true, false} {
			require.Equal(t, []int{versionSnapshots, area}, []int{int(p.version), p.commits.journal.area})
			p.commits.mu.Lock()
			p.commits.rewriteFailed = false
			p.commits.startRewrite(p.meta.state.openView(&p.meta.mu))
			p.commits.mu.Unlock()
			synctest.Wait()
		}
		require.Equal(t, []int{versionPacked, 1 - area}, []int{int(p.version), p.commits.journal.area})
	})
}

func emptyPool(t *testing.T, size int) []byte {
	data := fill(0xee, size)
	require.NoError(t, Create(ram.NewBytes(data, false), minExtent))
	return data
}

// Its journal cannot hold back an area's first block.
func TestElasticPoolNeverRewritesInTheBackground(t *testing.T) {
	p := elasticKind.mustOpen(t, ram.NewBytes(elasticKind.empty(t, small), false))
	require.NoError(t, p.Create("a", wide))
	p.commits.backgroundFrom, p.commits.journal.next = 0, p.commits.journal.layout.area
	require.False(t, p.commits.rewriteIsDue())
}

// A flush that arrives during another volume's commit needs the next one.
func TestFlushDuringACommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		below := faulty.New(emptyPool(t, small), faulty.Options{})
		slow := &slowArea{Disk: below, released: make(chan struct{})}
		p, err := Open(slow)
		require.NoError(t, err)
		c := content{}
		c.apply(t, p, fresh("a", 512), fresh("b", 512))
		slow.from, slow.to = unit, p.first
		var flushed []<-chan error
		for _, name := range []string{"a", "b"} {
			flushed = append(flushed, background(func() error { return write(name, 1, 0, 512)(p, c) }))
			synctest.Wait()
		}
		close(slow.released)
		require.NoError(t, errors.Join(<-flushed[0], <-flushed[1]))
		again, err := Open(ram.NewBytes(below.AfterCut(), false))
		require.NoError(t, err)
		require.Equal(t, c, read(t, again))
	})
}
