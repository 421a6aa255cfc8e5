package localpool

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/disktest"
	"ringo/testkit/tier"
)

const (
	// The checksums of such a volume are 48 times their cache's own share of memory. It borrows the rest.
	ratesVolume = 8 << 30
	ratesUsers  = 64
	page        = 4096
)

// modelPool is a pool of model disks with a volume that is all written.
type modelPool struct {
	*testing.T
	*Pool
	volume block.Disk
}

func newModelPool(t *testing.T, copies int, checksums bool) *modelPool {
	disks, p := map[string]*disktest.NVMe{}, &modelPool{T: t}
	p.Pool = New(Env{
		Manager: clusterpool.Env{
			CheckEmpty: func(block.Disk) error { return nil }, ResyncRate: func() uint64 { return 1 << 40 }, Account: budget.Fixed(1 << 40),
			Infof: func(string, ...any) {}, Warnf: t.Errorf,
		},
		Headers: func() []slab.Header { return nil },
		Open: func(name string, _ catalog.ID) (Disk, error) {
			return Disk{Disk: disks[name], Name: name}, nil
		},
	}, "p")
	m := p.Manager
	require.NoError(t, m.CreatePool(t.Context(), "p", copies))
	for i := range copies {
		disks[fmt.Sprint("d", i)] = &disktest.NVMe{Disk: disktest.NewSparse(100 << 30)}
	}
	for name := range disks {
		require.NoError(t, m.AddLUN(t.Context(), "p", clusterpool.NewLUN{Name: name, Local: true}))
	}
	require.NoError(t, m.SetIntegrity(t.Context(), catalog.SetIntegrity{Pool: "p", NoChecksums: new(!checksums)}))
	require.NoError(t, m.Pool("p").Create("v", ratesVolume))
	d, err := m.Pool("p").OpenForVM("v", catalog.Holder{Kind: catalog.LocalVM, Name: "v"}, clusterpool.Definition{})
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, d.Close())
		require.NoError(t, p.Close())
	})
	for at, zeroes := uint64(0), make([]byte, 1<<20); at < ratesVolume; at += 1 << 20 {
		require.NoError(t, block.WriteAt(d, zeroes, at))
	}
	require.NoError(t, block.Sync(d))
	for _, d := range disks {
		d.SetTimed(true)
	}
	p.volume = d
	return p
}

// iops returns the rate of random requests of 4 KiB.
func (p *modelPool) iops(op block.Op, count int) float64 {
	began := time.Now()
	var users sync.WaitGroup
	for range ratesUsers {
		users.Go(func() {
			r := &block.Request{Op: op, Length: page, Pieces: [][]byte{make([]byte, page)}}
			for range count / ratesUsers {
				r.Offset = rand.Uint64N(ratesVolume/page) * page
				if err := block.Do(p.volume, r); err != nil {
					p.Error(err)
				}
			}
		})
	}
	users.Wait()
	return float64(count) / time.Since(began).Seconds()
}

// rates are IOPS.
type rates struct{ reads, writes, scrubbedReads, scrubbedWrites float64 }

func measureRates(t *testing.T, copies int, checksums bool) (r rates) {
	synctest.Test(t, func(t *testing.T) {
		p := newModelPool(t, copies, checksums)
		p.iops(block.Write, 64<<10) // until the checksums that are not stored have filled their memory
		r.writes, r.reads = p.iops(block.Write, 128<<10), p.iops(block.Read, 64<<10)
		if !checksums {
			return
		}
		require.NoError(t, p.Manager.StartScrub(t.Context(), "p"))
		r.scrubbedWrites, r.scrubbedReads = p.iops(block.Write, 128<<10), p.iops(block.Read, 64<<10)
		require.NoError(t, p.Manager.StopScrub(t.Context(), "p"))
		time.Sleep(time.Second)
		scrub := p.Manager.State().Find("p", "v").Scrub
		require.True(t, scrub.Offset > 0 && !scrub.Done, "it has run all the time: %+v", scrub)
	})
	return r
}

// TestRates measures what checksums and a scrub cost. Only simulated time counts.
func TestRates(t *testing.T) {
	tier.Long(t)
	cost := func(what string, with, without, most float64) {
		t.Logf("%s: %.0f IOPS instead of %.0f: %.1f %% less", what, with, without, 100-100*with/without)
		require.GreaterOrEqual(t, with, (1-most)*without, what)
	}
	for _, copies := range []int{2, 1} {
		with, without := measureRates(t, copies, true), measureRates(t, copies, false)
		name := fmt.Sprint(copies, " copies, ")
		cost(name+"reads", with.reads, without.reads, 0.25)
		cost(name+"writes", with.writes, without.writes, 0.25)
		cost(name+"reads during a scrub", with.scrubbedReads, with.reads, 0.1)
		cost(name+"writes during a scrub", with.scrubbedWrites, with.writes, 0.1)
	}
}
