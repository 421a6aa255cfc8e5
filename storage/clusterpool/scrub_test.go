package clusterpool_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/pool"
)

func TestAScrubRepairsWhatNobodyReads(t *testing.T) {
	for name, running := range map[string]bool{"a running VM": true, "a stopped one": false} {
		t.Run(name, func(t *testing.T) {
			onOwnDisks(t, func(b *bed) {
				d := b.create("a", "v")
				b.put(d, 0, 6)
				c, err := b.pool("a").Capture(pool.Pair{Volume: "v", Snapshot: "v@s"})
				require.NoError(b, err)
				require.NoError(b, c.Commit())
				b.put(d, 0, 7)
				b.put(d, megabyte, 8)
				time.Sleep(2 * time.Minute)
				if !running {
					require.NoError(b, d.Close())
				}
				b.flip(farDisk, 6) // only the snapshot has it
				b.flip(nearDisk, 7)
				b.luns[farDisk].Spoil(b.places(farDisk, 8)[0])
				b.luns[farDisk].Spoil(b.places(farDisk, 8)[0] + 4*blockSize) // nothing is there
				sums := b.legStart(farDisk) + slab.DataOffset
				b.luns[farDisk].Corrupt(sums, func(data []byte) { clear(data) })

				require.Equal(b, catalog.Scrub{Round: 1, Done: true, Repaired: 3}, withoutTime(b.scrub("c")))
				require.Equal(b, [2]uint64{1, 1}, [2]uint64{b.lun(farDisk).Errors.Checksum, b.lun(farDisk).Errors.Read})
				require.Equal(b, catalog.Scrub{Round: 2, Done: true}, withoutTime(b.scrub("c")))
				b.hasOnAll(6)
				b.hasOnAll(7)
				require.NoError(b, d.Close())
				b.powerCut("a") // the far copy has its checksums again
				b.expect(b.open("b", "v"), megabyte, 8)
			})
		})
	}
}

func TestAScrubReadsTheDiskAndNotTheKeptWrites(t *testing.T) {
	onOwnDisks(t, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 6)
		require.NoError(b, block.WriteAt(d, filled(7), 0))
		b.flip(nearDisk, 7)
		require.Equal(b, catalog.Scrub{Round: 1, Done: true, Repaired: 1}, withoutTime(b.scrub("a")))
		b.hasOnAll(7)
	})
}

func TestScrubsBeginByThemselves(t *testing.T) {
	onOwnDisks(t, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 7)
		require.NoError(b, d.Close())
		b.flip(farDisk, 7)
		time.Sleep(time.Hour)
		require.Zero(b, b.state().Pools["p"].Integrity.Round)
		require.Equal(b, 30, b.state().Pools["p"].Integrity.Interval())
		// Its last scrub was a day and a minute ago.
		ago := catalog.SetIntegrity{Pool: "p", Start: time.Now().Add(-24*time.Hour + time.Minute).Unix(), ScrubDays: new(1)}
		require.NoError(b, b.nodes["a"].SetIntegrity(b.Context(), ago))
		b.awaitScrub()
		b.flip(farDisk, 7)
		time.Sleep(10 * time.Minute)
		require.EqualValues(b, 2, b.state().Pools["p"].Integrity.Round, "one node has started one")
		b.hasOnAll(7)
	})
}

// slowScrub has each read of a chunk take a time, and returns how many there have been.
func (b *bed) slowScrub(lun string, each time.Duration) (reads *int) {
	reads = new(int)
	b.setRules(lun, func(c *pooltest.Command) (pooltest.Timing, bool) {
		slow := c.Step == "" && c.Op == block.Read && c.Length > megabyte/2
		if slow {
			*reads++
		}
		return pooltest.Timing{Run: each}, slow
	})
	return reads
}

func TestAScrubResumesAfterAStopAndAFailover(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		d := b.create("a", "v")
		require.NoError(b, block.WriteAt(d, bytes.Repeat([]byte{1}, volumeSize), 0))
		require.NoError(b, block.Sync(d))
		time.Sleep(2 * time.Minute)
		reads := b.slowScrub(x, 2500*time.Millisecond)
		require.NoError(b, b.nodes["a"].StartScrub(b.Context(), "p"))
		b.await("progress", time.Minute, func() bool { return b.volume("v").Scrub.Offset > 0 })
		require.NoError(b, b.nodes["b"].StopScrub(b.Context(), "p"))
		time.Sleep(10 * time.Minute)
		stopped := b.volume("v").Scrub
		require.False(b, stopped.Done)
		b.powerCut("a")
		b.failOver("b")
		require.Equal(b, catalog.Scrub{Round: 1, Done: true}, withoutTime(b.scrub("b")))
		b.luns[x].SetTiming(nil)
		require.InDelta(b, volumeSize/megabyte, *reads, 1, "each chunk is read once")
	})
}

func TestAScrubGivesWayToAGuest(t *testing.T) {
	const each = 10 * time.Millisecond
	for name, guestOn := range map[string]string{"no guest": "", "on the same node": "a", "on another node": "b"} {
		t.Run(name, func(t *testing.T) {
			inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
				require.NoError(b, block.WriteAt(b.create("a", "v"), bytes.Repeat([]byte{1}, volumeSize), 0))
				time.Sleep(2 * time.Minute)
				var guest <-chan error
				if guestOn != "" {
					d := b.create(guestOn, "w")
					guest = start(func() (err error) {
						for began := time.Now(); err == nil && time.Since(began) < 4*time.Second; time.Sleep(each / 2) {
							err = block.WriteAt(d, make([]byte, megabyte/2), 0)
						}
						return err
					})
				}
				b.slowScrub(x, each)
				began := time.Now()
				b.scrub("a")
				share := float64(volumeSize/megabyte*each) / float64(time.Since(began))
				if guest == nil {
					require.Greater(b, share, 0.5)
					return
				}
				require.NoError(b, <-guest)
				require.Less(b, share, 0.1)
			})
		})
	}
}

func TestCheckRepairsWhatItFinds(t *testing.T) {
	onOwnDisks(t, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 7)
		require.NoError(b, d.Close())
		b.luns[farDisk].Spoil(b.places(farDisk, 7)[0])
		r, err := b.nodes["a"].Check(b.Context(), "p", true)
		require.NoError(b, err)
		require.Equal(b, []string{"volume v: 1 of its blocks were damaged on one copy, and are repaired now"}, r.Problems)
		b.check("a")
	})
}

func TestARestoredVolumeGetsTheScrubThatItMissed(t *testing.T) {
	onOwnDisks(t, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 7)
		require.NoError(b, d.Close())
		b.scrub("a")
		b.flip(farDisk, 7)
		require.NoError(b, b.pool("a").MoveToTrash("v"))
		require.NoError(b, b.nodes["a"].StartScrub(b.Context(), "p"))
		time.Sleep(time.Minute)
		require.Zero(b, b.lun(farDisk).Errors.Checksum, "the trash is not scrubbed")
		require.NoError(b, b.pool("a").Restore(b.pool("a").Trash()[0].ID, "v"))
		b.awaitScrub()
		require.Equal(b, catalog.Scrub{Round: 2, Done: true, Repaired: 1}, withoutTime(b.volume("v").Scrub))
		b.check("a")
	})
}
