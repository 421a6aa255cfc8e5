package clusterpool_test

import (
	"bytes"
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/release"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/mirror"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/pool"
)

// places returns the offsets of the blocks of a LUN that are filled with a byte.
func (b *bed) places(lun string, fill byte) (all []uint64) {
	data, want := make([]byte, 32<<20), filled(fill)
	require.NoError(b, block.ReadAt(b.luns[lun].Inspect(), data, 0))
	for at := 0; at < len(data); at += blockSize {
		if bytes.Equal(data[at:at+blockSize], want) {
			all = append(all, uint64(at))
		}
	}
	return all
}

// flip damages the block of a LUN that is filled with a byte.
func (b *bed) flip(lun string, fill byte) {
	b.Helper()
	places := b.places(lun, fill)
	require.Len(b, places, 1)
	b.luns[lun].Corrupt(places[0], func(data []byte) { data[100] ^= 4 })
}

func (b *bed) hasOnAll(fill byte) {
	b.Helper()
	for lun := range b.luns {
		require.Len(b, b.places(lun, fill), 1, lun)
	}
}

// scrub scrubs the pool, and returns the result for the volume v.
func (b *bed) scrub(node string) catalog.Scrub {
	b.Helper()
	require.NoError(b, b.nodes[node].StartScrub(b.Context(), "p"))
	b.awaitScrub()
	return b.volume("v").Scrub
}

func (b *bed) awaitScrub() {
	b.Helper()
	b.await("the end of the scrub", 10*time.Minute, func() bool {
		v := b.volume("v") // an idle one is released after the scrub's last report
		return !b.state().Pools["p"].AwaitsScrub(v) && (v.Owner == "" || v.Holder.Kind != catalog.Repair)
	})
}

func readFails(d block.Disk, offset uint64) error {
	return block.ReadAt(d, make([]byte, blockSize), offset)
}

func TestAFlippedBitIsRepairedAndCounted(t *testing.T) {
	onOwnDisks(t, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 7)
		b.flip(nearDisk, 7)
		b.expect(d, 0, 7)
		b.hasOnAll(7)
		time.Sleep(10 * time.Second)
		require.EqualValues(b, 1, b.lun(nearDisk).Errors.Checksum)
		require.Zero(b, b.lun(farDisk).Errors)
		require.False(b, b.volume("v").Damaged)
	})
}

// A reader does not write, and a template or an ISO image never has a writer.
func TestDamageThatAReaderFindsIsRepaired(t *testing.T) {
	onOwnDisks(t, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 7)
		require.NoError(b, d.Close())
		reader, err := b.pool("a").OpenReadOnly("v")
		require.NoError(b, err)
		defer reader.Close()
		b.flip(nearDisk, 7)
		b.expect(reader, 0, 7)
		b.await("the repair", time.Minute, func() bool { return b.volume("v").Scrub.Repaired == 1 })
		b.hasOnAll(7)
		b.expect(reader, 0, 7)
	})
}

func TestTheOnlyCopyGivesAnErrorAndNoWrongBytes(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 7)
		b.put(d, blockSize, 8)
		b.flip(x, 7)
		require.ErrorIs(b, readFails(d, 0), mirror.ErrChecksum)
		require.ErrorIs(b, block.ReadAt(d, make([]byte, 512), 1024), block.ErrMedium, "a part of the block")
		require.ErrorIs(b, block.WriteAt(d, make([]byte, 512), 1024), block.ErrMedium, "the rest would count as right")
		b.expect(d, blockSize, 8)
		require.EqualValues(b, 1, b.scrub("b").Lost)
		require.True(b, b.volume("v").Damaged)
		require.NoError(b, d.Close())

		require.ErrorIs(b, b.pool("b").CopyWhole("v", "copy", pool.CopyOptions{}), block.ErrMedium)
		require.NoError(b, b.pool("b").SalvageUnverified("v", "taken", nil))
		taken, want := make([]byte, blockSize), filled(7)
		want[100] ^= 4
		require.NoError(b, block.ReadAt(b.open("b", "taken"), taken, 0))
		require.Equal(b, want, taken)

		d = b.open("a", "v")
		b.put(d, 0, 9)
		b.expect(d, 0, 9)
		require.Zero(b, b.scrub("b").Lost)
		require.False(b, b.volume("v").Damaged)
	})
}

func TestDamagedChecksumsOfTheOnlyCopy(t *testing.T) {
	for name, c := range map[string]struct {
		damage func(l *pooltest.LUN, at uint64)
		fails  bool
	}{
		"a bad sector":  {damage: (*pooltest.LUN).Spoil},
		"a flipped bit": {damage: func(l *pooltest.LUN, at uint64) { l.Corrupt(at, func(data []byte) { data[500] ^= 1 }) }},
		"zeroes":        {damage: func(l *pooltest.LUN, at uint64) { l.Corrupt(at, func(data []byte) { clear(data) }) }, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
				d := b.create("a", "v")
				b.put(d, 0, 7)
				require.NoError(b, d.Close())
				c.damage(b.luns[x], b.legStart(x)+slab.DataOffset)
				d = b.open("a", "v")
				if !c.fails {
					b.expect(d, 0, 7)
					require.Zero(b, b.scrub("a").Lost)
				}
				b.flip(x, 7)
				require.ErrorIs(b, readFails(d, 0), mirror.ErrChecksum)
			})
		})
	}
}

// A disk that has lost the writes of both a block and its checksum agrees with itself.
func TestADiskThatLosesAllWritesForAWhile(t *testing.T) {
	onOwnDisks(t, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 7)
		time.Sleep(5 * time.Second)
		b.luns[nearDisk].OnLanding((*pooltest.Command).Lose)
		b.put(d, 0, 8)
		require.NoError(b, d.Close())
		b.luns[nearDisk].OnLanding(nil)
		require.Len(b, b.places(nearDisk, 7), 1)
		b.expect(b.open("a", "v"), 0, 8)
		b.hasOnAll(8)
	})
}

// Nothing has read the far copy when the near one is away for a restart.
func TestAResyncTakesWhatOnlyTheStaleCopyHas(t *testing.T) {
	for name, damage := range map[string]func(b *bed){
		"a flipped bit": func(b *bed) { b.flip(farDisk, 7) },
		"a bad sector":  func(b *bed) { b.luns[farDisk].Spoil(b.places(farDisk, 7)[0]) },
	} {
		t.Run(name, func(t *testing.T) {
			onOwnDisks(t, func(b *bed) {
				d := b.create("b", "v")
				b.put(d, 0, 7)
				damage(b)
				b.powerCut("a")
				b.put(d, blockSize, 8)
				require.ErrorIs(b, readFails(d, 0), block.ErrMedium)
				b.nodes["a"] = b.Start("a", "")
				b.awaitCopies(2)
				b.expect(d, 0, 7)
				b.hasOnAll(7)
				b.hasOnAll(8)
			})
		})
	}
}

func TestAfterACrashTheCopyThatMatchesWins(t *testing.T) {
	onOwnDisks(t, func(b *bed) {
		d := b.create("c", "v")
		b.put(d, 0, 7)
		time.Sleep(5 * time.Second)
		b.put(d, blockSize, 8) // its checksum is not stored
		b.flip(nearDisk, 7)
		b.powerCut("c")
		d = b.failOver("a")
		b.await("equal copies", time.Minute, func() bool { return !b.volume("v").Unequal })
		b.hasOnAll(7)
		b.expect(d, blockSize, 8)
		b.flip(nearDisk, 8)
		b.expect(d, blockSize, 8)
	})
}

func TestChecksumsGoWithALiveMigration(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 6)
		b.put(d, blockSize, 8)
		to := b.arrive("b")
		time.Sleep(5 * time.Second)
		b.put(d, 0, 7)
		b.handOver(d, to, "b")
		b.flip(x, 8)
		b.expect(to, 0, 7)
		require.ErrorIs(b, readFails(to, blockSize), mirror.ErrChecksum)
	})
}

func TestSalvageVerifiesWhatItCan(t *testing.T) {
	onOwnDisks(t, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 6)
		require.NoError(b, block.WriteAt(d, bytes.Repeat([]byte{1}, megabyte), megabyte))
		b.put(d, 3*megabyte, 9)
		time.Sleep(2 * time.Minute)
		b.put(d, 0, 7) // the stale copy has an older checksum for it
		b.luns[farDisk].SetPower(false)
		b.put(d, blockSize, 8)
		require.NoError(b, d.Close())
		b.powerCut("a")
		b.luns[farDisk].SetPower(true)
		time.Sleep(time.Minute)
		require.NoError(b, b.pool("b").Salvage("v", "old", nil))
		old := b.open("b", "old")
		b.expect(old, 0, 7)
		for _, at := range b.places(farDisk, 9) {
			b.luns[farDisk].Corrupt(at, func(data []byte) { data[0]++ })
		}
		require.ErrorIs(b, b.pool("b").Salvage("v", "wrong", nil), mirror.ErrChecksum)
	})
}

// inOldBed is onOwnDisks at the level of release 0.3, until finalize is called.
func inOldBed(t *testing.T, f func(b *bed, finalize func())) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * never) })
		var level atomic.Int64
		level.Store(int64(release.Level03))
		luns := pooltest.Storage{nearDisk: pooltest.NewLUN(pooltest.Disk, "", lunSize), farDisk: pooltest.NewLUN(pooltest.Disk, "", lunSize)}
		b := newBed(t, pooltest.Config{Open: luns.Open, Level: func() release.Level { return release.Level(level.Load()) }}, "a", "b", "c")
		b.luns = luns
		b.setRules(nearDisk)
		b.setRules(farDisk)
		b.makePool(2, nearDisk, farDisk)
		f(b, func() { level.Store(int64(release.Newest)) })
	})
}

func (b *bed) headerVersion(lun string) byte {
	header := make([]byte, blockSize)
	require.NoError(b, block.ReadAt(b.luns[lun].Inspect(), header, b.legStart(lun)))
	return header[12]
}

func TestOlderVolumesGetChecksumsWhileTheyRun(t *testing.T) {
	inOldBed(t, func(b *bed, finalize func()) {
		d := b.create("a", "v")
		b.put(d, 0, 7)
		require.NoError(b, b.pool("a").Create("idle", volumeSize))
		time.Sleep(time.Hour)
		require.ErrorIs(b, b.nodes["a"].StartScrub(b.Context(), "p"), release.ErrNotFinal)
		require.Zero(b, b.volume("v").Checksums)
		require.Zero(b, b.volume("v").Scrub)
		require.Zero(b, b.state().Pools["p"].Integrity)
		require.EqualValues(b, 1, b.headerVersion(nearDisk))

		ctx, stop := context.WithCancel(b.Context())
		writing := start(func() (err error) { // sectors, while the volume grows
			for at := uint64(blockSize); err == nil && at < volumeSize && ctx.Err() == nil; at += 63 * 512 {
				// The owner notices the new level within a minute. The second half is written after that.
				if at > volumeSize/2 && b.volume("v").Checksums.Salt == 0 {
					at = blockSize
				}
				err = block.WriteAt(d, filled(1)[:512], at)
				time.Sleep(50 * time.Millisecond)
			}
			return err
		})
		time.Sleep(time.Second)
		finalize()
		b.await("checksums", 5*time.Minute, func() bool { return b.volume("v").Checksums.Complete && b.volume("idle").Checksums.Complete })
		require.NoError(b, <-writing)
		stop()
		require.EqualValues(b, 2, b.headerVersion(nearDisk))
		b.flip(nearDisk, 7)
		b.expect(d, 0, 7)
		require.NoError(b, d.Close())
		require.Less(b, b.volume("v").Checksums.Base, slab.Size(megabyte).Data(b.volume("v").Length)-megabyte, "it has grown beyond them")
		require.NoError(b, block.ReadAt(b.open("b", "v"), make([]byte, volumeSize), 0))
		require.Equal(b, catalog.Scrub{Round: 2, Done: true}, withoutTime(b.scrub("a")))
	})
}

// TestGoldenChecksums adopts a pool with a volume that got its checksums later, and has grown since, and a new one.
func TestGoldenChecksums(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * never) })
		luns := pooltest.Storage{x: goldenLUN(t, x, "pool-checksums.gz")}
		b := newBed(t, pooltest.Config{ID: 0xc4, Open: luns.Open}, "n")
		b.luns = luns
		_, err := b.tryAdoption("p", false, x)
		require.NoError(t, err)
		for fill, at := range map[byte]struct {
			volume string
			offset uint64
		}{1: {"v", 0}, 2: {"v", volumeSize - blockSize}, 3: {"new", 0}} {
			d := b.open("n", at.volume)
			b.expect(d, at.offset, fill)
			b.flip(x, fill)
			require.ErrorIs(t, readFails(d, at.offset), mirror.ErrChecksum)
			require.NoError(t, d.Close())
		}
	})
}

func withoutTime(s catalog.Scrub) catalog.Scrub {
	s.Offset, s.Ended = 0, 0
	return s
}

// A member of release 0.3 would not know where their data lies.
func TestVolumesWithChecksumsAreNotAdoptedBeforeTheUpgradeIsFinal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * never) })
		var level atomic.Int64
		level.Store(int64(release.Level03))
		luns := pooltest.Storage{x: goldenLUN(t, x, "pool-checksums.gz")}
		b := newBed(t, pooltest.Config{ID: 0xc4, Open: luns.Open, Level: func() release.Level { return release.Level(level.Load()) }}, "n")
		b.luns = luns
		_, err := b.tryAdoption("p", true, x)
		require.ErrorIs(t, err, release.ErrNotFinal)
		require.Empty(t, b.nodes["n"].State().Volumes)
		level.Store(int64(release.Newest))
		_, err = b.tryAdoption("p", false)
		require.NoError(t, err)
		b.expect(b.open("n", "v"), 0, 1)
	})
}

// Either copy may be the right one.
func TestCopiesThatDifferedBeforeTheUpgradeBothStay(t *testing.T) {
	inOldBed(t, func(b *bed, finalize func()) {
		d := b.create("a", "v")
		b.put(d, 0, 7)
		b.flip(nearDisk, 7)
		finalize()
		b.await("a scrub", 5*time.Minute, func() bool { return b.volume("v").Scrub.Done })
		require.EqualValues(b, 1, b.volume("v").Scrub.Differing)
		require.False(b, b.volume("v").Checksums.Complete)
		require.Len(b, b.places(farDisk, 7), 1)
		b.put(d, 0, 8)
		b.scrub("a")
		require.True(b, b.volume("v").Checksums.Complete)
	})
}

func TestChecksumsCanBeTurnedOff(t *testing.T) {
	onOwnDisks(t, func(b *bed) {
		set := func(off bool) {
			require.NoError(b, b.nodes["a"].SetIntegrity(b.Context(), catalog.SetIntegrity{Pool: "p", NoChecksums: &off}))
		}
		set(true)
		d := b.create("a", "v")
		b.put(d, 0, 7)
		b.luns[farDisk].Spoil(b.places(farDisk, 7)[0])
		require.EqualValues(b, 1, b.scrub("a").Repaired)
		require.Zero(b, b.volume("v").Checksums)
		set(false)
		b.await("checksums", time.Minute, func() bool { return b.volume("v").Checksums.Complete })
	})
}
