package clusterpool_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/release"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
)

// slowReads gives each read of both LUNs the time of a busy array.
func (b *bed) slowReads() {
	slow := func(c *pooltest.Command) (pooltest.Timing, bool) {
		return pooltest.Timing{Run: 20 * time.Millisecond}, c.Step == "" && c.Op == block.Read
	}
	b.setRules("x/1", slow)
	b.setRules("y/1", slow)
}

func (b *bed) startReading(node, name string) <-chan error {
	return start(func() error {
		_, err := b.pool(node).Volume(name)
		return err
	})
}

// readIdleHost has node b read from the unused volume v, and returns while it does.
func (b *bed) readIdleHost() <-chan error {
	require.NoError(b, b.pool("a").Create("v", volumeSize))
	b.embed("a", "v", "web@1+vm", 7)
	b.slowReads()
	read := b.startReading("b", "web@1+vm")
	time.Sleep(10 * time.Millisecond)
	return read
}

func TestAnEmbeddedReadDoesNotRefuseARevert(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		read := b.readIdleHost()
		err := b.pool("a").CheckRevert("v", "v")
		require.NoError(b, <-read)
		require.NoError(b, err)
	})
}

func TestAnEmbeddedReadDoesNotMakeItsHostReadOnly(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		read := b.readIdleHost()
		d, err := b.pool("a").Volume("v")
		require.NoError(b, err)
		defer d.Close()
		require.NoError(b, <-read)
		require.NoError(b, write(d, 0, 1))
	})
}

func TestAnEmbeddedReadDoesNotFailADeletion(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		b.create("a", "v")
		b.embed("a", "v", "web@1+vm", 7)
		b.slowReads()
		read := b.startReading("b", "web@1+vm")
		time.Sleep(10 * time.Millisecond)
		err := b.pool("a").Delete("web@1+vm")
		<-read
		require.NoError(b, err)
	})
}

func TestAnEmbeddedReadGivesUpWhenTheArraysAreGone(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		b.create("a", "v")
		b.embed("a", "v", "web@1+vm", 7)
		for _, l := range b.luns {
			l.SetPower(false)
		}
		time.Sleep(30 * time.Second)
		read := b.startReading("a", "web@1+vm")
		select {
		case err := <-read:
			require.ErrorIs(b, err, clusterpool.ErrUnavailable)
		case <-time.After(30 * time.Second):
			b.Error("the read still waits after 30 s")
		}
		for _, l := range b.luns {
			l.SetPower(true)
		}
		time.Sleep(time.Minute)
	})
}

func TestEmbeddedReadsWaitOnceForEachSilentOwner(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		var names []string
		for _, node := range []string{"a", "b"} {
			b.create(node, "v"+node)
		}
		for i := range 10 {
			node := []string{"a", "b"}[i%2]
			names = append(names, fmt.Sprintf("vm%d@1+vm", i))
			b.embed(node, "v"+node, names[i], 7)
		}
		b.Network.SetCut("c", "a", true)
		b.Network.SetCut("c", "b", true)
		began := time.Now()
		for _, name := range names {
			require.Error(b, <-b.startReading("c", name))
		}
		require.Less(b, time.Since(began), 10*time.Second)

		b.Network.SetCut("c", "a", false)
		b.Network.SetCut("c", "b", false)
		b.pool("c").AskAgain(names[0])
		require.NoError(b, <-b.startReading("c", names[0]))
		require.Error(b, <-b.startReading("c", names[1]), "the other owner is still taken for silent")
		time.Sleep(5 * time.Second)
		require.NoError(b, <-b.startReading("c", names[1]))
	})
}

func TestAVolumeStaysDeletedAfterItsMoveHasFailed(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		d := b.create("a", "v")
		p := b.pool("a")
		require.NoError(b, p.Keep("web@1+vm", smallSize, fillWith(7)))
		b.Cluster.Log.SetFate(func(c *catalog.Change) pooltest.Fate {
			return pooltest.Fate{Delay: time.Millisecond, Lost: c.Update != nil && c.Update.Replaces != 0}
		})
		require.Error(b, p.MoveInto("v", "web@1+vm"))
		require.NoError(b, p.Delete("web@1+vm"))
		require.NoError(b, d.Close())
		time.Sleep(2 * time.Minute)
		require.Empty(b, p.WithPrefix("web@"))
	})
}

func TestAPoolWithEmbeddedVolumesIsNotAdoptedBelowLevel05(t *testing.T) {
	inMirroredBed(t, func(old *bed) {
		require.NoError(old, old.pool("a").Create("v", volumeSize))
		old.embed("a", "v", "web@1+vm", 7)
		old.Close()

		level := func() release.Level { return release.Level04 }
		b := newBed(old.T, pooltest.Config{ID: 0xc4, Open: old.luns.Open, Level: level}, "n")
		_, err := b.tryAdoption("p", false, "x/1", "y/1")
		require.ErrorContains(b, err, "snapshots of release 0.5")
	})
}

func TestAnEmbeddedVolumeIsReadDuringALiveMigration(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		from := b.create("a", "v")
		b.embed("a", "v", "web@1+vm", 7)
		to := b.arrive("b")
		require.NoError(b, clusterpool.Freeze(b.Context(), []*clusterpool.Disk{from}))
		frozen := b.startReading("c", "web@1+vm")
		time.Sleep(10 * time.Millisecond)
		b.move("b", true)
		handed := b.startReading("c", "web@1+vm")
		time.Sleep(10 * time.Millisecond)
		require.NoError(b, to.Arrived())
		b.put(to, 0, 1)
		require.Equal(b, []error{nil, nil}, []error{<-frozen, <-handed})
	})
}

func TestAnEmbeddedVolumeSurvivesAFailover(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		b.create("a", "v")
		b.embed("a", "v", "web@1+vm", 7)
		b.powerCut("a")
		b.failOver("b")
		time.Sleep(10 * time.Second)
		b.expectSmall("c", "web@1+vm", 7)
	})
}

func TestASlowEmbeddedReadDoesNotFailAStart(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		require.NoError(b, b.pool("a").Create("v", volumeSize))
		b.embed("a", "v", "web@1+vm", 7)
		for _, l := range b.luns {
			l.SetCut("b", true)
		}
		b.Network.SetCut("b", "a", true)
		b.Network.SetCut("b", "c", true)
		read := b.startReading("b", "web@1+vm")
		time.Sleep(100 * time.Millisecond)
		d, err := b.pool("a").OpenForVM("v", haVM("v"), clusterpool.Definition{Text: "name: v"})
		<-read
		require.NoError(b, err)
		require.NoError(b, d.Close())
	})
}

func TestAPeekThatAWriterOvertakesIsRepeatedAndReportsNoDamage(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		require.NoError(b, b.pool("a").Create("v", volumeSize))
		b.embed("a", "v", "web@1+vm", 7)
		for phase := range 6 {
			slow := func(c *pooltest.Command) (pooltest.Timing, bool) {
				return pooltest.Timing{Run: 100 * time.Millisecond}, c.Node == "b" && c.Step == "" && c.Op == block.Read
			}
			b.setRules("x/1", slow)
			b.setRules("y/1", slow)
			read := start(func() error {
				b.expectSmall("b", "web@1+vm", byte(7+phase))
				return nil
			})
			time.Sleep(time.Duration(phase) * 100 * time.Millisecond)
			d := b.open("a", "v")
			require.NoError(b, b.pool("a").Embed("v", "web@2+vm", smallSize, fillWith(1)))
			b.put(d, uint64(phase)<<16, 1)
			<-read
			require.NoError(b, b.pool("a").Delete("web@2+vm"))
			require.NoError(b, b.pool("a").Delete("web@1+vm"))
			b.embed("a", "v", "web@1+vm", byte(8+phase))
			require.NoError(b, d.Close())
			time.Sleep(time.Minute)
		}
		require.False(b, b.volume("v").Damaged)
		require.NotContains(b, fmt.Sprint(b.logged()), "checksum")
	})
}

func TestEmbeddedReadsWaitOnceForAHostThatItsOwnerReadsTooSlowly(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		b.create("a", "v")
		for i := range 10 {
			b.embed("a", "v", fmt.Sprintf("web@%d+vm", i), 7)
		}
		slow := func(c *pooltest.Command) (pooltest.Timing, bool) {
			return pooltest.Timing{Run: 3 * time.Second}, c.Step == "" && c.Op == block.Read
		}
		b.setRules("x/1", slow)
		b.setRules("y/1", slow)
		began := time.Now()
		for i := range 10 {
			require.ErrorIs(b, <-b.startReading("c", fmt.Sprintf("web@%d+vm", i)), clusterpool.ErrUnavailable)
		}
		took := time.Since(began)
		b.setRules("x/1")
		b.setRules("y/1")
		time.Sleep(time.Minute)
		require.Less(b, took, 5*time.Second)
		b.expectSmall("c", "web@0+vm", 7)
	})
}

func TestEmbeddedReadsWaitForNoHostWhoseArraysAreGone(t *testing.T) {
	inMirroredBed(t, func(b *bed) {
		for i := range 4 {
			b.create("a", fmt.Sprint("v", i))
			b.embed("a", fmt.Sprint("v", i), fmt.Sprintf("vm%d@1+vm", i), 7)
		}
		for _, l := range b.luns {
			l.SetPower(false)
		}
		time.Sleep(30 * time.Second)
		began := time.Now()
		for i := range 4 {
			require.ErrorIs(b, <-b.startReading("a", fmt.Sprintf("vm%d@1+vm", i)), clusterpool.ErrUnavailable)
		}
		took := time.Since(began)
		for _, l := range b.luns {
			l.SetPower(true)
		}
		time.Sleep(time.Minute)
		require.Less(b, took, time.Second)
		b.expectSmall("a", "vm0@1+vm", 7)
	})
}
