package qos

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
)

func TestLimits(t *testing.T) {
	for name, c := range map[string]struct {
		limits    Limits
		size      uint64
		perSecond float64
	}{
		"IOPS":                  {Limits{IOPS: 100}, 4 << 10, 100},
		"bytes":                 {Limits{Bytes: 1 << 20}, 64 << 10, 16},
		"IOPS binds":            {Limits{IOPS: 10, Bytes: 1 << 20}, 4 << 10, 10},
		"larger than the burst": {Limits{IOPS: 10, Bytes: 1 << 20}, 4 << 20, 0.25},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c.limits.Burst = 2 * time.Second
				l := NewLimiter(newMedium(1, 0), c.limits)
				time.Sleep(time.Hour) // saves no more than the burst
				load := startLoad(t, l, 4, c.size)
				synctest.Wait()
				require.InDelta(t, 2*c.perSecond, load.done.Load(), 1)
				require.InDelta(t, 20*c.perSecond, during(20*time.Second, load)[0], 1)
				synctest.Wait()
				require.Equal(t, 20*time.Second, l.Throttled())
			})
		})
	}
}

func TestWaitingRequestsComeBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, got := &stuck{}, make(results, 4)
		l := NewLimiter(disk, Limits{IOPS: 1})
		flush := func(tag uint64) { l.Submit(0, []*block.Request{{Op: block.Flush, Tag: tag, Done: got}}) }
		for tag := range uint64(4) {
			flush(tag)
		}
		l.Recall(func(r *block.Request) bool { return r.Tag < 2 })
		require.ErrorIs(t, <-got, block.ErrAborted)
		require.Empty(t, got, "0 has begun")
		l.Abort(func(r *block.Request) bool { return r.Tag < 3 })
		require.ErrorIs(t, <-got, block.ErrAborted)
		require.ErrorIs(t, <-got, block.ErrAborted)
		require.NoError(t, l.Close())
		flush(4)
		require.ErrorIs(t, <-got, block.ErrGone)
		require.ErrorIs(t, <-got, block.ErrGone)
		time.Sleep(time.Minute)
		require.Empty(t, disk.held)
		require.Zero(t, l.Throttled())
	})
}
