package memory_test

import (
	"bytes"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/memory/ept"
	"ringo/memory/memorytest"
	"ringo/memory/pagingtest"
)

const pageSize = 4096

// pager is a dynamic Space over a stage-2 table.
type pager struct {
	*machine
	*pagingtest.Backing
	lost []error
}

func newPager(t require.TestingT, slots ...memory.Slot) *pager {
	a := newArena(t, 16*mib)
	table, c := newNPT(t, a)
	return pagerOn(t, a, table, c, slots...)
}

func pagerOn(t require.TestingT, a *memorytest.Arena, table *memory.Table, c cpu, slots ...memory.Slot) *pager {
	b := pagingtest.New(a)
	s, err := b.NewSpace(table, slots...)
	require.NoError(t, err)
	p := &pager{machine: &machine{s, a, table, c}, Backing: b}
	s.OnLost(func(err error) { p.lost = append(p.lost, err) })
	return p
}

func (p *pager) end(t require.TestingT) {
	require.NoError(t, p.Close())
	p.Swap.Hold(false)
	require.NoError(t, p.Empty())
	u := p.Usage()
	require.Zero(t, u.Compressed+u.Swapped+u.Writing+u.Remote+u.Lost)
	p.machine.end(t)
}

func filled(b byte) []byte { return bytes.Repeat([]byte{b}, pageSize) }

func (p *pager) put(t require.TestingT, g memory.GPA, b byte) {
	require.NoError(t, p.WriteAt(filled(b), g))
}

func (p *pager) has(t require.TestingT, g memory.GPA, b byte) {
	page := filled(^b)
	require.NoError(t, p.ReadAt(page, g))
	require.True(t, bytes.Equal(filled(b), page), "GPA %#x has %#x, not %#x", uint64(g), page[0], b)
}

func (p *pager) is(t require.TestingT, g memory.GPA, want memory.State) {
	got, _ := p.State(g)
	require.Equal(t, want, got, "GPA %#x", uint64(g))
}

// evictAll evicts whatever the tier takes.
func (p *pager) evictAll(to memory.Tier) int {
	p.ForgetFresh()
	return p.Reclaimer().Evict(to, 0, 1<<20)
}

// small makes one that has only frames of 4 KiB.
func newSmallPager(t require.TestingT) *pager {
	p := newPager(t, ram(0, 4*mib))
	p.Frames.SetLimit(mib)
	return p
}

func TestEvictionTiers(t *testing.T) {
	p := newPager(t, ram(0, 4*mib), rom(8*mib, pageSize))
	defer p.end(t)
	require.NoError(t, p.WriteROM(filled(9), 8*mib))
	p.put(t, 0, 1)
	p.put(t, pageSize, pagingtest.Incompressible)
	require.Equal(t, 510, p.evictAll(memory.DropZeros))
	require.Equal(t, 1, p.evictAll(memory.Compress))
	p.is(t, 0, memory.Compressed)
	require.Equal(t, 1, p.evictAll(memory.SwapIncompressible))
	require.Equal(t, 1, p.evictAll(memory.SwapCompressed))
	u := p.Usage()
	require.Equal(t, []uint64{pageSize, 0, 2 * pageSize}, []uint64{u.Resident, u.Compressed, u.Swapped}, "ROM stays")

	all := make([]byte, 3*pageSize)
	require.NoError(t, p.ReadAt(all, 0))
	require.Equal(t, bytes.Join([][]byte{filled(1), filled(pagingtest.Incompressible), filled(0)}, nil), all)
	require.EqualValues(t, pageSize, p.Used(), "reading whole pages needs no frame")
	size, held := p.Stretch(0, 2*mib)
	require.True(t, held)
	require.EqualValues(t, 2*pageSize, size)

	require.NoError(t, p.Demand(0, memory.Read))
	require.NoError(t, p.ReadAt(all[:8], pageSize))
	p.has(t, 0, 1)
	p.is(t, pageSize, memory.Present)
	require.Zero(t, p.Swap.Extents())
	require.EqualValues(t, 2*pageSize, p.Usage().Refaulted)
}

func TestFullStoreAndFailedWriteLoseNothing(t *testing.T) {
	p := newSmallPager(t)
	defer p.end(t)
	p.put(t, 0, 1)
	p.Store.Full.Store(true)
	require.Zero(t, p.evictAll(memory.Compress))
	p.Swap.Hold(true)
	p.evictAll(memory.SwapResident)
	p.Swap.Complete(0, errors.New("medium error"))
	p.is(t, 0, memory.Present)
	p.has(t, 0, 1)
}

func TestUnreadablePageIsLost(t *testing.T) {
	p := newSmallPager(t)
	defer p.end(t)
	p.put(t, 0, 1)
	p.evictAll(memory.SwapResident)
	p.put(t, pageSize, 2)
	p.evictAll(memory.Compress)
	p.Swap.Hold(true)
	require.ErrorIs(t, p.Fault(0, memory.Read), memory.ErrPaging)
	p.Swap.Complete(0, errors.New("medium error"))
	require.ErrorContains(t, p.lost[0], "medium error")
	p.Store.Corrupt.Store(true)
	for _, g := range []memory.GPA{0, pageSize} {
		require.ErrorIs(t, p.ReadAt(filled(0), g), memory.ErrLost)
		require.ErrorIs(t, p.Fault(g, memory.Read), memory.ErrLost)
	}
	require.Len(t, p.lost, 3)
	require.NoError(t, p.Discard(0, pageSize))
	p.has(t, 0, 0)
}

func TestWaitModes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSmallPager(t)
		defer p.end(t)
		p.put(t, 0, 1)
		p.evictAll(memory.SwapResident)
		p.Frames.SetLimit(0)
		done := make(chan error, 1)
		waits := func(g memory.GPA) {
			go func() { done <- p.WriteAt([]byte{1}, g) }()
			time.Sleep(time.Minute + time.Millisecond)
			require.Empty(t, done)
		}
		ends := func(want error) {
			synctest.Wait()
			require.Len(t, done, 1, "a waiter is woken at once")
			require.ErrorIs(t, <-done, want)
		}
		waits(pageSize)
		require.Equal(t, time.Minute, p.Usage().Stalled)
		p.Frames.SetLimit(pageSize)
		ends(nil)
		waits(2 * pageSize)
		p.SetWaitMode(memory.WaitUrgently)
		ends(nil)
		p.Swap.Hold(true)
		waits(0)
		p.SetWaitMode(memory.WaitNever)
		ends(memory.ErrAborted)
		require.ErrorIs(t, p.ReadAt(filled(0), 0), memory.ErrAborted)

		cancel := make(chan struct{})
		close(cancel)
		require.ErrorIs(t, p.Await(0, memory.Read, cancel), memory.ErrPaging)
		require.ErrorIs(t, p.Await(0, memory.Read, nil), memory.ErrPaging, "a vCPU must see its lease")
	})
}

func TestWorkingSet(t *testing.T) {
	for _, bits := range []bool{true, false} {
		a := newArena(t, 16*mib)
		table, err := ept.New(a, ept.Options{MaxPage: memory.Page2M, NoAccessed: !bits})
		require.NoError(t, err)
		c := cpu{alloc: a, root: table.Root(), present: 7, large: 1 << 7, write: 1 << 1}
		if bits {
			c.accessed = 1 << 8
		}
		p := pagerOn(t, a, table, c, ram(0, 6*mib))
		for g := memory.GPA(0); g < 6*mib; g += pageSize {
			p.put(t, g, 1)
		}
		require.EqualValues(t, 6*mib, p.Usage().Active, "before the first scan")
		// The first chunk is hot, the second has one hot page, the third none.
		run := func(scans int, pressure bool) {
			for range scans {
				for g := memory.GPA(0); g <= 2*mib; g += pageSize {
					p.touch(t, g, false)
				}
				p.Reclaimer().Scan(pressure)
			}
		}
		run(int(memory.ColdAge)+1, false)
		require.EqualValues(t, 4*mib, p.Usage().Active)
		run(16+int(memory.ColdAge), true)
		run(6, false)
		require.EqualValues(t, 2*mib+pageSize, p.Usage().Active)
		require.EqualValues(t, 2*mib, p.Usage().ActiveLarge)
		m, _ := p.table.Lookup(0)
		require.True(t, !bits || m.Size == memory.Page2M)

		p.ForgetFresh()
		p.touch(t, 2*mib+pageSize, false) // since the last scan
		require.Equal(t, 1022, p.Reclaimer().Evict(memory.Compress, memory.ColdAge, 1<<20))
		p.end(t)
	}
}

func TestCollapse(t *testing.T) {
	p := newPager(t, ram(0, 2*mib))
	defer p.end(t)
	p.Frames.SetLimit(2*mib - 1)
	for i := range 500 {
		p.put(t, memory.GPA(i*pageSize), byte(i%200+1))
	}
	p.ForgetFresh()
	require.Equal(t, 10, p.Reclaimer().Evict(memory.SwapResident, 0, 10))
	require.Equal(t, 10, p.Reclaimer().Evict(memory.Compress, 0, 10))
	require.Zero(t, pagingtest.Collapse(p.Space, 1), "it loads the swapped pages")
	require.Zero(t, pagingtest.Collapse(p.Space, 1), "there is no large frame")
	p.Frames.SetLimit(8 * mib)
	p.OnGap(func(memory.Gap) { require.ErrorIs(t, p.Fault(100*pageSize, memory.Read), memory.ErrPaging) })
	require.Equal(t, 1, pagingtest.Collapse(p.Space, 1))
	p.OnGap(nil)
	require.EqualValues(t, 2*mib, p.Used())
	for i := range 500 {
		p.has(t, memory.GPA(i*pageSize), byte(i%200+1))
	}
	p.has(t, 511*pageSize, 0)
	p.touch(t, 0, true)
	m, _ := p.table.Lookup(0)
	require.Equal(t, memory.Page2M, m.Size)
}

func TestHotplug(t *testing.T) {
	a := newArena(t, 16*mib)
	b := pagingtest.New(a).Backing()
	var backed uint64
	b.Resize = func(n uint64) error {
		if n > 4*mib {
			return memory.ErrQuota
		}
		backed = n
		return nil
	}
	s, err := memory.NewDynamicSpace(b, nil, []memory.Slot{ram(0, 2*mib), {Name: "hot", GPA: gib, Size: 8 * mib, Hotplug: true}})
	require.NoError(t, err)
	require.ErrorIs(t, s.Fault(gib, memory.Read), memory.ErrNotRAM)
	require.ErrorIs(t, s.WriteAt([]byte{1}, gib), memory.ErrNotRAM)
	require.ErrorIs(t, s.Hotplug().Plug(gib, 6*mib), memory.ErrQuota)
	require.ErrorIs(t, s.Hotplug().Plug(0, 2*mib), memory.ErrNotRAM)
	require.EqualValues(t, 2*mib, s.Size())
	require.NoError(t, s.Hotplug().Plug(gib, 2*mib))
	require.NoError(t, s.WriteAt([]byte{1}, gib))
	require.NoError(t, s.WriteROM([]byte{1}, gib+7*mib))
	require.True(t, s.Hotplug().Plugged(gib+6*mib))
	require.Equal(t, []uint64{6 * mib, 4 * mib}, []uint64{s.Size(), backed})

	pin, err := s.Pin(gib, 1, false)
	require.NoError(t, err)
	require.ErrorIs(t, s.Hotplug().Unplug(gib, 8*mib), memory.ErrPinned)
	require.EqualValues(t, 2*mib, backed)
	pin.Release()
	require.NoError(t, s.Hotplug().Unplug(gib, 8*mib))
	require.Zero(t, backed+s.Used())
	require.ErrorIs(t, s.Fault(gib, memory.Read), memory.ErrNotRAM)
	require.NoError(t, s.Close())
}

func TestPostCopyOfAReservedVM(t *testing.T) {
	p := &pager{machine: newMachine(t, 16*mib, 0, ram(0, 4*mib))}
	defer p.machine.end(t)
	p.put(t, 0, 1)
	p.put(t, pageSize, 1)
	var asked []memory.GPA
	p.PostCopy().SetSource(func(g memory.GPA) { asked = append(asked, g) })
	require.NoError(t, p.PostCopy().MarkRemote(memory.Range{GPA: pageSize, Size: 2 * pageSize}, memory.Range{GPA: 2 * mib, Size: pageSize}))
	for range 2 {
		require.ErrorIs(t, p.Fault(pageSize+8, memory.Read), memory.ErrPaging)
	}
	require.Equal(t, []memory.GPA{pageSize}, asked)
	require.Zero(t, pagingtest.Collapse(p.Space, 8))
	require.NoError(t, p.PostCopy().Supply(0, bytes.Repeat(filled(2), 3)))
	require.EqualValues(t, pageSize, p.Usage().Remote)
	require.Equal(t, 1, pagingtest.Collapse(p.Space, 8))
	p.has(t, 0, 1)
	p.has(t, pageSize, 2)
	p.touch(t, 0, true)
	m, _ := p.table.Lookup(0)
	require.Equal(t, memory.Page2M, m.Size)

	p.PostCopy().SetSource(nil)
	require.ErrorIs(t, p.ReadAt(filled(0), 2*mib), memory.ErrLost)
}

// The node has one reclaimer, which must not search all of a large VM while others wait.
func TestEvictionGivesUpAndGoesOnLater(t *testing.T) {
	for to, size := range map[memory.Tier]memory.GPA{memory.Compress: 36 * mib, memory.DropZeros: 132 * mib} {
		a := newArena(t, uint64(size)+8*mib)
		table, c := newNPT(t, a)
		p := pagerOn(t, a, table, c, ram(0, uint64(size)))
		last := size - pageSize
		for g := memory.GPA(0); g < last; g += pageSize {
			require.NoError(t, p.WriteAt([]byte{pagingtest.Incompressible}, g))
		}
		require.Zero(t, p.evictAll(to))
		require.Equal(t, 1, p.evictAll(to))
		p.is(t, last, memory.Zero)
		p.end(t)
	}
}

func TestCollapseLoadsOneChunkInAStep(t *testing.T) {
	p := newPager(t, ram(0, 6*mib))
	defer p.end(t)
	for g := memory.GPA(0); g < 6*mib; g += pageSize {
		p.put(t, g, 1)
	}
	p.ForgetFresh()
	for range 3 { // one of each chunk
		require.Equal(t, 1, p.Reclaimer().Evict(memory.SwapResident, 0, 1))
	}
	p.Swap.Hold(true)
	require.True(t, p.Reclaimer().NewCollapsePass().Step())
	require.Equal(t, 1, p.Swap.Pending(), "the faults of all VMs queue behind these reads")
}

func TestSequentialFaultsReadAhead(t *testing.T) {
	p := newSmallPager(t)
	defer p.end(t)
	for i := range 200 {
		p.put(t, memory.GPA(i*pageSize), byte(i+1))
	}
	p.evictAll(memory.SwapResident)
	p.Swap.Hold(true)
	reads := func(pages ...int) (n int) {
		for _, i := range pages {
			for ; p.Fault(memory.GPA(i*pageSize), memory.Read) != nil; n++ {
				p.Swap.Complete(0, nil)
			}
			p.has(t, memory.GPA(i*pageSize), byte(i+1))
		}
		return n
	}
	require.Equal(t, 3, reads(190, 170, 180))
	require.EqualValues(t, 3*pageSize, p.Used(), "random faults load their page alone")
	var run []int
	for i := range 127 {
		run = append(run, i)
	}
	require.Equal(t, 8, reads(run...))

	require.ErrorIs(t, p.Fault(127*pageSize, memory.Read), memory.ErrPaging)
	bad := errors.New("medium error")
	p.Swap.Complete(0, bad)
	p.Swap.Complete(1, bad)
	p.Swap.Hold(false)
	p.has(t, 127*pageSize, 128)
	p.is(t, 128*pageSize, memory.Lost)
	p.has(t, 129*pageSize, 130)
	require.Empty(t, p.lost, "nobody has asked for it")
}
