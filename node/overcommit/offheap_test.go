package overcommit

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/node/admission"
)

type fakeRuntime struct {
	admission.Runtime
	limit uint64
}

func (r *fakeRuntime) Live() (bytes, cycle uint64) { return mibs, 1 }
func (r *fakeRuntime) SetLimit(n uint64)           { r.limit = n }

func TestRecordsCountAgainstTheHeap(t *testing.T) {
	onNode(t, 32*mibs, 32*mibs, 0, func(n *testNode) {
		var r fakeRuntime
		wrapped := n.records.count.Wrap(&r)
		wrapped.SetLimit(100 * mibs)
		frames := func() uint64 {
			live, _ := wrapped.Live()
			return (live - mibs) / pageSize
		}
		v := n.start(spec(8*mibs, 2*mibs))
		v.use(pageSize)
		require.EqualValues(t, 2, frames(), "page records and a slab")
		sleepUntilStale()
		v.space.Reclaimer().Evict(memory.SwapResident, 0, 1)
		require.EqualValues(t, 5, frames(), "and the seals of an extent")
		sleepUntilStale()
		v.stop()
		require.Zero(t, frames())

		n.records.count.bytes.Add(9 * mibs)
		n.refresh()
		require.EqualValues(t, 92*mibs, r.limit)
	})
}
