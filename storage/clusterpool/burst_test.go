package clusterpool_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/burst"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/disktest"
)

// keptRequests are those that the LUNs get while on is set, and their queues.
type keptRequests struct {
	on     atomic.Bool
	mu     sync.Mutex
	list   []*block.Request
	queues map[int]bool
}

type keepingLUN struct {
	block.Registry
	kept *keptRequests
}

func (l keepingLUN) Submit(queue int, batch []*block.Request) {
	if !l.kept.on.Load() {
		l.Registry.Submit(queue, batch)
		return
	}
	l.kept.mu.Lock()
	defer l.kept.mu.Unlock()
	l.kept.list, l.kept.queues[queue] = append(l.kept.list, batch...), true
}

// Queue numbers reach the LUNs, and bursts the guest, through all layers of a volume.
func TestQueuesAndBurstsCrossAVolume(t *testing.T) {
	const depth = 16
	for copies := 1; copies <= 2; copies++ {
		synctest.Test(t, func(t *testing.T) {
			kept, luns := new(keptRequests), pooltest.Storage{}
			nodes := pooltest.New(pooltest.Config{Open: func(ctx context.Context, node string, l *catalog.LUN, instance int) (block.Registry, func() error, error) {
				r, free, err := luns.Open(ctx, node, l, instance)
				return keepingLUN{r, kept}, free, err
			}})
			defer nodes.Close()
			for i := range copies {
				luns[fmt.Sprintf("array%d/1", i)] = pooltest.NewLUN(pooltest.Standard, fmt.Sprint("naa.", i), 1<<30)
			}
			node := nodes.Start("a", "")
			require.NoError(t, node.CreatePool(t.Context(), "shared", copies))
			for name := range luns {
				require.NoError(t, node.AddLUN(t.Context(), "shared", clusterpool.NewLUN{Name: name}))
			}
			require.NoError(t, node.Pool("shared").Create("web", 1<<20))
			d, err := node.Pool("shared").OpenForVM("web", catalog.Holder{Kind: catalog.LocalVM, Name: "web"}, clusterpool.Definition{})
			require.NoError(t, err)
			defer d.Close()
			data := make([]byte, depth*4096)
			require.NoError(t, block.WriteAt(d, data, 0))
			require.NoError(t, block.Sync(d))
			synctest.Wait()
			require.NoError(t, block.ReadAt(d, data, 0)) // caches the checksums, since kept reads get no data

			for _, op := range []block.Op{block.Read, block.Write} {
				synctest.Wait()
				var guest disktest.Signals
				kept.list, kept.queues = nil, map[int]bool{}
				kept.on.Store(true)
				for i := range depth {
					d.Submit(i%4, []*block.Request{{Op: op, Offset: uint64(i) * 4096, Length: 4096, Pieces: [][]byte{data[:4096]}, Done: &guest}})
				}
				synctest.Wait()
				kept.on.Store(false)
				burst.FinishAll(kept.list)
				requests, signals := guest.Count()
				require.Equal(t, []int{depth, 1, 4}, []int{requests, signals, len(kept.queues)}, "%v with %d copies", op, copies)
			}
		})
	}
}
