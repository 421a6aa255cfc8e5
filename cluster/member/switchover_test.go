package member_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv/migrate"
	"ringo/node/migration"
	"ringo/storage/iscsi/memtarget"
)

// failCommands has the first target fail some commands while the result is set.
func (x *array) failCommands(operations ...byte) *atomic.Bool {
	const checkCondition, mediumError, writeError = 2, 3, 0x0c00
	failing := new(atomic.Bool)
	x.target.Override = func(_ int, cdb []byte) *memtarget.Status {
		if failing.Load() && slices.Contains(operations, cdb[0]) {
			return &memtarget.Status{Status: checkCondition, Key: mediumError, Code: writeError}
		}
		return nil
	}
	return failing
}

// The destination would read the image's tables without the guest's last writes.
func TestMigrationFailsIfTheImageIsNotFlushed(t *testing.T) {
	onArray(t, emptyImage(t), func(t *testing.T, x *array) {
		const synchronizeCache10, synchronizeCache16 = 0x35, 0x91
		failing := x.failCommands(synchronizeCache10, synchronizeCache16)
		x.a.protect("web", onImage)
		var o migration.Options
		o.BeforeFreeze = func(migrate.Target) error {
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

// The source's reservation is on the first of two LUNs still, so its late writes could land there.
func TestMigratedVMWaitsUntilAllItsLUNsAreFenced(t *testing.T) {
	for _, fault := range []time.Duration{20 * time.Second, 40 * time.Second} {
		onArray(t, make([]byte, mib), func(t *testing.T, x *array) {
			const persistentReserveOut = 0x5f
			failing := x.failCommands(persistentReserveOut)
			x.a.protect("web", "memory: 8M\nkernel: talk\ndisks: [{san: array/1}, {san: second/1}]\n")
			var o migration.Options
			o.BeforeFreeze = func(migrate.Target) error {
				failing.Store(true)
				return nil
			}
			require.NoError(t, x.a.Migrate(t.Context(), "web", x.b.name, lineTo(x.b, -1), o))
			for range fault / time.Second {
				time.Sleep(time.Second)
				require.False(t, running(x.a, "web") || running(x.b, "web") || running(x.c, "web"))
			}
			failing.Store(false)
			time.Sleep(20 * time.Second)
			require.Equal(t, fault < 30*time.Second, text(x.owner("web"), "web") == "", "it has kept its memory")
		})
	}
}

func TestMigrationFencesOnlyTheVMsOwnLUNs(t *testing.T) {
	onArray(t, make([]byte, mib), func(t *testing.T, x *array) {
		x.a.protect("web", onLUN)
		x.b.protect("db", "memory: 8M\nkernel: talk\ndisks: [{san: second/1}]\n")
		require.NoError(t, x.a.Migrate(t.Context(), "web", x.b.name, lineTo(x.b, -1), migration.Options{}))
		time.Sleep(time.Second)
		require.Same(t, x.b, x.owner("web"))
		require.NoError(t, x.b.write("db", 0, 'A'))
	})
}
