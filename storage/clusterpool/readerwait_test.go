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
)

// A reader needs the current legs to be equal, and no further copy.
func TestReaderWaitsForNoResync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * never) })
		names, luns := []string{"x/1", "y/1", "z/1"}, pooltest.Storage{}
		for _, name := range names {
			luns[name] = pooltest.NewLUN(pooltest.Standard, name, lunSize)
		}
		b := newBed(t, pooltest.Config{Open: luns.Open, ResyncRate: 16 << 10}, "a", "b", "c") // as if the volume were large
		b.luns = luns
		for _, name := range names {
			b.setRules(name)
		}
		b.makePool(2, names...)
		d := b.create("a", "v")
		require.NoError(b, block.WriteAt(d, bytes.Repeat([]byte{1}, volumeSize), 0))
		require.NoError(b, block.Sync(d))
		time.Sleep(2 * time.Minute) // the bitmap is clear
		b.powerCut("a")
		require.NoError(b, b.pool("b").SetCopies("v", 3))
		time.Sleep(5 * time.Second)
		b.Cluster.Log.MoveVMs(map[string]string{"v": ""}, false)
		for s, newer := b.nodes["b"].View.State(); !s.Find("p", "v").Unequal; s, newer = b.nodes["b"].View.State() {
			<-newer
		}

		r, err := b.pool("b").OpenReadOnly("v")
		require.NoError(b, err)
		b.disks = append(b.disks, r)
		b.expect(r, 0, 1)
		require.Equal(b, 2, b.volume("v").Count(catalog.Current))
	})
}
