package nodesim

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/devices/tpm/tpmtest"
	"ringo/machine/nvram"
	"ringo/node/nodetest"
	"ringo/testkit/tier"
)

func TestNVRAMLosesNoAcknowledgedChange(t *testing.T) {
	tier.Long(t)
	for _, kind := range []int{twoArrays, ownDisks} {
		scenario(t, layout{kind: kind, nodes: 3}, func(t *testing.T, w *world) {
			a := w.machines[0]
			require.NoError(t, a.pool().Create("desk", mib))
			w.protect(desk("desk"))
			g := &nvramGuest{guest: &guest{w: w, name: "desk"}}
			time.Sleep(100 * time.Second)
			stop := g.start()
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
		a, g := w.machines[0], w.startDesk("desk", "on both")
		turnOn := w.turnOff(0)
		g.askTPM(tpmtest.Write, "on one")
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

// startDesk runs a protected VM with a TPM until its NVRAM is on a volume, and writes to the TPM.
func (w *world) startDesk(name, written string) *guest {
	g, a := &guest{w: w, name: name}, w.machines[0]
	require.NoError(w.t, a.pool().Create("desk", mib))
	w.protect(desk(name))
	time.Sleep(130 * time.Second)
	require.NotZero(w.t, a.up.Load().member.VM(name).NVRAM.Volume)
	g.askTPM(tpmtest.Write, written)
	return g
}

func desk(name string) v1.Definition {
	return v1.Definition{Name: name, Memory: 8 * mib, Firmware: "uefi", TPM: new(true), Disks: []v1.DefinedDisk{onPool("desk")}}
}

func (g *guest) askTPM(op byte, data string) string {
	return nodetest.AskTPM(g.w.t, g.await(latency).boot.node, g.name, op, data)
}

func TestVMStopsWhileItsNVRAMIsUnreachable(t *testing.T) {
	tier.Long(t)
	scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
		a, g := w.machines[0], w.startDesk("desk", "acknowledged")
		east, west := w.turnOff(0), w.turnOff(1)
		d := nodetest.TPM(t, g.await(latency).boot.node, g.name)
		d.Send(tpmtest.Message(tpmtest.Write, "under way"))
		time.Sleep(time.Minute)
		require.True(t, d.Busy())
		w.within(10*time.Second, "stop", func() { w.must(a, http.MethodPost, "/v1/vms/desk/stop", nil) })
		require.Empty(t, a.up.Load().member.VM("desk").Owner)
		east()
		west()
		time.Sleep(time.Minute)
		w.must(a, http.MethodPost, "/v1/vms/desk/start", nil)
		require.Contains(t, []string{"acknowledged", "under way"}, g.askTPM(tpmtest.Read, ""))
	})
}

// The VM is defined by the adoption, or by hand if its name was taken then.
func TestNVRAMIsAdoptedWithItsPool(t *testing.T) {
	tier.Long(t)
	for _, taken := range []bool{false, true} {
		scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
			a, g := w.machines[0], w.startDesk(strings.Repeat("d", 63), "sealed")
			w.replaceCluster(func() {})
			path := "/v1/vms/" + g.name
			if taken {
				w.must(a, http.MethodPost, "/v1/vms", definition(g.name))
			}
			w.adoptArrays()
			if taken {
				w.must(a, http.MethodDelete, path, nil)
				w.protect(desk(g.name))
			} else {
				w.must(a, http.MethodPost, path+"/start", nil)
			}
			require.Equal(t, "sealed", g.askTPM(tpmtest.Read, ""))
		})
	}
}

// replaceCluster leaves only the arrays. meanwhile runs while no node does.
func (w *world) replaceCluster(meanwhile func()) {
	for _, m := range w.machines {
		m.cutPower()
	}
	for _, m := range w.machines {
		m.replaceSystemDisks()
	}
	meanwhile()
	w.makeCluster()
	time.Sleep(3 * time.Second)
}

func (w *world) adoptArrays() {
	w.must(w.machines[0], http.MethodPost, "/v1/pools/"+poolName+"/adopt", v1.Adopt{LUNs: []string{"east/1", "west/1"}})
}

// An array that is off keeps the NVRAM volume that is deleted meanwhile. The adoption needs no force.
func TestAdoptionTakesTheNewestNVRAMVolume(t *testing.T) {
	tier.Long(t)
	for array := range 2 {
		scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
			a, g := w.machines[0], w.startDesk("desk", "old")
			turnOn := w.turnOff(array)
			time.Sleep(time.Minute)
			w.must(a, http.MethodPost, "/v1/vms/desk/stop", nil)
			time.Sleep(5 * time.Second)
			w.must(a, http.MethodPost, "/v1/vms/desk/unprotect", nil)
			w.must(a, http.MethodPost, "/v1/vms/desk/protect", v1.Protect{})
			w.must(a, http.MethodPost, "/v1/vms/desk/start", nil)
			time.Sleep(3 * time.Minute)
			g.askTPM(tpmtest.Write, "new")

			w.replaceCluster(turnOn)
			w.adoptArrays()
			w.must(a, http.MethodPost, "/v1/vms/desk/start", nil)
			require.Equal(t, "new", g.askTPM(tpmtest.Read, ""))
		})
	}
}

// A VM that has run before it is protected does not claim the adopted volume of its name.
func TestUnclaimedNVRAMGivesUpItsName(t *testing.T) {
	tier.Long(t)
	scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
		a, g := w.machines[0], w.startDesk("desk", "old")
		w.replaceCluster(func() {})
		w.must(a, http.MethodPost, "/v1/vms", definition("desk"))
		w.adoptArrays()
		w.must(a, http.MethodDelete, "/v1/vms/desk", nil)
		w.must(a, http.MethodPost, "/v1/vms", desk("desk"))
		w.must(a, http.MethodPost, "/v1/vms/desk/start", nil)
		g.askTPM(tpmtest.Write, "new")
		w.must(a, http.MethodPost, "/v1/vms/desk/stop", nil)
		w.must(a, http.MethodPost, "/v1/vms/desk/protect", v1.Protect{})
		time.Sleep(10 * time.Second)
		require.NotContains(t, a.up.Load().member.UnclaimedNVRAM(poolName), "desk")
		time.Sleep(3 * time.Minute)

		w.replaceCluster(func() {})
		w.adoptArrays()
		w.must(a, http.MethodPost, "/v1/vms/desk/start", nil)
		require.Equal(t, "new", g.askTPM(tpmtest.Read, ""))

		unclaimed := a.up.Load().member.UnclaimedNVRAM(poolName)
		require.Len(t, unclaimed, 1)
		for name := range unclaimed {
			require.NoError(t, a.pool().Create("other", mib))
			heir := desk(name)
			heir.Disks = []v1.DefinedDisk{onPool("other")}
			w.protect(heir)
			require.Equal(t, "old", (&guest{w: w, name: name}).askTPM(tpmtest.Read, ""))
		}
	})
}

func TestNVRAMFollowsItsDiskOutOfThePool(t *testing.T) {
	tier.Long(t)
	scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
		a, g := w.machines[0], w.startDesk("desk", "sealed")
		require.ErrorContains(t, a.pools().DeletePool(t.Context(), poolName), "in use")
		w.must(g.await(latency).on, http.MethodPost, "/v1/vms/desk/disks/0/move", v1.DiskMove{SAN: "raw/1", Erase: true, DeleteSource: true})
		time.Sleep(10 * time.Second)
		require.NoError(t, a.pools().DeletePool(t.Context(), poolName))
		w.must(a, http.MethodPost, "/v1/vms/desk/stop", nil)
		w.must(a, http.MethodPost, "/v1/vms/desk/start", nil)
		require.Equal(t, "sealed", g.askTPM(tpmtest.Read, ""))
	})
}
