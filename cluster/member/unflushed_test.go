package member_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node/migration"
	"ringo/storage/iscsi/memtarget"
)

// The destination would read the image's tables without the guest's last writes.
func TestMigrationFailsIfTheImageIsNotFlushed(t *testing.T) {
	onArray(t, emptyImage(t), func(t *testing.T, x *array) {
		const synchronizeCache10, synchronizeCache16, checkCondition, mediumError, writeError = 0x35, 0x91, 2, 3, 0x0c00
		var failing atomic.Bool
		x.target.Override = func(_ int, cdb []byte) *memtarget.Status {
			if failing.Load() && (cdb[0] == synchronizeCache10 || cdb[0] == synchronizeCache16) {
				return &memtarget.Status{Status: checkCondition, Key: mediumError, Code: writeError}
			}
			return nil
		}
		x.a.protect("web", onImage)
		var o migration.Options
		o.BeforeFreeze = func(string) error {
			failing.Store(true)
			return x.a.write("web", 0, 'A')
		}
		require.Error(t, x.a.Migrate(t.Context(), "web", x.b.name, lineTo(x.b, -1), o))
		failing.Store(false)
		time.Sleep(time.Second)
		require.Same(t, x.a, x.owner("web"))
		require.Equal(t, "AAAA", x.a.read("web", 0))
	})
}
