package clusterpool_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/pool"
)

// The parent of a partial extent has a bad sector when its snapshot is deleted.
func TestFailedMergeIsLogged(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{"x/1"}, func(b *bed) {
		d, lun := b.create("a", "v"), b.luns["x/1"]
		var parent uint64
		lun.OnLanding(func(c *pooltest.Command) {
			if c.Op == block.Write && bytes.HasPrefix(c.Head(), fillHead(1)) {
				parent = c.Offset
			}
		})
		b.put(d, 0, 1)
		c, err := b.pool("a").Capture(pool.Pair{Volume: "v", Snapshot: "v@1"})
		require.NoError(b, err)
		require.NoError(b, c.Commit())
		b.put(d, blockSize, 2)
		lun.Spoil(parent + 2*blockSize)
		require.NoError(b, b.pool("a").Delete("v@1"))
		time.Sleep(5 * time.Minute)
		warnings := slices.DeleteFunc(b.logged(), func(line string) bool {
			return !strings.HasPrefix(line, "a: volume p/v: freeing the space of a deleted snapshot: read")
		})
		require.Len(b, warnings, 1)
		b.expect(d, 0, 1)
		b.expect(d, blockSize, 2)
	})
}
