package server_test

import (
	"bytes"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/node/nodetest"
	"ringo/storage/block"
)

// flipBlock changes a bit in the block of a disk that has a content.
func flipBlock(t *testing.T, d block.Disk, content []byte) {
	all := make([]byte, d.Info().Size)
	require.NoError(t, block.ReadAt(d, all, 0))
	at := bytes.Index(all, content)
	require.Positive(t, at)
	all[at] ^= 1
	require.NoError(t, block.WriteAt(d, all[at:][:len(content)], uint64(at)))
}

func TestScrubRepairsCountsAndAlerts(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx := install(t), t.Context()
		disks := withNVMe(i)
		s := i.AddMember("a")
		c, content := s.As("ann"), bytes.Repeat([]byte("a guest's block."), 256)
		integrity := createTank(t, c).Integrity
		require.Equal(t, []any{true, 30, v1.ScrubNone}, []any{integrity.Checksums, integrity.ScrubDays, integrity.Scrub.State})
		require.NoError(t, c.Volumes().Create(ctx, "tank/web", 1<<20))
		nodetest.Mark(t, s.Node, "tank/web", 7)
		store, _, err := s.Node.Pools.Volume("tank/web")
		require.NoError(t, err)
		d, err := store.Volume("web")
		require.NoError(t, err)
		require.NoError(t, block.WriteAt(d, content, 64<<10))
		require.NoError(t, d.Close())
		scrub := func() v1.PoolDetails {
			started, err := c.Pools().Scrub(ctx, "tank", v1.ScrubRequest{})
			require.NoError(t, err)
			require.Equal(t, v1.ScrubRunning, started.Scrub.State)
			time.Sleep(time.Minute)
			p := fetch[v1.PoolDetails](t, c, "/v1/pools/tank")
			require.Equal(t, v1.ScrubDone, p.Integrity.Scrub.State)
			return p
		}

		flipBlock(t, (*disks)[1], content)
		p := scrub()
		require.Equal(t, []uint64{1, 0, 0, 1}, []uint64{p.Integrity.Scrub.Repaired, p.Integrity.Scrub.Lost, p.LUNs[0].ChecksumErrors, p.LUNs[1].ChecksumErrors})
		require.True(t, hasProblem(t, c, "disk-errors", "disk nvme1n1"))
		require.False(t, hasProblem(t, c, "disk-errors", "disk nvme0n1") || hasProblem(t, c, "data-damaged", "volume tank/web"))

		flipBlock(t, (*disks)[0], content)
		flipBlock(t, (*disks)[1], content)
		require.Equal(t, []string{"tank/web"}, scrub().Integrity.Damaged)
		require.True(t, hasProblem(t, c, "data-damaged", "volume tank/web"))
		task, err := c.Volumes().SalvageUnverified(ctx, "tank/web", "tank/taken")
		require.NoError(t, err)
		require.NoError(t, c.Wait(ctx, task.ID, func(_, _ uint64) {}))
		require.EqualValues(t, 7, nodetest.Mark(t, s.Node, "tank/taken", 0))

		_, err = c.Pools().Scrub(ctx, "tank", v1.ScrubRequest{Stop: true})
		refused(t, http.StatusConflict, err)
		_, err = c.Pools().Scrub(ctx, "main", v1.ScrubRequest{})
		require.ErrorContains(t, err, "plain pool")
		off, err := c.Pools().SetIntegrity(ctx, "tank", v1.IntegritySettings{Checksums: new(false), ScrubDays: new(0)})
		require.NoError(t, err)
		require.Nil(t, off.Scrub.Next)
		require.NoError(t, c.Volumes().Create(ctx, "tank/fast", 1<<20))
		require.Equal(t, v1.ChecksumsNone, fetch[v1.Volume](t, c, "/v1/volumes/tank/fast").Checksums)
		require.Equal(t, v1.ChecksumsComplete, fetch[v1.Volume](t, c, "/v1/volumes/tank/web").Checksums)
	})
}
