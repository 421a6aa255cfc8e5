package member_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/tpm/tpmtest"
	"ringo/machine/nvram"
	"ringo/node/nodetest"
	"ringo/storage/iscsi/memtarget"
	"ringo/testkit/tier"
)

// withNVRAMVolume runs a test with the VM web on node a, whose TPM holds "old" and is on a volume.
func withNVRAMVolume(t *testing.T, test func(*testing.T, *array)) {
	onPool(t, func(t *testing.T, x *array) {
		x.a.protect("web", onVolumeWithTPM)
		nodetest.AskTPM(t, x.a.Node, "web", tpmtest.Write, "old")
		time.Sleep(130 * time.Second)
		require.NotZero(t, x.a.VM("web").NVRAM.Volume)
		test(t, x)
	})
}

func (x *array) askTPM(op byte, data string) string {
	return nodetest.AskTPM(x.t, x.owner("web").Node, "web", op, data)
}

func (x *array) setPower(on bool) {
	require.NoError(x.t, x.a.SetPower(x.t.Context(), "web", on))
	time.Sleep(5 * time.Second)
}

func TestRevertOfAnNVRAMVolume(t *testing.T) {
	withNVRAMVolume(t, func(t *testing.T, x *array) {
		require.NoError(t, nodetest.Take(t, x.a.Node, "web", "memory", false))
		require.NoError(t, nodetest.Take(t, x.a.Node, "web", "disks", true))
		x.askTPM(tpmtest.Write, "new")
		x.setPower(false)
		require.NoError(t, nodetest.Revert(t, x.b.Node, "web", "disks"))
		time.Sleep(5 * time.Second)
		x.setPower(true)
		require.Equal(t, "old", x.askTPM(tpmtest.Read, ""))

		x.askTPM(tpmtest.Write, "new")
		first := x.owner("web")
		require.NoError(t, nodetest.Revert(t, first.Node, "web", "memory"))
		first.cut()
		time.Sleep(20 * time.Second)
		require.Equal(t, "old", x.askTPM(tpmtest.Read, ""), "after a power cut right after the revert")
	})
}

func TestNVRAMLeavesThePoolWithTheLastDisk(t *testing.T) {
	tier.Long(t)
	withNVRAMVolume(t, func(t *testing.T, x *array) {
		x.setPower(false)
		v := *x.a.VM("web")
		v.Definition = "name: web\nmemory: 8M\nfirmware: uefi\ntpm: true\n"
		require.NoError(t, x.a.Define(t.Context(), v))
		x.setPower(true)
		x.askTPM(tpmtest.Write, "new")
		time.Sleep(10 * time.Second)
		require.Equal(t, "new", writtenTo(t, x.a.VM("web").NVRAM.Content))
		require.Len(t, x.a.Node.Pools.Cluster().State().Volumes, 1)
	})
}

// A snapshot, a backup or a revert that found the VM before that would take it for one without a TPM.
func TestVMAppearsOnlyWithItsNVRAM(t *testing.T) {
	withNVRAMVolume(t, func(t *testing.T, x *array) {
		x.setPower(false)
		var without atomic.Bool
		x.target.Override = func(int, []byte) *memtarget.Status {
			for _, m := range []*machine{x.a, x.b, x.c} {
				if v, err := m.Node.VMs.Find("web"); err == nil {
					content, _ := v.NVRAM().Get()
					without.CompareAndSwap(false, !nvram.HasTPM(content))
				}
			}
			return nil
		}
		x.second.Override = x.target.Override
		x.setPower(true)
		require.False(t, without.Load())
		require.Equal(t, "old", x.askTPM(tpmtest.Read, ""))
	})
}
