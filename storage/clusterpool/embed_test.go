package clusterpool_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/pool"
)

const smallSize = 1 << 20

func inMirroredBed(t *testing.T, f func(*bed)) {
	inBed(t, pooltest.Standard, 2, []string{"x/1", "y/1"}, f)
}

func fillWith(fill byte) func(block.Disk) error {
	return func(d block.Disk) error { return write(d, blockSize, fill) }
}

func (b *bed) embed(node, host, name string, fill byte) {
	b.Helper()
	require.True(b, b.pool(node).CanEmbed(host, name, smallSize))
	require.NoError(b, b.pool(node).Embed(host, name, smallSize, fillWith(fill)))
	time.Sleep(100 * time.Millisecond) // the other nodes follow
}

func (b *bed) expectSmall(node, name string, fill byte) {
	b.Helper()
	d, err := b.pool(node).Volume(name)
	require.NoError(b, err)
	require.EqualValues(b, smallSize, d.Info().Size)
	b.expect(d, 0, 0)
	b.expect(d, blockSize, fill)
	b.expect(d, smallSize-blockSize, 0)
	require.NoError(b, d.Close())
}

func TestAnEmbeddedVolumeIsReadOnAnyNodeWhoeverHasItsHost(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		d := b.create("a", "v")
		b.embed("a", "v", "web@1+vm", 7)
		require.Len(b, b.state().Volumes, 1)
		require.Equal(b, "web@1+vm", b.pool("b").WithPrefix("web@")[0].Name)
		b.expectSmall("a", "web@1+vm", 7)
		b.expectSmall("b", "web@1+vm", 7)

		require.NoError(b, d.Close())
		time.Sleep(time.Second)
		b.expectSmall("c", "web@1+vm", 7)

		require.NoError(b, b.pool("c").Delete("web@1+vm"))
		require.Empty(b, b.pool("c").WithPrefix("web@"))
		b.check("c")
	})
}

func TestReadersOfEmbeddedVolumesDoNotFailAStart(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		require.NoError(b, b.pool("a").Create("v", volumeSize))
		b.embed("a", "v", "web@1+vm", 7)
		for phase := range 8 {
			read := start(func() error {
				_, err := b.pool("b").Volume("web@1+vm")
				return err
			})
			time.Sleep(time.Duration(phase) * 500 * time.Microsecond)
			d := b.open("a", "v")
			require.NoError(b, <-read)
			require.NoError(b, d.Close())
			time.Sleep(time.Second)
		}
	})
}

func TestOneReadGetsTheNeighboursThatAreWanted(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		b.create("a", "v")
		for i := range byte(3) {
			b.embed("a", "v", fmt.Sprintf("web@%d+vm", i), i+1)
		}
		got := map[string]byte{}
		wanted := func(name string, _ clusterpool.Generation) bool { return name != "web@1+vm" }
		require.NoError(b, b.pool("b").ReadEmbedded("web@2+vm", wanted, func(name string, _ clusterpool.Generation, d block.Disk) {
			got[name] = b.get(d, blockSize)
		}))
		require.Equal(b, map[string]byte{"web@0+vm": 1, "web@2+vm": 3}, got)
	})
}

func TestAnEmbeddedVolumeHasItsNameAlone(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		p := b.pool("a")
		require.NoError(b, p.Create("v", volumeSize))
		require.NoError(b, p.Create("w", volumeSize))
		b.embed("a", "v", "web@1+vm", 1)
		first, err := p.Generation("web@1+vm")
		require.NoError(b, err)
		require.ErrorIs(b, p.Embed("w", "web@1+vm", smallSize, fillWith(2)), pool.ErrExists)
		require.ErrorIs(b, p.Keep("web@1+vm", smallSize, fillWith(2)), pool.ErrExists)

		require.NoError(b, p.Delete("web@1+vm"))
		b.embed("a", "v", "web@1+vm", 3)
		second, err := p.Generation("web@1+vm")
		require.NoError(b, err)
		require.NotEqual(b, first, second)
	})
}

func TestOfTwoNodesThatEmbedOneNameOneFails(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		b.create("a", "v")
		b.create("b", "w")
		err := b.pool("a").Embed("v", "web@1+vm", smallSize, func(d block.Disk) error {
			b.embed("b", "w", "web@1+vm", 2)
			return fillWith(1)(d)
		})
		require.ErrorIs(b, err, pool.ErrExists)
		b.expectSmall("a", "web@1+vm", 2)

		require.NoError(b, b.pool("b").Delete("web@1+vm"))
		time.Sleep(time.Second)
		b.embed("a", "v", "web@2+vm", 3)
		require.Len(b, b.pool("a").WithPrefix("web@"), 1, "the refused one has not come back")
	})
}

func TestAVolumeThatMovesIntoAHostFreesItsSlabs(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		b.create("a", "v")
		p := b.pool("a")
		require.NoError(b, p.Keep("web@1+vm", smallSize, fillWith(7)))

		reader, err := b.pool("b").OpenReadOnly("web@1+vm")
		require.NoError(b, err)
		time.Sleep(time.Second)
		require.ErrorIs(b, p.MoveInto("v", "web@1+vm"), pool.ErrInUse)
		require.NoError(b, reader.Close())
		time.Sleep(time.Second)

		require.NoError(b, p.MoveInto("v", "web@1+vm"))
		time.Sleep(time.Second)
		require.Len(b, b.state().Volumes, 1)
		b.expectSmall("b", "web@1+vm", 7)
	})
}

func TestAMoveWhoseReportIsLateLosesNothing(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		b.create("a", "v")
		require.NoError(b, b.pool("a").Keep("web@1+vm", smallSize, fillWith(7)))
		b.Cluster.Log.SetFate(func(c *catalog.Change) pooltest.Fate {
			if c.Update != nil && c.Update.Replaces != 0 {
				return pooltest.Fate{Delay: 6 * time.Second}
			}
			return prompt(c)
		})
		require.Error(b, b.pool("a").MoveInto("v", "web@1+vm"))
		time.Sleep(time.Minute)
		b.expectSmall("b", "web@1+vm", 7)
	})
}

func TestEmbeddedVolumesStayWhileTheirHostIsInTheTrash(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		p := b.pool("a")
		require.NoError(b, p.Create("v", volumeSize))
		b.embed("a", "v", "web@1+vm", 1)
		b.embed("a", "v", "web@2+vm", 2)
		require.NoError(b, p.MoveToTrash("v"))
		time.Sleep(time.Minute)
		b.expectSmall("b", "web@1+vm", 1)
		require.NoError(b, p.Delete("web@1+vm"))

		require.NoError(b, p.Restore(p.Trash()[0].ID, "v"))
		require.Len(b, p.WithPrefix("web@"), 1)
		b.expectSmall("a", "web@2+vm", 2)
		require.NoError(b, p.Delete("v"))
		require.Empty(b, p.Volumes())
	})
}

func TestAVolumeInALinkedCloneHasNoDataOfTheTemplate(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		p := b.pool("a")
		template := b.create("a", "template")
		b.put(template, 0, 9)
		b.put(template, smallSize-blockSize, 9)
		require.NoError(b, template.Close())
		time.Sleep(time.Second)
		require.NoError(b, p.Seal("template"))
		require.NoError(b, p.Copy("template", "v", pool.CopyOptions{}))
		b.embed("a", "v", "web@1+vm", 7)
		b.expectSmall("b", "web@1+vm", 7)
		b.open("a", "v")
		b.expectSmall("a", "web@1+vm", 7)
	})
}

func TestAnAdoptionFindsEmbeddedVolumes(t *testing.T) {
	inMirroredBed(t, func(old *bed) {
		require.NoError(old, old.pool("a").Create("v", volumeSize))
		old.embed("a", "v", "web@1+vm", 7)
		require.NoError(old, old.pool("a").Create("deleted", volumeSize))
		old.embed("a", "deleted", "web@2+vm", 8)
		require.NoError(old, old.pool("a").MoveToTrash("deleted"))
		time.Sleep(time.Minute)
		old.Close()

		b := newBed(old.T, pooltest.Config{ID: 0xc4, Open: old.luns.Open}, "n")
		_, err := b.tryAdoption("p", false, "x/1", "y/1")
		require.NoError(b, err)
		b.expectSmall("n", "web@1+vm", 7)
		b.expectSmall("n", "web@2+vm", 8)
		require.Len(b, b.pool("n").Trash(), 1)
	})
}
