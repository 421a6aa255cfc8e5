package clusterpool_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/pool"
)

// Such a volume is not listed, so nobody could delete it to free its name and its template.
func TestACreationThatIsCommittedTooLateIsUndoneSoon(t *testing.T) {
	inBed(t, pooltest.Standard, 2, bothArrays, func(b *bed) {
		p := b.pool("a")
		require.NoError(b, p.Create("base", 1<<20))
		require.NoError(b, p.Seal("base"))
		b.Cluster.Log.SetFate(func(c *catalog.Change) pooltest.Fate {
			if c.Create != nil {
				return pooltest.Fate{Delay: time.Minute}
			}
			return prompt(c)
		})
		require.ErrorIs(b, p.Copy("base", "clone", pool.CopyOptions{}), clusterpool.ErrUnavailable)
		b.Cluster.Log.SetFate(prompt)
		b.await("the late commit", time.Minute, func() bool { return b.volume("clone") != nil })

		time.Sleep(5 * time.Second)
		require.NoError(b, p.Unseal("base"))
		require.NoError(b, p.Create("clone", 1<<20))
	})
}
