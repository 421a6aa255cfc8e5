package memory_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/memory/pagingtest"
)

const workerChunks = 6

// newWorkers has three workers, and all of its pages filled.
func newWorkers(t *testing.T, wrap func(memory.Store) memory.Store) *pager {
	a := newArena(t, 16*mib)
	table, c := newNPT(t, a)
	parts := pagingtest.New(a)
	b := parts.Backing()
	b.Workers, b.Store = 3, wrap(b.Store)
	s, err := memory.NewDynamicSpace(b, table, []memory.Slot{ram(0, workerChunks*2*mib)})
	require.NoError(t, err)
	p := &pager{machine: &machine{s, a, table, c}, Backing: parts}
	for i := range workerChunks * 512 {
		p.put(t, memory.GPA(i*pageSize), byte(1+i%200))
	}
	return p
}

// slowStore takes a millisecond for a page.
type slowStore struct{ memory.Store }

func (s slowStore) Put(page []byte) (memory.Handle, error) {
	time.Sleep(time.Millisecond)
	return s.Store.Put(page)
}

func TestWorkersShareAnEviction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newWorkers(t, func(s memory.Store) memory.Store { return slowStore{s} })
		defer p.end(t)
		began := time.Now()
		require.Equal(t, workerChunks*512, p.evictAll(memory.Compress))
		require.Equal(t, workerChunks/3*512*time.Millisecond, time.Since(began))
	})
}

// A VM's reservation relies on that.
func TestWorkersTakeNoMoreThanWasAsked(t *testing.T) {
	for _, to := range []memory.Tier{memory.Compress, memory.SwapResident} {
		p := newWorkers(t, func(s memory.Store) memory.Store { return s })
		p.ForgetFresh()
		require.Equal(t, 1700, p.Reclaimer().Evict(to, 0, 1700))
		require.EqualValues(t, (workerChunks*512-1700)*pageSize, p.Used())
		for i := range workerChunks * 512 {
			p.has(t, memory.GPA(i*pageSize), byte(1+i%200))
		}
		p.end(t)
	}
}

func (p *pager) scan(times int) {
	for range times {
		p.Reclaimer().Scan(false)
	}
	p.ForgetFresh()
}

// A node tries some 40 steps before it takes a page that is in use.
func TestStepsThatCanFindNothingDoNotSweep(t *testing.T) {
	p := newSmallPager(t)
	defer p.end(t)
	p.put(t, 0, 1)
	p.scan(int(memory.ColdAge))
	p.touch(t, 0, true)
	p.scan(1)
	steps := func() (taken int) {
		for to := memory.DropZeros; to <= memory.SwapResident; to++ {
			taken += p.Reclaimer().Evict(to, 1, 1)
		}
		return taken
	}
	require.Zero(t, steps())
	defer p.LockChunk(0)()
	taken := make(chan int, 1)
	go func() { taken <- steps() }()
	select {
	case n := <-taken:
		require.Zero(t, n)
	case <-time.After(30 * time.Second):
		require.Fail(t, "it looks at the chunk again")
	}
}

func TestAStepThatFoundNothingFindsPagesThatComeLater(t *testing.T) {
	const age = memory.WarmAge
	old := func(t *testing.T, p *pager, b byte) {
		p.put(t, 0, b)
		p.scan(int(age))
	}
	compress := func(p *pager) { p.Reclaimer().Evict(memory.Compress, 0, 1) }
	for name, c := range map[string]struct {
		to     memory.Tier
		before func(*testing.T, *pager) (then func())
	}{
		"by a scan": {memory.Compress, func(t *testing.T, p *pager) func() {
			p.put(t, 0, 1)
			p.scan(int(age) - 1)
			return func() { p.scan(1) }
		}},
		"by compression": {memory.SwapCompressed, func(t *testing.T, p *pager) func() {
			old(t, p, 1)
			return func() { compress(p) }
		}},
		"by failed compression": {memory.SwapIncompressible, func(t *testing.T, p *pager) func() {
			old(t, p, pagingtest.Incompressible)
			return func() { compress(p) }
		}},
		"by a failed write": {memory.Compress, func(t *testing.T, p *pager) func() {
			old(t, p, 1)
			p.Swap.Hold(true)
			require.Equal(t, 1, p.evictAll(memory.SwapResident))
			return func() { p.Swap.Complete(0, errors.New("medium error")) }
		}},
		"by the end of a write in their chunk": {memory.Compress, func(t *testing.T, p *pager) func() {
			p.put(t, pageSize, 1)
			old(t, p, 1)
			p.Swap.Hold(true)
			require.Equal(t, 1, p.Reclaimer().Evict(memory.SwapResident, 0, 1))
			return func() { p.Swap.Complete(0, nil) }
		}},
		"by post-copy": {memory.Compress, func(t *testing.T, p *pager) func() {
			require.NoError(t, p.PostCopy().MarkRemote(memory.Range{Size: pageSize}))
			return func() { require.NoError(t, p.PostCopy().Supply(0, filled(1))) }
		}},
		"by a collapse": {memory.DropZeros, func(t *testing.T, p *pager) func() {
			p.Frames.SetLimit(2*mib - pageSize)
			for i := range 511 {
				p.put(t, memory.GPA(i*pageSize), 1)
			}
			p.Frames.SetLimit(8 * mib)
			return func() { require.Equal(t, 1, pagingtest.Collapse(p.Space, 1)) }
		}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newSmallPager(t)
			defer p.end(t)
			then := c.before(t, p)
			require.Zero(t, p.Reclaimer().Evict(c.to, age, 1))
			then()
			require.Equal(t, 1, p.Reclaimer().Evict(c.to, age, 1))
		})
	}
}
