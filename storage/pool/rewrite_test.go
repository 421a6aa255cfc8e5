package pool

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
	"ringo/testkit/tier"
)

// openRewriting opens a pool that rewrites even a small state in the background.
func openRewriting(d block.Disk) (*Pool, error) {
	p, err := Open(d)
	if err == nil {
		p.commits.backgroundFrom = 0
	}
	return p, err
}

func TestPowerCutInABackgroundRewrite(t *testing.T) {
	tier.Long(t)
	empty := fill(0xee, small)
	require.NoError(t, Create(ram.NewBytes(empty, false), minExtent))
	list := []step{fresh("a", 20*minExtent), newJournal}
	for i := range 32 {
		list = append(list, write("a", byte(i+1), i%20*minExtent, 512), put("a", 0, (i+10)%20*minExtent, minExtent, block.WriteZeroes))
	}
	cutAtEachWrite(t, empty, openRewriting, list)
}

// slowArea holds back the writes to a range until it is released.
type slowArea struct {
	block.Disk
	from, to uint64
	released chan struct{}
}

func (d *slowArea) Submit(queue int, batch []*block.Request) {
	if r := batch[0]; r.Op == block.Write && d.from <= r.Offset && r.Offset < d.to {
		<-d.released
	}
	d.Disk.Submit(queue, batch)
}

// Flushes go on during a rewrite, and the new area has their changes.
func TestFlushesPassARewrite(t *testing.T) {
	for _, fails := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			data := fill(0xee, 2*small)
			require.NoError(t, Create(ram.NewBytes(data, false), minExtent))
			slow := &slowArea{released: make(chan struct{})}
			failing := false
			below := faulty.New(data, faulty.Options{Fail: func(r *block.Request) error {
				if failing && r.Op == block.Write && r.Offset == slow.from {
					return block.ErrMedium
				}
				return nil
			}})
			slow.Disk = below
			p, err := openRewriting(slow)
			require.NoError(t, err)
			c := content{}
			for i := range 60 { // a state of more than its first block
				c.apply(t, p, fresh(string(fill('v', 60))+string(rune('a'+i/10))+string(rune('a'+i%10)), 512))
				synctest.Wait()
			}
			c.apply(t, p, fresh("a", 40*minExtent), newJournal)
			other := 1 - p.commits.journal.area
			slow.from, slow.to = p.areaOffset(other, 0), p.areaOffset(other, 0)+uint64(p.area)*unit
			n := 0
			for ; p.commits.rewrite == nil; n++ {
				c.apply(t, p, write("a", 1, n*minExtent, 512))
			}
			c.apply(t, p, write("a", 2, n*minExtent, 512), snapshot("a"), write("a", 3, 0, 512))
			survives := func() {
				again, err := Open(ram.NewBytes(below.AfterCut(), false))
				require.NoError(t, err)
				require.Equal(t, c, read(t, again))
			}
			survives()
			failing = fails
			close(slow.released)
			synctest.Wait()
			require.Equal(t, !fails, p.commits.journal.area == other)
			survives()
			failing = false
			c.apply(t, p, write("a", 4, minExtent, 512))
			require.Equal(t, other, p.commits.journal.area)
			survives()
			p.check(t)
		})
	}
}
