package clusterpool_test

import (
	"bytes"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/pooltest"
)

func (b *bed) countLogged(text string) int {
	return strings.Count(strings.Join(b.logged(), "\n"), text)
}

// Once they are complete, a block without a checksum is damaged.
func TestChecksumsAreCompleteOnlyAtTheEndOfAScrub(t *testing.T) {
	inOldBed(t, func(b *bed, finalize func()) {
		d := b.create("a", "v")
		require.NoError(b, block.WriteAt(d, bytes.Repeat([]byte{1}, volumeSize), 0))
		b.put(d, 0, 7)
		b.luns[farDisk].Spoil(b.places(farDisk, 7)[0])
		b.slowScrub(nearDisk, 2500*time.Millisecond)
		finalize()
		b.await("progress", 5*time.Minute, func() bool { return b.volume("v").Scrub.Repaired > 0 })
		require.False(b, b.volume("v").Scrub.Done || b.volume("v").Checksums.Complete)
		b.await("checksums", 5*time.Minute, func() bool { return b.volume("v").Checksums.Complete })
		b.setRules(nearDisk)
		b.scrub("a")
		require.Equal(b, 1, b.countLogged("all its data has checksums now"))
		require.Equal(b, 1, b.countLogged("its scrub has repaired"))
	})
}

// Both disks fail all writes for a while, from each write on in turn.
func TestWritesFailWhileAVolumeGetsChecksums(t *testing.T) {
	for _, crashes := range []bool{false, true} {
		for n, failed := int32(1), true; failed; n++ {
			inOldBed(t, func(b *bed, finalize func()) {
				d := b.create("a", "v")
				b.put(d, 0, 7)
				b.put(d, 3*megabyte, 8)
				time.Sleep(2 * time.Minute)
				setBroken := func(broken bool) {
					b.luns[nearDisk].SetBroken(broken)
					b.luns[farDisk].SetBroken(broken)
				}
				var writes atomic.Int32
				b.setRules(nearDisk, func(c *pooltest.Command) (pooltest.Timing, bool) {
					if c.Step == "" && c.Op == block.Write && writes.Add(1) == n {
						go setBroken(true)
					}
					return pooltest.Timing{}, false
				})
				complete := func() bool {
					v := b.volume("v")
					return v.Checksums.Complete && v.Count(catalog.Current) == 2
				}
				finalize()
				b.await("a failure", 5*time.Minute, func() bool { return writes.Load() >= n || complete() })
				time.Sleep(time.Second)
				failed = writes.Swap(n) >= n
				setBroken(false)
				if crashes {
					b.powerCut("a")
					d = b.failOver("b")
					b.nodes["a"] = b.Start("a", "")
				}
				b.await("checksums", 20*time.Minute, complete)
				require.NoError(b, d.Close())
				b.flip(nearDisk, 7)
				d = b.open("a", "v")
				b.expect(d, 0, 7)
				b.expect(d, 3*megabyte, 8)
				require.Zero(b, b.lun(farDisk).Errors.Checksum)
				require.EqualValues(b, 2, b.headerVersion(nearDisk))
			})
		}
	}
}
