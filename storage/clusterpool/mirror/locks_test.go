package mirror

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/disktest"
)

// A lock is granted exactly when no earlier one overlaps it, whichever chains they are in.
func TestRangeLocksAgainstAList(t *testing.T) {
	const unit = lockSpan / 4
	random := rand.New(rand.NewPCG(1, 2))
	var q rangeLocks
	var list []*rangeLock
	for range 3000 {
		var granted []*rangeLock
		for i, l := range list {
			free := !slices.ContainsFunc(list[:i], l.overlaps)
			if free != (l.ahead == 0) {
				t.Fatalf("the lock from %d to %d waits for %d others", l.start, l.end, l.ahead)
			}
			if free {
				l.wait()
				granted = append(granted, l)
			}
		}
		if len(list) > random.IntN(20) {
			l := granted[random.IntN(len(granted))]
			q.unlock(l)
			list = slices.DeleteFunc(list, func(o *rangeLock) bool { return o == l })
			continue
		}
		lengths := []uint64{1, 1, 2, 3, 4, 4, 5, 9, 4*lockChains + 8}
		start := random.Uint64N(2)*lockSpan*(lockChains-2) + random.Uint64N(24)*unit
		list = append(list, q.enqueue(start, lengths[random.IntN(len(lengths))]*unit))
	}
	n := 0
	q.each(func(_, _ uint64) { n++ })
	require.Len(t, list, n)
}

// Abort gives a write back after it has released the mirror's lock, when the job may have ended.
func TestAbortedJobIsNotReused(t *testing.T) {
	m := tracking(t, newCopy(), newCopy())
	j := &job{mirror: m, op: block.Write, request: &block.Request{Done: disktest.Nobody{}}, aborted: true}
	m.active = append(m.active, j)
	j.end(nil, nil)
	require.Same(t, m, j.mirror)
	j.giveBack()
}

func BenchmarkRangeLock(b *testing.B) {
	for _, depth := range []int{32, 256} {
		b.Run(fmt.Sprint(depth), func(b *testing.B) {
			var q rangeLocks
			locks := make([]rangeLock, depth)
			add := func(i int) { q.add(&locks[i], (rand.Uint64N(1<<20)*uint64(depth)+uint64(i))*4096, 4096) }
			for i := range locks {
				add(i)
			}
			for i := 0; b.Loop(); i = (i + 1) % depth {
				q.unlock(&locks[i])
				add(i)
			}
		})
	}
}
