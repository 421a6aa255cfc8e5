package clusterpool_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/catalog"
	"ringo/storage/clusterpool/pooltest"
)

func TestVolumeMovesAndIsMirrored(t *testing.T) {
	for name, luns := range map[string][]string{"SANs": {"x/1", "y/1"}, "disks": {"a:d", "b:d"}} {
		for _, kind := range []pooltest.Kind{pooltest.Standard, pooltest.Tgt, pooltest.LIO} {
			t.Run(name, func(t *testing.T) {
				inBed(t, kind, 1, luns, func(b *bed) {
					d := b.create("a", "v")
					b.put(d, 0, 1)
					b.put(d, 3<<20, 2)
					require.NoError(b, d.Close())

					d = b.open("b", "v")
					b.expect(d, 3<<20, 2)
					require.NoError(b, b.pool("c").SetCopies("v", 2))
					b.put(d, 1<<20, 3)
					b.await("a second copy", time.Minute, func() bool { return b.volume("v").Count(catalog.Current) == 2 })
					b.put(d, 0, 4)
					require.NoError(b, d.Close())
					require.NotZero(b, b.check("c").Compared)

					d = b.open("c", "v")
					b.expect(d, 0, 4)
					b.expect(d, 1<<20, 3)
					b.expect(d, 2<<20, 0)
				})
			})
		}
	}
}
