package pool

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/disktest"
)

// modelDisk measures rates.
type modelDisk struct{ disktest.NVMe }

func newModelDisk(d block.Disk) *modelDisk { return &modelDisk{disktest.NVMe{Disk: d, Void: true}} }

const modelUsers, modelRounds = 64, 16

// rate has all users work at once, and requires so many operations a second.
func (d *modelDisk) rate(t *testing.T, name string, must float64, work func(user, round int) error) {
	d.SetTimed(true)
	began := time.Now()
	var users sync.WaitGroup
	for user := range modelUsers {
		users.Go(func() {
			for round := range modelRounds {
				if err := work(user, round); err != nil {
					t.Error(err)
				}
			}
		})
	}
	users.Wait()
	rate := modelUsers * modelRounds / time.Since(began).Seconds()
	t.Logf("%s: %.0f a second, %d KiB moved for each", name, rate, d.SetTimed(false)/(modelUsers*modelRounds)>>10)
	require.GreaterOrEqual(t, rate, must, name)
}

// TestRates writes 4 KiB, each time to another extent of 1 MiB. Only simulated time counts.
func TestRates(t *testing.T) {
	data := make([]byte, 4096)
	writes := func(t *testing.T, d *modelDisk, k poolKind, name string, first float64) {
		p := k.mustOpen(t, d)
		require.NoError(t, p.Create("b", 1<<36))
		v := use(t, p, "b")
		work := func(user, round int) error { return block.WriteAt(v, data, uint64(user*modelRounds+round)*mib+64<<10) }
		d.rate(t, name+", first writes", first, work)
		d.rate(t, name+", in place", 700_000, work)
		require.NoError(t, p.Snapshot(Pair{"b", "b@1"}))
		d.rate(t, name+", after a snapshot", 100_000, work)
		require.NoError(t, v.Close())
		require.NoError(t, p.Close())
	}
	local := func() block.Disk { return population{run: 1}.store(t, 1<<40) }
	synctest.Test(t, func(t *testing.T) {
		plain := newModelDisk(local())
		plain.NoZeroes = true
		writes(t, newModelDisk(local()), fixedKind, "local pool", 150_000)
		writes(t, plain, fixedKind, "local pool without WriteZeroes", 150_000)
		writes(t, newModelDisk(sequential(t, mib, 1<<30)), elasticKind, "cluster volume", 150_000)

		d := newModelDisk(local())
		p := fixedKind.mustOpen(t, d)
		var volumes []*Disk
		for i := range modelUsers {
			require.NoError(t, p.Create(fmt.Sprint("v", i), 1<<30))
			volumes = append(volumes, use(t, p, fmt.Sprint("v", i)))
		}
		d.rate(t, "flushes after a first write, 64 volumes", 60_000, func(user, round int) error {
			if err := block.WriteAt(volumes[user], data, uint64(round)*mib); err != nil {
				return err
			}
			return block.Sync(volumes[user])
		})
	})
}
