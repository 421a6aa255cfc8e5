package member_test

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/member"
	"ringo/node/diskmove"
	"ringo/node/migration"
	"ringo/node/vm"
	"ringo/storage/block"
)

var toSecond = diskmove.Options{SAN: "second/1"}

// TestMoveDiskOfHAVM: afterwards it migrates and fails over with the new LUN, which is raw.
func TestMoveDiskOfHAVM(t *testing.T) {
	onArray(t, emptyImage(t), func(t *testing.T, x *array) {
		x.a.protect("web", onImage)
		require.NoError(t, x.a.write("web", 0, 'a'))
		_, err := x.a.Node.DiskMoves.Plan("web", 0, diskmove.Options{Volume: "main/web"})
		require.ErrorIs(t, err, member.ErrLocal)
		_, err = x.a.Node.DiskMoves.Plan("web", 0, diskmove.Options{SAN: "alias/1", Erase: true})
		require.ErrorContains(t, err, "in use by VM web")

		move, err := x.a.Node.DiskMoves.Plan("web", 0, toSecond)
		require.NoError(t, err)
		require.Error(t, x.a.Migrate(t.Context(), "web", "b", lineTo(x.b, -1), migration.Options{}))
		require.NoError(t, move.Run(t.Context(), func(_, _ uint64) { require.NoError(t, x.a.write("web", 4096, 'b')) }))
		require.NoError(t, x.a.write("web", 8192, 'c'))
		require.Len(t, x.a.Node.SAN.List(), 1)
		all := func(m *machine) string { return m.read("web", 0) + m.read("web", 4096) + m.read("web", 8192) }

		require.NoError(t, x.a.Migrate(t.Context(), "web", "b", lineTo(x.b, -1), migration.Options{}))
		time.Sleep(time.Second)
		require.Equal(t, "aaaabbbbcccc", all(x.b))
		x.b.cut()
		time.Sleep(20 * time.Second)
		next := owner(t, "web", x.a, x.c)
		require.Equal(t, "second/1", next.vm("web").Definition().Disks[0].SAN)
		require.Equal(t, "aaaabbbbcccc", all(next))
	})
}

// TestMoveDiskWithoutQuorum: the change is in doubt, and whichever LUN the VM gets has its writes.
func TestMoveDiskWithoutQuorum(t *testing.T) {
	for _, ownerDies := range []bool{false, true} {
		onArray(t, make([]byte, 8*mib), func(t *testing.T, x *array) {
			x.a.protect("web", onLUN)
			disk := x.a.vm("web").Backends().Disk(0)
			move, err := x.a.Node.DiskMoves.Plan("web", 0, toSecond)
			require.NoError(t, err)
			done := make(chan error, 1)
			go func() {
				done <- move.Run(t.Context(), func(at, _ uint64) {
					if at == 0 {
						x.b.cut()
						x.c.cut()
					}
				})
			}()
			time.Sleep(time.Second)
			require.NoError(t, x.a.write("web", 0, 'a'))
			require.NoError(t, block.Sync(disk))
			require.Empty(t, done)
			if ownerDies {
				x.a.cut()
				require.ErrorIs(t, <-done, vm.ErrInDoubt)
				x.a.boot()
			}
			x.b.boot()
			x.c.boot()
			time.Sleep(time.Minute)
			next := x.owner("web")
			require.Equal(t, "aaaa", next.read("web", 0))
			require.Nil(t, next.vm("web").Next())
			require.True(t, ownerDies || len(done) == 1)
		})
	}
}

// TestMoveDiskWhileAMigrationConnects: the destination must not get the VM with its old LUN.
func TestMoveDiskWhileAMigrationConnects(t *testing.T) {
	onArray(t, make([]byte, 8*mib), func(t *testing.T, x *array) {
		x.a.protect("web", onLUN)
		move, err := x.a.Node.DiskMoves.Plan("web", 0, toSecond)
		require.NoError(t, err)
		dial := func(ctx context.Context) (io.ReadWriteCloser, error) {
			require.NoError(t, move.Run(ctx, func(_, _ uint64) {}))
			return lineTo(x.b, -1)(ctx)
		}
		require.ErrorContains(t, x.a.Migrate(t.Context(), "web", "b", dial, migration.Options{}), "definition has changed")
		require.NoError(t, x.a.write("web", 0, 'a'))
		require.NoError(t, x.a.Migrate(t.Context(), "web", "b", lineTo(x.b, -1), migration.Options{}))
		time.Sleep(time.Second)
		require.Equal(t, "aaaa", x.b.read("web", 0))
	})
}
