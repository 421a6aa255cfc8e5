package overcommit

import (
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"ringo/memory"
	"ringo/memory/pagingtest"
	"ringo/testkit/tier"
)

// Guests verify and discard their pages while minimums change and all kinds of reclaim run. It needs real
// time: a goroutine may sleep in package memory while another waits for its sync.Mutex.
func TestAllAtOnce(t *testing.T) {
	tier.Long(t)
	n := newNode(t, 16*mibs, 24*mibs, 0, time.Second)
	var guests, others sync.WaitGroup
	done := make(chan struct{})
	repeat := func(f func()) {
		others.Go(func() {
			for {
				select {
				case <-done:
					return
				case <-time.After(rand.N(200 * time.Millisecond)):
					f()
				}
			}
		})
	}
	for range 3 {
		s := spec(8*mibs, 2*mibs)
		s.Group = "a"
		v := n.start(s)
		repeat(func() { assert.NoError(t, v.Update(uint64(1+rand.N(5))*mibs, 20, 100)) })
		repeat(func() { v.space.Reclaimer().Evict(memory.Tier(rand.N(int(memory.SwapResident)+1)), 0, 64) })
		repeat(func() {
			v.space.Reclaimer().Scan(rand.N(2) == 0)
			pagingtest.Collapse(v.space, 1)
		})
		guests.Go(func() {
			for range 4 {
				v.use(8 * mibs)
				first := rand.N(len(v.stamps) - 600)
				assert.NoError(t, v.space.Discard(memory.GPA(first*pageSize), 600*pageSize))
				clear(v.stamps[first:][:600])
			}
		})
	}
	guests.Wait()
	close(done)
	others.Wait()
}
