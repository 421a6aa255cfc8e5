package member_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/devices/tpm/tpmtest"
	"ringo/machine/nvram"
	"ringo/node/migration"
	"ringo/node/nodetest"
	"ringo/storage/pool"
)

const onVolumeWithTPM = "memory: 8M\nfirmware: uefi\ntpm: true\ndisks: [{volume: shared/web}]\n"

func writtenTo(t *testing.T, content []byte) string {
	r, err := nvram.Decode(content)
	require.NoError(t, err)
	return tpmtest.Written(r.TPM)
}

func TestNVRAMVolumeFollowsItsVM(t *testing.T) {
	onPool(t, func(t *testing.T, x *array) {
		x.a.protect("web", onVolumeWithTPM)
		nodetest.AskTPM(t, x.a.Node, "web", tpmtest.Write, "in the log")
		require.Equal(t, "in the log", writtenTo(t, x.a.VM("web").NVRAM.Content))
		time.Sleep(130 * time.Second)
		require.Empty(t, x.a.VM("web").NVRAM.Content)
		require.Equal(t, 2, x.a.Node.Pools.Cluster().State().Volumes[x.a.VM("web").NVRAM.Volume].Copies)
		require.Len(t, x.a.pool().Volumes(), 1)
		_, err := x.a.pool().OpenReadOnly("_nvram-web")
		require.ErrorIs(t, err, pool.ErrAbsent)
		require.ErrorIs(t, x.a.pool().Copy("_nvram-web", "copy", pool.CopyOptions{}), pool.ErrAbsent)
		require.ErrorIs(t, x.a.pool().Delete("_nvram-web"), pool.ErrAbsent)
		require.Error(t, x.a.pool().Create("_nvram-other", 1<<20))

		nodetest.AskTPM(t, x.a.Node, "web", tpmtest.Write, "on a")
		require.NoError(t, x.a.Migrate(t.Context(), "web", "b", lineTo(x.b, -1), migration.Options{}))
		nodetest.AskTPM(t, x.b.Node, "web", tpmtest.Write, "on b")
		x.b.cut()
		time.Sleep(20 * time.Second)
		require.Equal(t, "on b", nodetest.AskTPM(t, owner(t, "web", x.a, x.c).Node, "web", tpmtest.Read, ""))

		require.NoError(t, x.a.SetPower(t.Context(), "web", false))
		v, end, err := x.a.Node.VMs.Visit("web")
		require.NoError(t, err)
		content, _ := v.NVRAM().Get()
		require.NoError(t, end())
		require.Equal(t, "on b", writtenTo(t, content), "for a snapshot, a clone or a backup")

		pools := x.a.Node.Pools.Cluster()
		peek := func() uint64 {
			content, err := x.a.PeekNVRAM("web")
			require.NoError(t, err)
			require.Equal(t, "on b", writtenTo(t, content))
			return pools.State().Clock
		}
		time.Sleep(20 * time.Second) // until the catalog is at rest
		first := peek()
		require.Equal(t, first, peek(), "a repeated status adds nothing to the log")

		require.NoError(t, x.a.Rename(t.Context(), *x.a.VM("web"), "new", []byte("name: new\n"+onVolumeWithTPM)))
		time.Sleep(20 * time.Second)
		require.NotNil(t, x.a.Node.Pools.Cluster().State().Find("shared", "_nvram-new"))
		require.NoError(t, x.a.Unprotect(t.Context(), *x.a.VM("new")))
		require.Equal(t, "on b", writtenTo(t, x.a.Node.Config.Store().NVRAM("new")))
		time.Sleep(20 * time.Second)
		require.Len(t, x.a.Node.Pools.Cluster().State().Volumes, 1)
	})
}

func TestNVRAMStaysInTheLogBesideAnEarlierVersion(t *testing.T) {
	onPool(t, func(t *testing.T, x *array) {
		for _, m := range []*machine{x.a, x.b} {
			member.ForgetFeatures(m.Member, "c")
		}
		require.NoError(t, x.a.DefineUnchecked(t.Context(), state.VM{
			Name: "web", Definition: "name: web\n" + onVolumeWithTPM, Volumes: []string{"shared/web"},
			NVRAM: state.NVRAM{Content: must(new(nvram.Record{TPM: make([]byte, nvram.TPMSize)}).Encode())},
		}))
		time.Sleep(130 * time.Second)
		require.Zero(t, x.a.VM("web").NVRAM.Volume)
	})
}

func must[T any](x T, err error) T {
	if err != nil {
		panic(err)
	}
	return x
}
