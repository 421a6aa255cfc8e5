package memory_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/memory/pagingtest"
)

// once runs f at the next gap of a kind.
func (p *pager) once(kind memory.Gap, f func()) {
	p.OnGap(func(k memory.Gap) {
		if k == kind {
			p.OnGap(nil)
			f()
		}
	})
}

func TestEvictionWaitsForADeviceThatWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSmallPager(t)
		defer p.end(t)
		p.put(t, 0, 1)
		recent := p.NewRecent()
		section := p.Enter()
		frame := recent.Peek(0, pageSize)
		done := make(chan int)
		go func() { done <- p.evictAll(memory.Compress) }()
		time.Sleep(time.Millisecond)
		copy(frame, filled(2))
		p.Leave(section)
		require.Equal(t, 1, <-done)
		require.False(t, recent.TryWrite(filled(3), 0), "it remembers a frame that is gone")
		p.has(t, 0, 2)
	})
}

func TestEvictionWaitsForTheCPUs(t *testing.T) {
	p := newSmallPager(t)
	defer p.end(t)
	p.put(t, 0, 1)
	cached := p.touch(t, 0, true)
	p.table.OnFlush(func() { *(*[pageSize]byte)(p.arena.Pointer(cached)) = [pageSize]byte(filled(2)) })
	p.evictAll(memory.Compress)
	p.table.OnFlush(nil)
	p.has(t, 0, 2)
}

func TestAccessTakesAnEvictingPageBack(t *testing.T) {
	for _, gap := range []memory.Gap{memory.GapUnmapped, memory.GapCopied} {
		p := newSmallPager(t)
		p.put(t, 0, 1)
		p.once(gap, func() {
			p.has(t, 0, 1)
			p.is(t, 0, memory.Evicting)
			p.put(t, 0, 2)
		})
		require.Zero(t, p.evictAll(memory.Compress))
		p.has(t, 0, 2)
		p.end(t)
	}
}

func TestReadRechecksAMiss(t *testing.T) {
	p := newSmallPager(t)
	defer p.end(t)
	p.put(t, 0, 1)
	p.evictAll(memory.Compress)
	p.once(memory.GapMissed, func() { p.touch(t, 0, false) })
	p.has(t, 0, 1)
}

func TestReadRechecksASwapSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSmallPager(t)
		defer p.end(t)
		p.put(t, 0, 1)
		p.put(t, pageSize, 1) // keeps the extent
		p.evictAll(memory.SwapResident)
		p.Swap.Hold(true)
		done := make(chan error)
		go func() { done <- p.ReadAt(filled(0), 0) }()
		synctest.Wait()
		require.NoError(t, p.Discard(0, pageSize))
		p.put(t, 0, 2)
		p.evictAll(memory.SwapResident)
		p.Swap.Complete(1, nil) // the write overtakes the read
		p.Swap.Hold(false)
		require.NoError(t, <-done)
	})
}

func TestOlderSwapWriteCannotLandLast(t *testing.T) {
	p := newSmallPager(t)
	defer p.end(t)
	p.put(t, 0, 1)
	p.Swap.Hold(true)
	p.evictAll(memory.SwapResident)
	p.put(t, 0, 2)
	p.evictAll(memory.SwapResident)
	p.Swap.Complete(1, nil)
	p.Swap.Hold(false)
	p.has(t, 0, 2)
}

func TestDiscardCancelsALoad(t *testing.T) {
	p := newSmallPager(t)
	defer p.end(t)
	p.put(t, 0, 1)
	p.put(t, pageSize, 1)
	p.evictAll(memory.SwapResident)
	p.Swap.Hold(true)
	require.ErrorIs(t, p.Fault(0, memory.Read), memory.ErrPaging)
	require.NoError(t, p.Discard(0, pageSize))
	p.put(t, 0, 2)
	p.evictAll(memory.SwapResident)
	p.Swap.Complete(1, nil)
	require.ErrorIs(t, p.Fault(0, memory.Read), memory.ErrPaging)
	p.Swap.Hold(false) // the first load completes while the second is under way
	p.has(t, 0, 2)
	require.Empty(t, p.lost)
}

func TestTheLastLoadLeavesTheExtentToAWrite(t *testing.T) {
	p := newSmallPager(t)
	defer p.end(t)
	p.put(t, 0, 1)
	p.evictAll(memory.SwapResident)
	p.put(t, pageSize, 2)
	p.Swap.Hold(true)
	require.ErrorIs(t, p.Fault(0, memory.Read), memory.ErrPaging)
	p.evictAll(memory.SwapResident)
	p.Swap.Hold(false)
	p.has(t, pageSize, 2)
}

func TestPinnedPagesStay(t *testing.T) {
	p := newPager(t, ram(0, 2*mib))
	defer p.end(t)
	var pins memory.Pins
	require.NoError(t, pins.Add(p.Space, pageSize+8, pageSize, true))
	require.Equal(t, 510, p.evictAll(memory.Compress), "a pin holds 4 KiB of a large frame")
	pins.Release()
	require.Equal(t, 2, p.evictAll(memory.Compress))
}

func TestPinQuota(t *testing.T) {
	p := newSmallPager(t)
	defer p.end(t)
	b := p.Backing.Backing()
	b.PinQuota = mib
	s, err := memory.NewDynamicSpace(b, nil, nil)
	require.NoError(t, err)
	var a, c, d memory.Pins
	var q deferrer
	require.True(t, a.Reserve(s, 2*mib, 0, &q), "one request alone")
	require.False(t, c.Reserve(s, 1, 0, &q) || d.Reserve(s, 1, 0, &q))
	a.Release()
	require.EqualValues(t, 1, q, "told once")
	require.True(t, a.Reserve(s, mib/2, 0, &q) && c.Reserve(s, mib/4, 32, &q))
	require.False(t, d.Reserve(s, 1, 0, &q), "each buffer counts as two pages")
	require.EqualValues(t, mib, s.PinPart(2*mib))
}

type deferrer int

func (d *deferrer) Later() { *d++ }

func TestFreshPagesStayForAWhileOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSmallPager(t)
		defer p.end(t)
		time.Sleep(499 * time.Millisecond)
		p.put(t, 0, 1)
		time.Sleep(499 * time.Millisecond)
		p.put(t, pageSize, 1)
		require.Zero(t, p.Reclaimer().Evict(memory.Compress, 0, 8), "the pages of one instruction")
		time.Sleep(2 * time.Millisecond)
		require.Equal(t, 1, p.Reclaimer().Evict(memory.Compress, 0, 8), "a fault does not shield its neighbours")
	})
}

func TestWindowsOpenWhileTheirPagesAreEvicted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSmallPager(t)
		defer p.end(t)
		p.put(t, 0, 1)
		p.put(t, 2*mib, 2)
		w, err := p.NewWindows(memory.Range{GPA: 0, Size: 8}, memory.Range{GPA: 2 * mib, Size: 8})
		require.NoError(t, err)
		p.evictAll(memory.SwapResident)
		p.Swap.Hold(true)
		done := make(chan error, 1)
		go func() {
			section, err := w.Open()
			if err == nil {
				p.Leave(section)
			}
			done <- err
		}()
		for synctest.Wait(); len(done) == 0; synctest.Wait() {
			time.Sleep(2 * time.Second)
			p.Reclaimer().Evict(memory.SwapResident, 0, 8)
			for range p.Swap.Pending() {
				p.Swap.Complete(0, nil)
			}
		}
		require.NoError(t, <-done)
	})
}

func TestLatePostCopyPageIsIgnored(t *testing.T) {
	p := newSmallPager(t)
	defer p.end(t)
	p.PostCopy().SetSource(func(memory.GPA) {})
	require.NoError(t, p.PostCopy().MarkRemote(memory.Range{GPA: 0, Size: 2 * pageSize}))
	require.NoError(t, p.PostCopy().Supply(0, filled(1)))
	p.put(t, 0, 2)
	require.NoError(t, p.Discard(pageSize, pageSize))
	require.NoError(t, p.PostCopy().Supply(0, append(filled(1), filled(1)...)))
	p.has(t, 0, 2)
	p.has(t, pageSize, 0)
}

func TestCloseWithSwapInFlight(t *testing.T) {
	p := newSmallPager(t)
	p.put(t, 0, 1)
	p.evictAll(memory.SwapResident)
	p.put(t, 2*mib, 1)
	p.Swap.Hold(true)
	p.evictAll(memory.SwapResident)
	require.ErrorIs(t, p.Fault(0, memory.Read), memory.ErrPaging)
	require.NoError(t, p.Close())
	require.Zero(t, p.Used(), "the frames are free before swap answers")
	require.Equal(t, 1, p.Swap.Extents(), "the write keeps its extent")
	p.end(t)
}

func TestCollapseDoesNotFillARemotePage(t *testing.T) {
	p := newPager(t, ram(0, 2*mib))
	defer p.end(t)
	p.Frames.SetLimit(2*mib - 1)
	for i := range 500 {
		p.put(t, memory.GPA(i*pageSize), 1)
	}
	p.Frames.SetLimit(8 * mib)
	marked := make(chan error, 1)
	p.once(memory.GapUnmapped, func() {
		go func() { marked <- p.PostCopy().MarkRemote(memory.Range{Size: pageSize}) }()
		time.Sleep(20 * time.Millisecond)
	})
	require.Equal(t, 1, pagingtest.Collapse(p.Space, 1))
	require.NoError(t, <-marked)
	p.is(t, 0, memory.Remote)
}
