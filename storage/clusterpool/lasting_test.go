package clusterpool_test

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/slab"
)

const megabyte = 1 << 20

var bothArrays = []string{"x/1", "y/1"}

// fillRange writes a byte to a range of a disk, and flushes.
func (b *bed) fillRange(d block.Disk, from, to uint64, fill byte) {
	b.Helper()
	for at := from; at < to; at += 64 << 10 {
		require.NoError(b, block.WriteAt(d, bytes.Repeat([]byte{fill}, 64<<10), at))
	}
	require.NoError(b, block.Sync(d))
}

// census counts the blocks of a disk by their first byte, and returns the offsets of those that cannot be read.
func census(d block.Disk) (counts map[byte]int, bad []uint64) {
	counts, data := map[byte]int{}, make([]byte, blockSize)
	for at := uint64(0); at < d.Info().Size; at += blockSize {
		if block.ReadAt(d, data, at) != nil {
			bad = append(bad, at)
		} else {
			counts[data[0]]++
		}
	}
	return counts, bad
}

func (b *bed) lunOf(g catalog.Leg) *pooltest.LUN {
	return b.luns[b.state().LUNs[g.Runs[0].LUN].String()]
}

// spoilThirdSlab makes a block in the middle of the third slab of the volume v unreadable.
func (b *bed) spoilThirdSlab() {
	g := b.volume("v").Legs[0]
	runs := g.FirstRuns(3)
	last := runs[len(runs)-1]
	b.lunOf(g).Spoil(slab.Size(b.state().Pools["p"].Slab).Offset(last.First+last.Count-1) + megabyte/2)
}

func TestResyncPassesBadSectorInFreeSpace(t *testing.T) {
	for name, idle := range map[string]bool{"open": false, "idle": true} {
		t.Run(name, func(t *testing.T) {
			inBed(t, pooltest.Standard, 2, bothArrays, func(b *bed) {
				require.NoError(b, b.pool("a").CreateWith("v", volumeSize, 1))
				d := b.open("a", "v")
				b.fillRange(d, 0, 4*megabyte, 1)
				require.NoError(b, block.Do(d, &block.Request{Op: block.Discard, Offset: megabyte, Length: 2 * megabyte}))
				require.NoError(b, block.Sync(d))
				time.Sleep(time.Minute)
				b.spoilThirdSlab()
				if idle {
					require.NoError(b, d.Close())
				}
				require.NoError(b, b.pool("a").SetCopies("v", 2))
				b.awaitCopies(2)
				require.Empty(b, b.volume("v").Unreadable)
			})
		})
	}
}

// The new copy must not answer for a sector that it never got, also after a failover and an adoption.
func TestResyncLeavesOutBadSectorInUse(t *testing.T) {
	inBed(t, pooltest.Standard, 2, bothArrays, func(b *bed) {
		require.NoError(b, b.pool("a").CreateWith("v", volumeSize, 1))
		d := b.open("a", "v")
		b.fillRange(d, 0, 4*megabyte, 1)
		b.spoilThirdSlab()
		want, bad := census(d)
		require.Len(b, bad, 1)
		requireHole := func(d block.Disk) {
			b.Helper()
			counts, now := census(d)
			require.Equal(b, want, counts)
			require.Equal(b, bad, now)
		}
		require.NoError(b, b.pool("a").SetCopies("v", 2))
		time.Sleep(5 * time.Minute)
		require.Equal(b, 1, b.volume("v").Count(catalog.Current), "the error may still pass")
		time.Sleep(20 * time.Minute)
		require.Equal(b, 2, b.volume("v").Count(catalog.Current))
		requireHole(d)

		first := b.lunOf(b.volume("v").Legs[0])
		first.SetPower(false)
		b.put(d, 0, 1)
		requireHole(d)
		d = b.failOver("b")
		requireHole(d)
		require.NoError(b, d.Close())
		reader, err := b.pool("c").OpenReadOnly("v")
		require.NoError(b, err)
		requireHole(reader)
		require.NoError(b, reader.Close())

		first.SetPower(true)
		b.awaitCopies(2)
		b.Close()
		b = b.adopt(bothArrays...)
		d = b.open("n", "v")
		requireHole(d)
		b.put(d, bad[0], 7)
		require.Empty(b, b.volume("v").Unreadable)
		first.SetPower(false)
		b.expect(d, bad[0], 7)
	})
}

func TestWriteFillsTheHoleOfASingleCopyWithoutChecksums(t *testing.T) {
	inBed(t, pooltest.Standard, 2, bothArrays, func(b *bed) {
		b.setChecksums(false)
		require.NoError(b, b.pool("a").CreateWith("v", volumeSize, 1))
		d := b.open("a", "v")
		b.fillRange(d, 0, 4*megabyte, 1)
		b.spoilThirdSlab()
		_, bad := census(d)
		require.NoError(b, b.pool("a").SetCopies("v", 2))
		time.Sleep(25 * time.Minute)
		require.NoError(b, b.pool("a").SetCopies("v", 1))
		time.Sleep(time.Minute)
		require.NoError(b, d.Close())
		require.Len(b, b.volume("v").Legs, 1)
		require.NotEmpty(b, b.volume("v").Unreadable)

		d = b.open("a", "v")
		b.put(d, bad[0], 7)
		require.Empty(b, b.volume("v").Unreadable)
		b.expect(d, bad[0], 7)
	})
}

func TestDiskThatFailsAllWritesIsReplaced(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{"a:d", "b:d", "c:d"}, func(b *bed) {
		d := b.create("a", "v")
		broken := b.lunOf(b.volume("v").Legs[1])
		broken.SetBroken(true)
		b.put(d, 0, 2)
		time.Sleep(15 * time.Minute)
		require.Equal(b, 2, b.volume("v").Count(catalog.Current))

		require.NoError(b, b.pool("a").SetCopies("v", 3))
		time.Sleep(time.Minute)
		require.LessOrEqual(b, b.volume("v").LastLeg, uint32(3), "legs that were made, while the disk frees none")
		broken.SetBroken(false)
		time.Sleep(3 * time.Minute)
		b.awaitCopies(3)
		b.expect(d, 0, 2)
	})
}

func TestBrokenLegDoesNotStarveASoundOne(t *testing.T) {
	inBed(t, pooltest.Standard, 3, []string{"x/1", "y/1", "z/1"}, func(b *bed) {
		d := b.create("a", "v")
		legs := b.volume("v").Legs
		b.lunOf(legs[2]).SetBroken(true)
		b.lunOf(legs[1]).SetPower(false)
		b.put(d, 0, 2)
		b.lunOf(legs[1]).SetPower(true)
		b.awaitCopies(2)
	})
}

func TestDeadArrayIsReplaced(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{"x/1", "y/1", "z/1"}, func(b *bed) {
		require.NoError(b, b.pool("a").Create("v", volumeSize))
		dead := b.volume("v").Legs[0]
		b.lunOf(dead).SetPower(false)
		time.Sleep(time.Minute)
		require.Equal(b, 1, b.nodes["b"].AvailableCopies(b.volume("v")))
		time.Sleep(12 * time.Minute)
		require.Equal(b, 2, b.nodes["b"].AvailableCopies(b.volume("v")))
	})
}

func TestLUNWithOnlyReadableCopyStays(t *testing.T) {
	for name, fail := range map[string]func(*bed){
		"the other array is dead": func(b *bed) {
			b.luns["x/1"].SetPower(false)
			time.Sleep(time.Minute)
		},
		"it has died a moment ago": func(b *bed) { b.luns["x/1"].SetPower(false) },
		"it answers, and fails to read": func(b *bed) {
			b.luns["x/1"].SetBroken(true)
			b.spoilHeaders("x/1")
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBed(t, pooltest.Standard, 2, bothArrays, func(b *bed) {
				require.NoError(b, b.pool("a").Create("v", volumeSize))
				fail(b)
				require.ErrorContains(b, b.nodes["a"].RemoveLUN(b.Context(), "p", "y/1"), "no other copy of that can be read now")
				require.NoError(b, b.nodes["a"].RemoveLUN(b.Context(), "p", "x/1"))
			})
		})
	}
}

func (b *bed) spoilHeaders(lun string) {
	for _, g := range b.volume("v").Legs {
		if b.lunOf(g) == b.luns[lun] {
			b.luns[lun].Spoil(slab.Size(b.state().Pools["p"].Slab).Offset(g.Runs[0].First))
		}
	}
}

// inStaleBed runs a test whose volume v was full of ones when its copy on y became stale, and has been trimmed since.
func inStaleBed(t *testing.T, f func(*bed, block.Disk)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * never) })
		luns := pooltest.Storage{"x/1": pooltest.NewLUN(pooltest.Standard, "x", lunSize), "y/1": pooltest.NewLUN(pooltest.Standard, "y", lunSize)}
		b := newBed(t, pooltest.Config{Open: luns.Open, ResyncRate: 4 << 10}, "a", "b", "c")
		b.luns = luns
		b.setRules("x/1")
		b.setRules("y/1")
		b.makePool(2, bothArrays...)
		d := b.create("a", "v")
		b.fillRange(d, 0, volumeSize, 1)
		slow := []block.Disk{b.create("a", "slow1"), b.create("a", "slow2")} // they take the node's turns to resync
		luns["y/1"].SetBroken(true)
		for _, o := range slow {
			b.fillRange(o, 0, megabyte, 9)
		}
		luns["y/1"].SetBroken(false)
		time.Sleep(20 * time.Second)
		luns["y/1"].SetBroken(true)
		b.put(d, 0, 2)
		luns["y/1"].SetBroken(false)
		require.NoError(b, block.Do(d, &block.Request{Op: block.Discard, Offset: megabyte, Length: volumeSize - megabyte}))
		require.NoError(b, block.Sync(d))
		time.Sleep(5 * time.Second)
		f(b, d)
	})
}

// useFreeSlabs leaves the data of a deleted volume in some free slabs.
func (b *bed) useFreeSlabs(size int) {
	require.NoError(b, b.pool("a").Import("other", uint64(size), bytes.NewReader(bytes.Repeat([]byte{'S'}, size))))
	require.NoError(b, b.pool("a").Delete("other"))
}

func (b *bed) salvage() error {
	b.luns["x/1"].SetPower(false)
	time.Sleep(10 * time.Second)
	return b.pool("b").Salvage("v", "saved", nil)
}

func TestStaleLegKeepsItsSlabs(t *testing.T) {
	inStaleBed(t, func(b *bed, d block.Disk) {
		require.NoError(b, d.Close())
		d = b.open("a", "v")
		b.useFreeSlabs(20 * megabyte)
		b.fillRange(d, megabyte, volumeSize, 3)
		require.NoError(b, b.salvage())
		saved, err := b.pool("b").OpenReadOnly("saved")
		require.NoError(b, err)
		defer saved.Close()
		counts, _ := census(saved)
		require.Equal(b, map[byte]int{1: volumeSize / blockSize}, counts)
	})
}

func TestFullPoolTakesTheSlabsOfAStaleLeg(t *testing.T) {
	inStaleBed(t, func(b *bed, d block.Disk) {
		require.NoError(b, d.Close())
		b.open("a", "v")
		b.useFreeSlabs(32 * megabyte)
		require.ErrorContains(b, b.salvage(), "no stale copy")
	})
}

// An owner of an earlier version cuts stale legs too.
func TestSalvageRefusesALegThatWasCut(t *testing.T) {
	inStaleBed(t, func(b *bed, d block.Disk) {
		require.NoError(b, d.Close())
		v, log := b.volume("v"), b.nodes["b"].View
		require.NoError(b, log.Propose(b.Context(), &catalog.Change{Acquire: &catalog.Acquire{Volume: v.ID, Epoch: v.Epoch, Holder: haVM("v")}}))
		time.Sleep(time.Second)
		require.NoError(b, log.Propose(b.Context(), &catalog.Change{Update: &catalog.Update{Volume: v.ID, Epoch: b.volume("v").Epoch, Serial: 1, Shorten: 2, Release: catalog.Drained}}))
		require.Equal(b, uint32(2), b.volume("v").Length)
		d = b.open("a", "v")
		b.useFreeSlabs(30 * megabyte)
		b.fillRange(d, megabyte, volumeSize, 3)
		require.ErrorContains(b, b.salvage(), "damaged")
	})
}

// The array fails a moment before the deletion, which still takes it for reachable and erases a label there.
func TestDeleteOutlastsADeadArray(t *testing.T) {
	inBed(t, pooltest.Standard, 2, bothArrays, func(b *bed) {
		require.NoError(b, b.pool("a").Create("v", volumeSize))
		dying := b.lunOf(b.volume("v").Legs[1])
		b.Cluster.Log.Observe(func(s *catalog.State, c *catalog.Change) {
			if c != nil && c.Update != nil && c.Update.FreeLeg == 1 {
				dying.SetTiming(func(*pooltest.Command) pooltest.Timing { return pooltest.Timing{Run: time.Second} })
				time.AfterFunc(time.Second/2, func() { dying.SetPower(false) })
			}
		})
		deleted := start(func() error { return b.pool("a").Delete("v") })
		b.await("the deletion", time.Minute, func() bool { return len(deleted) > 0 })
		require.NoError(b, <-deleted)
		require.Len(b, b.state().Volumes, 1, "its slabs on the dead array stay allocated")
		dying.SetPower(true)
		b.await("the rest", 5*time.Minute, func() bool { return len(b.state().Volumes) == 0 })
	})
}

// A sound copy that kept its label would hold its space, and an adoption would bring the volume back.
func TestDeleteFreesSoundCopiesBesideABrokenOne(t *testing.T) {
	for broken := range 3 {
		inBed(t, pooltest.Standard, 3, []string{"x/1", "y/1", "z/1"}, func(b *bed) {
			require.NoError(b, b.pool("a").Create("v", volumeSize))
			v := b.volume("v")
			b.lunOf(v.Legs[broken]).SetBroken(true)
			require.NoError(b, b.pool("a").Delete("v"))
			left := b.state().Volumes[v.ID].Legs
			require.Len(b, left, 1, "copies that are left while copy %d is broken", broken)
			require.Equal(b, v.Legs[broken].Number, left[0].Number)
		})
	}
}

// A guest's requests do not go to a removed copy, so they do not wait for its array.
func TestDiskDoesNotWaitForARemovedCopy(t *testing.T) {
	inBed(t, pooltest.Standard, 2, bothArrays, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 1)
		time.Sleep(time.Minute)                 // slabs that are granted ahead get their labels
		dying := b.lunOf(b.volume("v").Legs[1]) // the newest copy is the one to go
		dying.SetTiming(func(c *pooltest.Command) pooltest.Timing {
			if c.Op != block.Write || string(c.Head()[:8]) != "RINGOSLB" {
				return pooltest.Timing{}
			}
			time.AfterFunc(time.Second/2, func() { dying.SetPower(false) })
			return pooltest.Timing{Run: time.Second}
		})
		require.NoError(b, b.pool("a").SetCopies("v", 1))
		for range 60 {
			time.Sleep(time.Second)
			require.NoError(b, d.Waiting())
			b.put(d, 0, 2)
		}
		require.Equal(b, 1, b.volume("v").Count(catalog.Removed))
	})
}
