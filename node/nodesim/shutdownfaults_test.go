package nodesim

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/testkit/tier"
)

func (w *world) shutDown(through *machine, seconds int) {
	w.must(through, http.MethodPost, "/v1/cluster/shutdown", v1.Shutdown{Within: seconds})
}

// startLocal defines and starts a local VM without autostart.
func (w *world) startLocal(m *machine, name, kernel string, order int) {
	w.must(m, http.MethodPost, "/v1/vms", v1.Definition{Name: name, Memory: 2 * mib, Kernel: kernel, StartOrder: order})
	w.must(m, http.MethodPost, "/v1/vms/"+name+"/start", nil)
}

func startAll(machines ...*machine) {
	for _, m := range machines {
		m.start()
	}
}

// requireNeverStale fails if a leg of a volume has missed a write.
func (w *world) requireNeverStale(volume string) {
	for _, leg := range w.machines[0].volume(volume).Legs {
		require.Zero(w.t, leg.Dropped)
	}
}

func TestShutdownKeepsItsTime(t *testing.T) {
	tier.Long(t)
	for name, test := range map[string]func(*testing.T, *world, *machine){
		"many priorities and a lost node": func(t *testing.T, w *world, a *machine) {
			for i := range 12 {
				name := fmt.Sprint("vm", i)
				w.must(a, http.MethodPost, "/v1/vms", definition(name))
				w.must(a, http.MethodPost, "/v1/vms/"+name+"/protect", v1.Protect{Priority: i})
				w.must(a, http.MethodPost, "/v1/vms/"+name+"/start", nil)
			}
			w.startLocal(a, "dns", "deaf", 0)
			began := time.Now()
			w.shutDown(a, 30)
			w.machines[2].cutPower()
			w.awaitLog(a, "VM dns: is asked to shut down")
			require.Less(t, time.Since(began), 20*time.Second, "the last guest has some time too")
			w.awaitPowerOff(30*time.Second-time.Since(began), w.machines[:2])
		},
		"the disk of the settings hangs": func(t *testing.T, w *world, a *machine) {
			w.startLocal(a, "dns", "talk", 0)
			defer a.disks[1].hang()()
			w.shutDown(a, 30)
			time.Sleep(15 * time.Second)
			require.Nil(t, w.runsOn("dns"))
			time.Sleep(15 * time.Second)
			require.NotZero(t, a.hardware.PowerOffs.Load())
		},
		"a local VM is started": func(t *testing.T, w *world, a *machine) {
			w.startLocal(w.machines[1], "slow", "deaf", 0)
			w.shutDown(a, 30)
			time.Sleep(5 * time.Second)
			require.Error(t, w.ask(a, http.MethodPost, "/v1/vms/unused/start", nil))
			w.awaitPowerOff(25*time.Second, w.machines)
		},
		"the battery runs low in a long shutdown": func(t *testing.T, w *world, a *machine) {
			status := w.addUPS("")
			w.protect(v1.Definition{Name: "deaf", Memory: 2 * mib, Kernel: "deaf"})
			w.startLocal(a, "dns", "talk", 0)
			w.shutDown(a, 7200)
			time.Sleep(10 * time.Second)
			status.Store("OB LB")
			w.awaitPowerOff(125*time.Second, w.machines)
			status.Store("OL")
			startAll(w.machines...)
			time.Sleep(30 * time.Second)
			require.NotNil(t, w.runsOn("deaf"))
			require.NotNil(t, w.runsOn("dns"))
		},
		"a hung HA guest that cannot migrate": func(t *testing.T, w *world, a *machine) {
			status := w.addUPS(", scope: node")
			w.protect(v1.Definition{Name: "deaf", Memory: 2 * mib, Kernel: "deaf"})
			time.Sleep(time.Second)
			at := w.runsOn("deaf")
			w.startLocal(at, "dns", "deaf", 0)
			for _, m := range w.machines {
				if m != at {
					w.must(m, http.MethodPost, "/v1/cluster/drain", v1.Drain{})
				}
			}
			status.Store("OB LB")
			lastOn := w.awaitPowerOff(66*time.Second, w.machines, "deaf", "dns")
			require.True(t, lastOn["deaf"].Before(lastOn["dns"]), "HA VMs stop first")
			status.Store("OL")
			startAll(w.machines...)
			time.Sleep(30 * time.Second)
			require.NotNil(t, w.runsOn("deaf"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
				w.addDeafKernel()
				test(t, w, w.machines[0])
			})
		})
	}
}

// TestLateNodeAfterShutdown: nothing writes to a mirror before the node with its other leg is back.
func TestLateNodeAfterShutdown(t *testing.T) {
	tier.Long(t)
	for _, name := range []string{"a second shutdown", "a local VM"} {
		t.Run(name, func(t *testing.T) {
			scenario(t, layout{kind: ownDisks, nodes: 3}, func(t *testing.T, w *world) {
				g := w.poolGuest(mirroredVM, 2)
				late := w.hostOf(w.machines[0].volume(mirroredVM).Legs[1])
				var early []*machine
				for _, m := range w.machines {
					if m != late {
						early = append(early, m)
					}
				}
				if name == "a local VM" {
					w.must(early[0], http.MethodPost, "/v1/vms", definition(g.name, g.disk))
					w.must(early[0], http.MethodPost, "/v1/vms/"+g.name+"/start", nil)
				} else {
					w.protect(definition(g.name, g.disk, guestMemory))
				}
				w.mustWrite(failoverTime, g)
				w.shutDown(late, 30)
				w.awaitPowerOff(30*time.Second, w.machines)
				early[0].start()
				time.Sleep(time.Minute)
				early[1].start()
				if name == "a second shutdown" {
					time.Sleep(20 * time.Second)
					w.shutDown(early[0], 300)
					w.awaitPowerOff(10*time.Second, early)
					startAll(early...)
				}
				time.Sleep(time.Minute)
				require.True(t, w.runsOn(g.name) == nil, "it runs without the late node")
				late.start()
				w.mustWrite(90*time.Second, g)
				w.requireNeverStale(g.name)
			})
		})
	}
}

func TestShutdownOfSmallClusters(t *testing.T) {
	tier.Long(t)
	for _, l := range []layout{{kind: twoArrays, nodes: 2}, {kind: ownDisks, nodes: 2, witness: true}} {
		scenario(t, l, func(t *testing.T, w *world) {
			g := w.protectedGuest(w.machines[0], mirroredVM, 2)
			for _, through := range w.machines {
				_ = w.ask(w.runsOn(g.name), http.MethodPost, "/v1/vms/"+g.name+"/move", v1.Move{To: through.name})
				w.shutDown(through, 30)
				w.awaitPowerOff(30*time.Second, w.machines)
				time.Sleep(time.Minute)
				startAll(w.machines...)
				w.mustWrite(40*time.Second, g)
				w.requireNeverStale(g.name)
			}
		})
	}
}

// TestShutdownEndsBesideAWitness: the witness stays on, so the first node that returns has quorum.
func TestShutdownEndsBesideAWitness(t *testing.T) {
	tier.Long(t)
	scenario(t, layout{kind: twoArrays, nodes: 2, witness: true}, func(t *testing.T, w *world) {
		a := w.machines[0]
		g := w.protectedGuest(a, mirroredVM, 2)
		w.shutDown(a, 30)
		w.awaitPowerOff(30*time.Second, w.machines)
		a.start()
		time.Sleep(20 * time.Second)
		w.machines[1].start()
		w.mustWrite(40*time.Second, g)
	})
}

// TestRevertAfterShutdown: a revert turns an HA VM on for a moment, which a power cut must not make last.
func TestRevertAfterShutdown(t *testing.T) {
	tier.Long(t)
	scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
		a := w.machines[0]
		g := w.protectedGuest(a, mirroredVM, 2)
		path := "/v1/vms/" + g.name
		w.must(a, http.MethodPost, path+"/snapshots", v1.NewSnapshot{Name: "s"})
		w.must(a, http.MethodPost, path+"/stop", nil)
		w.shutDown(a, 30)
		w.awaitPowerOff(30*time.Second, w.machines)
		startAll(w.machines[:2]...)
		time.Sleep(20 * time.Second)
		require.ErrorContains(t, w.ask(a, http.MethodPost, path+"/snapshots/s/revert", nil), "waits for its nodes")
		require.False(t, a.up.Load().member.VM(g.name).On)
	})
}

func TestShutdownWithoutCluster(t *testing.T) {
	tier.Long(t)
	scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
		a := w.machines[2]
		w.addDeafKernel()
		w.must(a, http.MethodPost, "/v1/cluster/leave", v1.LeaveCluster{})
		for name, kernel := range map[string]string{"hung": "deaf", "paused": "talk", "off": "talk"} {
			w.startLocal(a, name, kernel, 0)
		}
		w.must(a, http.MethodPost, "/v1/vms/paused/pause", nil)
		w.must(a, http.MethodPost, "/v1/vms/off/stop", nil)
		w.shutDown(a, 30)
		w.awaitPowerOff(30*time.Second, []*machine{a})
		a.start()
		time.Sleep(time.Minute)
		require.True(t, w.runsOn("hung") == a && w.runsOn("paused") == a && w.runsOn("off") == nil)
		require.EqualValues(t, 1, a.hardware.PowerOffs.Load())
	})
}
