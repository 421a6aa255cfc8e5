package member_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/node/migration"
	"ringo/storage/block"
	"ringo/storage/clusterpool"
)

const onVolume = "memory: 8M\nkernel: talk\ndisks: [{volume: shared/web}]\n"

// onPool runs a test on a cluster with the pool shared, which mirrors over both arrays and has the
// volume web.
func onPool(t *testing.T, test func(*testing.T, *array)) {
	onArray(t, make([]byte, 64*mib), func(t *testing.T, x *array) {
		x.second.Unit.Resize(64 * mib)
		x.second.Unit.Serial = "memory-2"
		require.NoError(t, x.a.Node.Pools.Cluster().CreatePool(t.Context(), "shared", 2))
		x.a.addLUN("array/1")
		x.a.addLUN("second/1")
		require.NoError(t, x.a.pool().Create("web", 8*mib))
		test(t, x)
	})
}

func (m *machine) addLUN(name string) {
	t := m.rack.t
	lun, err := m.NewLUN(name, false)
	require.NoError(t, err)
	require.NoError(t, m.Node.Pools.Cluster().AddLUN(t.Context(), "shared", lun))
}

func (m *machine) pool() *clusterpool.Pool { return m.Node.Pools.ClusterPool("shared") }

// flushed is write with a flush.
func (m *machine) flushed(vm string, at uint64, letter byte) {
	require.NoError(m.rack.t, m.write(vm, at, letter))
	require.NoError(m.rack.t, block.Sync(m.vm(vm).Backends().Disk(0)))
}

func TestHAVMOnMirroredVolume(t *testing.T) {
	onPool(t, func(t *testing.T, x *array) {
		all := func(m *machine) string {
			return m.read("web", 0) + m.read("web", mib) + m.read("web", 2*mib) + m.read("web", 3*mib)
		}
		x.a.protect("web", onVolume)
		require.NoError(t, x.a.write("web", 0, 'a'))

		require.NoError(t, x.a.Migrate(t.Context(), "web", "b", lineTo(x.b, -1), migration.Options{}))
		time.Sleep(time.Second)
		x.b.flushed("web", mib, 'b')

		x.disconnect(1)
		x.b.flushed("web", 2*mib, 'c')
		time.Sleep(time.Minute)
		require.Same(t, x.b, x.owner("web"))
		require.Len(t, x.b.Node.Pools.ClusterProblems(), 1)
		require.Contains(t, x.b.Node.Pools.ClusterProblems()[0].Text, "array/1 of pool shared is redirected")
		x.b.flushed("web", 3*mib, 'd')

		x.b.cut()
		time.Sleep(failoverTime)
		next := owner(t, "web", x.a, x.c)
		require.NotNil(t, next)
		require.Equal(t, "aaaabbbbccccdddd", all(next))
		require.Empty(t, next.Node.Pools.ClusterProblems())
	})
}

func TestEarlierVersionKeepsPoolsOff(t *testing.T) {
	onArray(t, make([]byte, 8*mib), func(t *testing.T, x *array) {
		member.ForgetFeatures(x.a.Member, "c")
		err := x.a.Node.Pools.Cluster().CreatePool(t.Context(), "shared", 1)
		require.ErrorIs(t, err, member.ErrEarlierVersion)
		require.ErrorContains(t, err, "runs on c")
		require.Nil(t, x.b.pool())
	})
}

func TestOneHAVMWritesToAVolume(t *testing.T) {
	onPool(t, func(t *testing.T, x *array) {
		require.NoError(t, x.a.Define(t.Context(), state.VM{Name: "web", Definition: "name: web\n" + onVolume}))
		err := x.a.Define(t.Context(), state.VM{Name: "twin", Definition: "name: twin\n" + onVolume})
		require.ErrorContains(t, err, "volume shared/web, is still in use by VM web")
	})
}
