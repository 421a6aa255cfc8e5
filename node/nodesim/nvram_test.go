package nodesim

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	bootlayout "ringo/boot/layout"
	"ringo/devices/tpm/tpmtest"
	"ringo/hv"
	"ringo/machine/nvram"
	"ringo/node/nodetest"
	"ringo/testkit/tier"
)

// nvramGuest counts in its TPM and in its UEFI flash, and fails if either falls behind what was acknowledged.
type nvramGuest struct {
	*guest
	tpm, flash int
}

func (g *nvramGuest) step(i instance) {
	machine := i.vm.Machine().(*hv.VM)
	content, _ := i.vm.NVRAM().Get()
	r, err := nvram.Decode(content)
	_, _, mmio := machine.Buses()
	if err != nil || mmio == nil || !i.runs() {
		return
	}
	if n, _ := strconv.Atoi(tpmtest.Written(r.TPM)); n < g.tpm || g.flash > 0 && r.Variables[g.flash] != 0x3F {
		g.w.failf("%s on %s has lost TPM write %d (it has %d) or variable %d", g.name, i.on.name, g.tpm, n, g.flash)
	}
	for _, cycle := range []byte{0x10, 0x3F, 0xFF} {
		mmio.Write(uint64(bootlayout.FlashBase)+uint64(g.flash+1), []byte{cycle})
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if machine.NVRAM().AwaitCommit(ctx) != nil || !i.runs() {
		return
	}
	if i.vm.NVRAM().Problem() == nil {
		g.flash++
	}
	d := nodetest.TPM(g.w.t, i.boot.node, g.name)
	for d.Send(tpmtest.Message(tpmtest.Write, fmt.Sprint(g.tpm+1))); i.runs(); time.Sleep(5 * time.Millisecond) {
		if !d.Busy() {
			g.tpm++
			return
		}
	}
}

func TestNVRAMLosesNoAcknowledgedChange(t *testing.T) {
	tier.Long(t)
	for _, kind := range []int{twoArrays, ownDisks} {
		scenario(t, layout{kind: kind, nodes: 3}, func(t *testing.T, w *world) {
			a := w.machines[0]
			require.NoError(t, a.pool().Create("desk", mib))
			w.protect(v1.Definition{Name: "desk", Memory: 8 * mib, Firmware: "uefi", TPM: new(true), Disks: []v1.DefinedDisk{onPool("desk")}})
			g := &nvramGuest{guest: &guest{w: w, name: "desk"}}
			time.Sleep(100 * time.Second)
			ctx, stop := context.WithCancel(t.Context())
			var running sync.WaitGroup
			running.Go(func() {
				for ; ctx.Err() == nil; time.Sleep(writeEvery / 3) {
					for _, i := range g.running() {
						g.step(i)
					}
				}
			})
			defer running.Wait()
			defer stop()
			time.Sleep(time.Minute) // the NVRAM moves while the guest writes
			require.NotZero(t, a.up.Load().member.VM("desk").NVRAM.Volume)
			for range 3 {
				from := g.await(latency).on
				w.must(from, http.MethodPost, "/v1/vms/desk/move", v1.Move{To: w.another(from).name})
				time.Sleep(w.between(time.Second, 3*time.Second))
				lost := g.await(latency).on
				lost.cutPower()
				time.Sleep(15 * time.Second)
				lost.start()
				time.Sleep(10 * time.Second)
				w.awaitWhole()
			}
			stop()
			running.Wait()
			require.Greater(t, min(g.tpm, g.flash), 100)
			for _, action := range []string{"stop", "snapshots", "snapshots/s/revert", "start"} {
				var body any
				if action == "snapshots" {
					body = v1.NewSnapshot{Name: "s"}
				}
				w.must(a, http.MethodPost, "/v1/vms/desk/"+action, body)
				time.Sleep(time.Second)
			}
			g.step(g.await(latency))
		})
	}
}

func TestNVRAMIsSalvaged(t *testing.T) {
	tier.Long(t)
	scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
		a, g := w.machines[0], &guest{w: w, name: "desk"}
		require.NoError(t, a.pool().Create("desk", mib))
		w.protect(v1.Definition{Name: "desk", Memory: 8 * mib, Firmware: "uefi", TPM: new(true), Disks: []v1.DefinedDisk{onPool("desk")}})
		time.Sleep(130 * time.Second)
		nodetest.AskTPM(t, g.await(latency).boot.node, "desk", tpmtest.Write, "on both")
		turnOn := w.turnOff(0)
		nodetest.AskTPM(t, g.await(latency).boot.node, "desk", tpmtest.Write, "on one")
		w.must(a, http.MethodPost, "/v1/vms/desk/stop", nil)
		defer w.turnOff(1)()
		turnOn()
		time.Sleep(time.Minute)
		require.ErrorContains(t, w.ask(a, http.MethodDelete, "/v1/vms/desk", nil), "TPM would be discarded")
		w.must(a, http.MethodPost, "/v1/volumes/shared/_nvram-desk/salvage", v1.Salvage{Name: "shared/_nvram-desk"})
		content, err := a.up.Load().node.HA.ReadNVRAM("desk")
		require.NoError(t, err)
		r, err := nvram.Decode(content)
		require.NoError(t, err)
		require.Equal(t, "on both", tpmtest.Written(r.TPM))
	})
}
