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

// A partial extent and its parent each have a bad sector when the snapshot is deleted, so neither can be copied.
func TestFailedMergeIsLogged(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{"x/1"}, func(b *bed) {
		d, lun := b.create("a", "v"), b.luns["x/1"]
		var parent, child uint64
		lun.OnLanding(func(c *pooltest.Command) {
			if c.Op == block.Write && bytes.HasPrefix(c.Head(), fillHead(1)) {
				parent = c.Offset
			} else if c.Op == block.Write && bytes.HasPrefix(c.Head(), fillHead(2)) {
				child = c.Offset
			}
		})
		b.put(d, 0, 1)
		c, err := b.pool("a").Capture(pool.Pair{Volume: "v", Snapshot: "v@1"})
		require.NoError(b, err)
		require.NoError(b, c.Commit())
		b.put(d, blockSize, 2)
		lun.Spoil(parent + 2*blockSize)
		lun.Spoil(child)
		require.NoError(b, b.pool("a").Delete("v@1"))
		time.Sleep(5 * time.Minute)
		warnings := slices.DeleteFunc(b.logged(), func(line string) bool {
			return !strings.HasPrefix(line, "a: volume p/v: freeing the space of a deleted snapshot: ")
		})
		require.Len(b, warnings, 1)
		b.expect(d, 0, 1)
	})
}
