package hostdisk

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node/health"
	"ringo/storage/block"
	"ringo/storage/ram"
)

// secondDisk takes a second for each request.
type secondDisk struct {
	block.Disk
	requests atomic.Uint64
}

func (d *secondDisk) Counters() block.Counters {
	n := d.requests.Load()
	return block.Counters{Requests: n, Samples: n, Sampled: time.Duration(n) * time.Second}
}

func TestSlowDiskIsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		d := &secondDisk{Disk: ram.NewBytes(make([]byte, 512), false)}
		m := &Monitor{Disks: New([]Disk{{Name: "sda", Disk: d}}, nil), ReportsLatency: func(user string) bool { return user == "pool tank" }}
		go m.Run(ctx)
		for range 30 {
			time.Sleep(time.Second)
			d.requests.Add(1)
		}
		require.Len(t, m.Problems(), 1)
		require.Equal(t, health.DiskSlow, m.Problems()[0].Kind)
		require.Contains(t, m.Problems()[0].Text, "sda is slow, with a latency of 1s")

		h, err := m.Disks.Open(Location{disk: &m.Disks.List()[0]}, "pool tank", false)
		require.NoError(t, err)
		require.Empty(t, m.Problems(), "the pool reports it")
		require.NoError(t, h.Close())
		time.Sleep(11 * time.Minute)
		require.Empty(t, m.Problems(), "nobody uses it")
	})
}
