package ringdisk

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/scsi/scsitest"
	"ringo/storage/block"
)

// twoCards gives a unit a path through each of two cards, at a SAS address or at none. The first is in use.
func twoCards(t *testing.T, u *scsitest.Unit, address uint64) (cards [2]*rig) {
	f, found := NewFabric(), make(chan *Disk, 2)
	for i := range cards {
		r := &rig{t: t, found: found, failed: make(chan error, 8)}
		r.card = NewCard(Config{Name: "card", Queues: 2 - i, Fabric: f, Found: func(d *Disk) { found <- d }, Log: t.Logf})
		p := pathTo(1, u)
		p.TargetSAS = address << i
		r.boot(p)
		t.Cleanup(r.kill)
		synctest.Wait()
		cards[i] = r
	}
	return cards
}

func TestDiskFailsOverToAnotherCard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newUnit(1)
		cards := twoCards(t, u, 0x5000)
		require.Len(t, cards[0].found, 1)
		d := <-cards[0].found
		cards[0].vm.Freeze(true)
		lost, flushed := write(d, 7), start(d, 1, block.Request{Op: block.Flush})
		cards[0].kill()
		require.NoError(t, <-lost)
		require.NoError(t, <-flushed)
		require.EqualValues(t, 7, u.Contents(0, 1)[0])
	})
}

func TestCardThatWasNotResetBlocksTheOtherCard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cards := twoCards(t, newUnit(1), 0x5000)
		first := cards[0]
		first.vm.Freeze(true)
		lost := write(<-first.found, 7)
		require.True(t, first.run.Abandon())
		require.ErrorIs(t, <-lost, block.ErrGone)
	})
}

func TestLostWriteResetsTheCardThatHasIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newUnit(1)
		cards, p := twoCards(t, u, 0x5000), pathTo(1, u)
		loseFirstWrite(&p, new(func()))
		cards[0].vm.Add(p)
		lost := write(<-cards[0].found, 7)
		cards[0].waits(lost, time.Minute)
		require.Len(t, cards[0].failed, 1)
		require.Empty(t, cards[1].failed)
		cards[0].kill()
		require.NoError(t, <-lost)
	})
}

func TestRAIDVolumeStaysWithItsCard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { require.Len(t, twoCards(t, newUnit(1), 0)[0].found, 2) })
}
