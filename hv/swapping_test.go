package hv

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	vt "ringo/devices/virtio/virtiotest"
	"ringo/memory"
	"ringo/memory/pagingtest"
	"ringo/testkit/tier"
)

// The guest unplugs a block after the first round, and the destination is writing its stale copy to
// swap when the state arrives.
func TestArrivalWaitsToUnplugABlockThatIsBeingEvicted(t *testing.T) {
	v, driver := grown(t)
	require.NoError(t, driver.WriteAt([]byte("gone"), hotBase+3*hotBlock))
	p := &testPager{}
	w := newTestVM(t, func(c *Config) {
		c.Machine, c.MemoryMax, c.Pager = MachineRingo2, 32<<20, func() (Pager, error) { return p, nil }
	}, counter)
	p.parts = pagingtest.New(w.host.arena)
	defer w.close(t)

	d, err := v.StartMigration(nil)
	require.NoError(t, err)
	a, err := w.ReceiveMigration()
	require.NoError(t, err)
	_, err = d.Copy(a)
	require.NoError(t, err)
	response, _ := driver.MemAsk(vt.MemUnplug, hotBase+3*hotBlock, 1)
	require.Equal(t, vt.MemACK, response)

	time.Sleep(1100 * time.Millisecond) // until then new pages are spared
	p.parts.Swap.Hold(true)
	require.NotZero(t, p.space.Reclaimer().Evict(memory.SwapResident, 0, 1<<20))
	require.NoError(t, d.Freeze(t.Context()))
	_, err = d.Copy(a)
	require.NoError(t, err)
	state, err := d.State()
	require.NoError(t, err)
	written := time.AfterFunc(200*time.Millisecond, func() { p.parts.Swap.Hold(false) })
	defer written.Stop()
	defer p.parts.Swap.Hold(false)
	require.NoError(t, a.State(state))
	require.NoError(t, a.Activate(true))
	w.requireSizes(t, 14<<20, 16<<20)
}

// keepEvicting runs a reclaimer, a scanner and a slow swap until the result is called.
func (p *testPager) keepEvicting() (stop func()) {
	quit, done := make(chan struct{}), make(chan struct{})
	p.parts.Swap.Hold(true)
	go func() {
		defer close(done)
		defer p.parts.Swap.Hold(false)
		for n := 0; ; n++ {
			select {
			case <-quit:
				return
			case <-time.After(time.Millisecond):
			}
			p.space.Reclaimer().Evict(memory.Tier(rand.N(5)), 0, 1+rand.N(64))
			if n%100 == 0 {
				p.space.Reclaimer().Scan(n%200 == 0)
				pagingtest.Collapse(p.space, 1)
			}
			for left := p.parts.Swap.Pending(); left > 0; left-- {
				p.parts.Swap.Complete(rand.N(left), nil)
			}
		}
	}()
	return func() {
		close(quit)
		<-done
	}
}

// Both sides evict all the time, while the guest writes and gives pages back: before, during and after
// the switchover.
func TestMigrationWhileBothSidesEvict(t *testing.T) {
	tier.Long(t)
	const from, pages = memory.GPA(3 << 20), 1024
	for _, postCopy := range []bool{false, true} {
		v, p := newDynamicVM(t, counter)
		w, q := newDynamicVM(t, counter)
		model := make([]byte, pages*pageSize)
		work := func(s *memory.Space, n int) {
			for range n {
				at := rand.N(uint64(pages)) * pageSize
				page := model[at:][:pageSize]
				if rand.N(5) == 0 {
					clear(page)
					require.NoError(t, s.Discard(from+memory.GPA(at), pageSize))
				} else {
					off := rand.N(pageSize)
					page[off] = byte(1 + rand.N(255))
					require.NoError(t, s.WriteAt(page[off:][:1], from+memory.GPA(at+off)))
				}
			}
		}
		require.NoError(t, v.Start())
		work(p.space, 3000)
		stopSource := p.keepEvicting()
		d, err := v.StartMigration(nil)
		require.NoError(t, err)
		a, err := w.ReceiveMigration()
		require.NoError(t, err)
		stopDestination := q.keepEvicting()
		for range 3 {
			_, err = d.Copy(a)
			require.NoError(t, err)
			work(p.space, 400)
			time.Sleep(1200 * time.Millisecond)
		}
		var r *Remainder
		if postCopy {
			r = d.StartPostCopy()
		}
		require.NoError(t, d.Freeze(t.Context()))
		_, err = d.Copy(a)
		require.NoError(t, err)
		state, err := d.State()
		require.NoError(t, err)
		fetched := make(chan struct{})
		close(fetched)
		if postCopy {
			m, err := a.StartPostCopy(r.Ranges())
			require.NoError(t, err)
			fetched = make(chan struct{})
			go func() {
				defer close(fetched)
				for m.Left() != 0 {
					fetch(t, r, m, append(m.Wanted(1<<20), m.Next(4<<10)...))
				}
				m.Finish()
			}()
		}
		require.NoError(t, a.State(state))
		require.NoError(t, a.Activate(true))
		work(q.space, 400)
		<-fetched
		got := make([]byte, len(model))
		require.NoError(t, q.space.ReadAt(got, from))
		stopSource()
		stopDestination()
		require.True(t, bytes.Equal(model, got), "post-copy: %v", postCopy)
		t.Logf("post-copy %v: the source has evicted %d KiB, the destination %d KiB", postCopy, p.space.Usage().Evicted>>10, q.space.Usage().Evicted>>10)
		require.NoError(t, w.Pause(t.Context()))
	}
}

// A page that swap cannot read fails a migration or a snapshot. It is never sent as zeros.
func TestSaveFailsAtAPageThatSwapHasLost(t *testing.T) {
	v, p := newDynamicVM(t, counter)
	require.NoError(t, v.Start())
	p.evictAll(t, v, memory.SwapResident)
	p.parts.Swap.Hold(true)
	saved := make(chan error)
	go func() { saved <- v.Save(io.Discard, SaveOptions{Memory: true}) }()
	require.Eventually(t, func() bool { return p.parts.Swap.Complete(0, errors.New("medium error")) }, time.Minute, time.Millisecond)
	require.ErrorIs(t, <-saved, memory.ErrLost)
}
