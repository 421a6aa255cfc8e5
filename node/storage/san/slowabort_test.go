package san

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/node/log"
	"ringo/storage/block"
	"ringo/storage/nvmetcp/memtarget"
)

// An abort may take longer than the start of a VM waits. Its answer must not be lost by that, or the
// next start would need an administrator.
func TestSlowAbortEndsWithoutAnAdministrator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target := &memtarget.Target{}
		node := nodesOf(t, target)
		old, free, err := node("a").OpenRegistry(t.Context(), "array/1", "the last owner", 0)
		require.NoError(t, err)
		defer free()
		require.NoError(t, old.Register(t.Context(), 1))
		target.StallWrite()
		go func() { _ = block.WriteAt(old, make([]byte, 512), 0) }()
		synctest.Wait()
		time.AfterFunc(2*time.Minute, target.FinishWrite)

		m := node("b")
		start := func(epoch uint64) (*block.Handle, error) {
			m.SetGuard(epochGuard{ownGuard{log: log.New(), key: epoch}})
			return m.OpenForVM(&Owner{VM: "web", HA: true}, &bundle.Disk{SAN: "array/1"}, false)
		}
		_, err = start(2)
		require.ErrorIs(t, err, block.ErrUnproven)
		_, err = start(3)
		require.ErrorIs(t, err, block.ErrUnproven)
		require.Len(t, m.Problems(), 1)
		time.Sleep(3 * time.Minute)
		h, err := start(4)
		require.NoError(t, err)
		require.Empty(t, m.Problems())
		require.NoError(t, h.Close())
	})
}
