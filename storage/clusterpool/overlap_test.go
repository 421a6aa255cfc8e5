package clusterpool_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/pool"
)

// exhaust writes to a new volume until its domain is full.
func (b *bed) exhaust(name string) {
	b.Helper()
	require.NoError(b, b.pool("a").CreateWith(name, 256<<20, 1))
	d := b.open("a", name)
	var err error
	for at := uint64(0); err == nil; at += 64 << 10 {
		err = write(d, at, 1)
	}
	require.ErrorIs(b, err, block.ErrNoSpace)
}

func (b *bed) snapshot(volume, name string) {
	b.Helper()
	c, err := b.pool("a").Capture(pool.Pair{Volume: volume, Snapshot: volume + "@" + name})
	require.NoError(b, err)
	require.NoError(b, c.Commit())
}

func TestRemovalOfLUNSeesCurrentLegBehindRemovedOne(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{"x/1", "y/1"}, func(b *bed) {
		p := b.pool("a")
		require.NoError(b, p.Create("v", volumeSize))
		reader, err := p.OpenReadOnly("v") // so no leg is freed
		require.NoError(b, err)
		defer reader.Close()
		for _, copies := range []int{1, 2} {
			require.NoError(b, p.SetCopies("v", copies))
			b.awaitCopies(copies)
		}
		last := b.state().LUNs[b.volume("v").Leg(3).Runs[0].LUN]
		require.ErrorIs(b, b.nodes["a"].RemoveLUN(b.Context(), "p", last.String()), catalog.ErrInUse)
	})
}

func TestTrashStaysWhenNoLUNIsReachable(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{"x/1"}, func(b *bed) {
		b.fill("old", 1, 1)
		require.NoError(b, b.pool("a").MoveToTrash("old"))
		b.luns["x/1"].SetPower(false)
		time.Sleep(time.Minute)
		err := b.pool("a").Create("v", volumeSize)
		require.Len(b, b.pool("a").Trash(), 1)
		require.ErrorIs(b, err, clusterpool.ErrUnavailable, "the pool is not full")
	})
}

func TestTrashStaysWhenAnotherDomainIsFull(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{"x/1", "y/1"}, func(b *bed) {
		b.fill("old", 1, 1)
		require.NoError(b, b.pool("a").MoveToTrash("old"))
		b.exhaust("v")
		require.Len(b, b.pool("a").Trash(), 1)
	})
}

func TestNodeThatLagsDoesNotChangeTemplate(t *testing.T) {
	for name, change := range map[string]func(*clusterpool.Pool) error{
		"revert": func(p *clusterpool.Pool) error { return p.Revert(pool.Pair{Volume: "v", Snapshot: "v@s"}) },
		"write": func(p *clusterpool.Pool) error {
			d, err := p.Volume("v")
			if err != nil {
				return err
			}
			return errors.Join(write(d, 0, 2), d.Close())
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBed(t, pooltest.Standard, 1, []string{"x/1"}, func(b *bed) {
				b.fill("v", 1, 1)
				b.snapshot("v", "s")
				time.Sleep(time.Second)
				b.Cluster.Log.SetLag("b", time.Second)
				require.NoError(b, b.pool("a").Seal("v"))
				require.ErrorIs(b, change(b.pool("b")), block.ErrReadOnly)
			})
		})
	}
}

func TestVolumeOpensThatCannotGrowInFullPool(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{"x/1"}, func(b *bed) {
		const size = 4<<20 + blockSize // it ends within an extent
		p := b.pool("a")
		require.NoError(b, p.Create("v", size))
		d := b.open("a", "v")
		for at := uint64(0); at < size; at += 64 << 10 {
			b.put(d, at, 1)
		}
		b.snapshot("v", "s")
		b.exhaust("other")
		for at := uint64(0); write(d, at, 2) == nil; at += 64 << 10 {
		}
		require.NoError(b, p.ResizeKeeping("v", volumeSize))
		time.Sleep(10 * time.Second)
		require.NoError(b, d.Close())
		time.Sleep(10 * time.Second)
		d = b.open("a", "v")
		b.expect(d, size-blockSize, 1)
		require.NoError(b, p.Delete("v@s"))
		b.await("the new size", time.Minute, func() bool { return d.Info().Size == volumeSize })
	})
}

func TestReaderSeesGrowthDuringRepair(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{"x/1", "y/1"}, func(b *bed) {
		require.NoError(b, b.pool("a").Create("v", volumeSize))
		b.Cluster.Log.SetFate(func(c *catalog.Change) pooltest.Fate {
			if c.Join != nil {
				return pooltest.Fate{Delay: time.Second}
			}
			return prompt(c)
		})
		require.NoError(b, b.pool("a").SetCopies("v", 2))
		b.await("a repair", time.Minute, func() bool { return b.volume("v").Holder.Kind == catalog.Repair })
		require.NoError(b, b.pool("a").ResizeKeeping("v", 2*volumeSize))
		b.awaitCopies(2)
		d, err := b.pool("b").OpenReadOnly("v")
		require.NoError(b, err)
		defer d.Close()
		require.EqualValues(b, 2*volumeSize, d.Info().Size)
	})
}

func TestDefinitionThatJSONInflates(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{"x/1", "y/1"}, func(b *bed) {
		require.NoError(b, b.pool("a").Create("v", volumeSize))
		d, err := b.pool("a").OpenForVM("v", haVM("v"), clusterpool.Definition{Text: strings.Repeat("<a>", slab.MaxDefinition/3)})
		require.NoError(b, err)
		require.NoError(b, d.Close())
		require.Equal(b, 2, b.volume("v").Count(catalog.Current))
	})
}

func TestRestoredCloneRaisesCopiesOfTemplate(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{"x/1", "y/1"}, func(b *bed) {
		p := b.pool("a")
		require.NoError(b, errors.Join(p.Create("v", volumeSize), p.Seal("v"), p.Copy("v", "c", pool.CopyOptions{}), p.MoveToTrash("c"), p.SetCopies("v", 1)))
		require.NoError(b, p.Restore(p.Trash()[0].ID, "c"))
		require.Equal(b, 2, b.volume("v").Copies)
	})
}

func TestVolumesAreMadeAfterPoolHasLostDomain(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{"x/1", "y/1", "z/1"}, func(b *bed) {
		p := b.pool("a")
		require.NoError(b, p.CreateWith("three", volumeSize, 3))
		require.NoError(b, errors.Join(b.nodes["a"].RemoveLUN(b.Context(), "p", "y/1"), b.nodes["a"].RemoveLUN(b.Context(), "p", "z/1")))
		require.NoError(b, p.Create("v", volumeSize))
		require.NoError(b, p.Copy("three", "copy", pool.CopyOptions{}))
		require.ErrorIs(b, p.CreateWith("w", volumeSize, 3), catalog.ErrInvalid)
		require.NoError(b, b.nodes["a"].AddLUN(b.Context(), "p", clusterpool.NewLUN{Name: "y/1", Erase: true}))
		b.awaitCopies(2)
	})
}

func TestErrorsNameTheVolume(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{"x/1"}, func(b *bed) {
		p := b.pool("a")
		require.ErrorContains(b, p.Create("v", 0), "size: ")
		require.ErrorContains(b, p.Import("v", 512, strings.NewReader(strings.Repeat("x", 513))), `"p/v"`)
		b.create("a", "v")
		b.snapshot("v", "s")
		require.ErrorContains(b, p.Revert(pool.Pair{Volume: "v", Snapshot: "v@s"}), `revert volume "p/v"`)
		c, err := p.Capture(pool.Pair{Volume: "v", Snapshot: "v@s"})
		require.NoError(b, err)
		require.ErrorContains(b, c.Commit(), `"p/v@s"`)
	})
}

func TestRemovalTakesDeadDiskBeforeItsSuccessor(t *testing.T) {
	for range 8 { // their IDs are random
		synctest.Test(t, func(t *testing.T) {
			var dead catalog.ID
			luns := pooltest.Storage{"a:d": pooltest.NewLUN(pooltest.Disk, "", lunSize)}
			b := newBed(t, pooltest.Config{Open: func(ctx context.Context, node string, l *catalog.LUN, instance int) (block.Registry, func() error, error) {
				if l.ID != 0 && l.ID == dead {
					return nil, nil, block.ErrGone
				}
				return luns.Open(ctx, node, l, instance)
			}}, "a")
			b.makePool(1, "a:d")
			b.nodes["a"].Stop()
			dead, luns["a:d"] = b.lun("a:d").ID, pooltest.NewLUN(pooltest.Disk, "", lunSize)
			a := b.Start("a", "")
			require.NoError(b, a.AddLUN(b.Context(), "p", clusterpool.NewLUN{Name: "d", Local: true}))
			time.Sleep(10 * time.Second)
			require.NoError(b, a.RemoveLUN(b.Context(), "p", "a:d"))
			require.NotEqual(b, dead, b.lun("a:d").ID)
		})
	}
}

func TestMirrorGoesOnWithoutLUNThatHasShrunk(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{"x/1", "y/1"}, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 1)
		b.luns["y/1"].Grow(2 << 20)
		time.Sleep(time.Second)
		select {
		case err := <-startWrite(d, 0, 2):
			require.NoError(b, err)
		case <-time.After(5 * time.Minute):
			require.Fail(b, "the write hangs")
		}
	})
}

// strand leaves the volume v with a stale copy on y/1, and its current one on x/1, which is off.
func (b *bed) strand(d block.Disk) {
	b.put(d, 0, 1)
	b.luns["y/1"].SetPower(false)
	b.put(d, 0, 2)
	b.luns["x/1"].SetPower(false)
	time.Sleep(10 * time.Second)
	b.luns["y/1"].SetPower(true)
	time.Sleep(10 * time.Second)
}

func TestFewerCopiesKeepTheOneThatCanBeSalvaged(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{"x/1", "y/1"}, func(b *bed) {
		b.strand(b.create("a", "v"))
		require.NoError(b, b.pool("a").SetCopies("v", 1))
		time.Sleep(10 * time.Minute)
		require.NoError(b, b.pool("a").Salvage("v", "saved", nil))
		b.expect(b.open("a", "saved"), 0, 1)
	})
}

func TestSalvageFailsIfItsCopyWasResyncedMeanwhile(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{"x/1", "y/1"}, func(b *bed) {
		d := b.create("a", "v")
		b.strand(d)
		again := sync.OnceFunc(func() {
			b.luns["x/1"].SetPower(true)
			b.awaitCopies(2)
			b.luns["y/1"].SetBroken(true)
			b.put(d, 0, 3)
			b.luns["y/1"].SetBroken(false)
		})
		require.ErrorContains(b, b.pool("a").Salvage("v", "saved", func(uint64) error {
			again()
			return nil
		}), "resync")
	})
}
