package memory_test

import (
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
