package server_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/boot/layout"
	"ringo/devices/virtio/virtiotest"
	"ringo/hv"
)

func TestSetMemoryAppliesWhileItRuns(t *testing.T) {
	withAndWithoutHA(t, "kernel: talk, memory-max: 32M, memory-hot-add: manual", func(t *testing.T, p *powered) {
		machine := p.site().FindVM("db").Machine().(*hv.VM)
		requested := func() uint64 {
			time.Sleep(3 * time.Second)
			return machine.Memory().Requested
		}
		plug := func() {
			space, _, mmio := machine.Buses()
			d := virtiotest.AttachECAM(t, space, mmio, uint64(layout.PCIConfigBase)+1<<12, 26, 4<<20)
			d.Start(0, 8)
			answer, _ := d.MemAsk(virtiotest.MemPlug, 4<<30, 4)
			require.Equal(t, virtiotest.MemACK, answer)
		}
		p.set("memory", "16M")
		require.EqualValues(t, 16*mib, requested())
		require.Contains(t, p.get().Pending[0].Reason, "the guest has not taken it")
		plug()
		v := p.get()
		require.Equal(t, []any{uint64(16 * mib), (*v1.Definition)(nil)}, []any{v.Definition.Memory, v.Next})

		to := map[bool]string{true: "b", false: "c"}[v.Node == "c"]
		p.done(p.VMs().Migrate(t.Context(), "db", client.Any, v1.Move{To: to}))
		time.Sleep(5 * time.Second)
		v, machine = p.get(), p.site().FindVM("db").Machine().(*hv.VM)
		require.Equal(t, []any{to, uint64(16 * mib), (*v1.Definition)(nil)}, []any{v.Node, v.Definition.Memory, v.Next})

		require.NoError(t, machine.Reset())
		require.EqualValues(t, 16*mib, requested(), "a reset unplugs it, and it is offered again")
		_, err := p.VMs().ResizeMemory(t.Context(), "db", client.Any, 12*mib)
		require.NoError(t, err)
		require.EqualValues(t, 12*mib, requested(), "vm memory overrides it")
		p.set("memory", "10M")
		require.EqualValues(t, 10*mib, requested())

		p.set("memory", "34M")
		require.Greater(t, p.get().Next.MemoryMax, uint64(34*mib), "the limit follows")
		require.EqualValues(t, 10*mib, requested(), "more than the limit of this run waits")
		p.done(p.VMs().Reboot(t.Context(), "db", client.Any, v1.GuestShutdown{}))
		require.EqualValues(t, 34*mib, p.site().FindVM("db").Machine().Memory().Size)
	})
}

func TestBootOnce(t *testing.T) {
	withAndWithoutHA(t, "kernel: talk", func(t *testing.T, p *powered) {
		ctx := t.Context()
		p.done(p.VMs().ShutDown(ctx, "db", client.Any, v1.GuestShutdown{}))
		_, err := p.VMs().Boot(ctx, "db", client.Any, v1.BootDisk)
		require.Contains(t, refused(t, http.StatusConflict, err).Found, "it has no firmware")
		require.NoError(t, p.edit(v1.Edit{Op: v1.EditRemove, Key: "kernel"}, v1.Edit{Op: v1.EditSet, Key: "firmware", Value: "bios"}))
		time.Sleep(time.Second)
		for from, lacks := range map[string]string{v1.BootCDROM: "medium", v1.BootSetup: "UEFI"} {
			_, err := p.VMs().Boot(ctx, "db", client.Any, from)
			require.Contains(t, refused(t, http.StatusConflict, err).Found, "it has no "+lacks)
		}
		v, err := p.VMs().Boot(ctx, "db", client.Any, v1.BootDisk)
		require.NoError(t, err)
		require.Equal(t, v1.StateRunning, v.State)
		time.Sleep(time.Minute)
		require.Equal(t, v1.StateRunning, p.get().State)
	})
}
