package snapshot_test

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/node/nodetest"
	"ringo/node/snapshot"
	"ringo/storage/block"
	"ringo/storage/pool"
)

// failingDisk fails one request: that which brings left down to zero.
type failingDisk struct {
	block.Disk
	left *atomic.Int64
}

func (d failingDisk) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		if d.left.Add(-1) == 0 {
			r.Finish(errors.New("medium error"), false)
		} else {
			d.Disk.Submit(queue, []*block.Request{r})
		}
	}
}

func TestFailedSnapshotLeavesNoPartWithoutItsCheckpoint(t *testing.T) {
	inDoubt := 0
	for request, reached := int64(1), true; reached; request++ {
		synctest.Test(t, func(t *testing.T) {
			var left atomic.Int64
			m := nodetest.NewMachine(t, 64<<20)
			m.Host.Disks[0].Disk = failingDisk{m.Host.Disks[0].Disk, &left}
			n := newNodeOn(t, m, "")

			left.Store(request)
			err := n.Snapshots.Take(t.Context(), "web", "s", snapshot.Options{})
			reached = left.Swap(0) <= 0
			if errors.Is(err, pool.ErrMayExist) {
				inDoubt++
			}
			if slices.Contains(names(t, n), "s") {
				require.NoError(t, n.Snapshots.Delete("web", "s"))
			}
			require.Equal(t, []string{"web"}, volumeNames(n), "request %d has failed: %v", request, err)
		})
	}
	require.NotZero(t, inDoubt)
}
