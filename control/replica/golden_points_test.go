package replica_test

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// Release 0.4 wrote the files, which never change: the pools of both sides of twoSides, and the standby's tables.
// A test had synced db three times, a minute apart and with writes to both disks in between, and had held point 1.
var (
	//go:embed testdata/source-6a4c0055.pool.gz
	goldenSource04 []byte
	//go:embed testdata/standby-6a4c0055.pool.gz
	goldenStandby04 []byte
	//go:embed testdata/tables-6a4c0055.json
	goldenTables04 []byte
)

// goldenPoints04 has the sum of the source's VM at each of those syncs, by recovery point.
var goldenPoints04 = map[int]string{
	1: "b5d002e91cd43ba7f0a5d9e64fcbab5f247ec4748a07ff59f79b3b5a9efa1c03",
	2: "024794fb268981debad1ab5158c0157fc7842b4eaf6bd8e606bc6fd70160e6e6",
	3: "05a00d8f15a02713b2a0534665cf32b01030be44a2037c473db8b1acbb347a86",
}

func TestRecoveryPointsOfRelease6a4c0055GoOn(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		unpack := func(packed []byte) []byte {
			r, err := gzip.NewReader(bytes.NewReader(packed))
			require.NoError(t, err)
			content, err := io.ReadAll(r)
			require.NoError(t, err)
			return content
		}
		time.Sleep(3 * time.Minute) // the files were written by then
		source.restart(unpack(goldenSource04), nil)
		source.predateIDs()
		standby.restart(unpack(goldenStandby04), goldenTables04)
		first := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
		require.Equal(t, []v1.RecoveryPoint{
			{Number: 3, Taken: first.Add(2 * time.Minute)},
			{Number: 2, Taken: first.Add(time.Minute)},
			{Number: 1, Taken: first, Held: true},
		}, standby.points())
		for number, sum := range goldenPoints04 {
			require.Equal(t, sum, standby.replicatedAt(number).sum(), "point %d", number)
		}

		// The source of this test has other keys than the source that wrote the files.
		standby.storeToken()
		standby.set(func(s *v1.ReplicaSettings) { s.KeepLast, s.KeepHourly, s.KeepDaily = new(2), new(0), new(0) })
		if v, _ := source.c.VMs().Get(t.Context(), "db"); v.State != v1.StateRunning {
			source.act(v1.ActionStart)
		}
		source.write(1, 0, page)
		require.Empty(t, standby.requireCurrent())
		require.Zero(t, standby.list()[0].FullCopies)
		require.Equal(t, []int{4, 3, 1}, standby.pointNumbers(), "point 2 expires, and the manifest's hold keeps point 1")
		require.Equal(t, v1.RecoveryPoint{Number: 1, Taken: first, Held: true}, standby.points()[2], "as the manifest has it")
		standby.requireNoLeftovers()
		require.Equal(t, goldenPoints04[1], standby.replicatedAt(1).sum())
	})
}
