package nodesim

import (
	"bufio"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/node/nodetest"
	"ringo/node/vm"
	"ringo/storage/catalog"
	"ringo/testkit/tier"
)

// runsOn returns the machine on which a VM is on, or nil.
func (w *world) runsOn(name string) *machine {
	for _, m := range w.machines {
		if b := m.up.Load(); b != nil {
			if v, err := b.node.VMs.Find(name); err == nil && vm.IsOn(v.Status().State) {
				return m
			}
		}
	}
	return nil
}

// awaitPowerOff cuts the power of machines as they ask for it, and returns when each of some VMs was last on.
func (w *world) awaitPowerOff(within time.Duration, machines []*machine, vms ...string) map[string]time.Time {
	lastOn, before := map[string]time.Time{}, map[*machine]int64{}
	for _, m := range machines {
		before[m] = int64(m.hardware.PowerOffs.Load())
	}
	for end := time.Now().Add(within); len(before) > 0; time.Sleep(10 * time.Millisecond) {
		require.True(w.t, time.Now().Before(end), "%d machines are still on", len(before))
		for _, name := range vms {
			if w.runsOn(name) != nil {
				lastOn[name] = time.Now()
			}
		}
		for m, n := range before {
			if int64(m.hardware.PowerOffs.Load()) > n {
				m.cutPower()
				delete(before, m)
			}
		}
	}
	return lastOn
}

func TestClusterShutdown(t *testing.T) {
	scenario(t, layout{kind: ownDisks, nodes: 3}, func(t *testing.T, w *world) {
		a, b, c := w.machines[0], w.machines[1], w.machines[2]
		w.addDeafKernel()
		g := w.protectedGuest(a, mirroredVM, 2)
		define := func(m *machine, name, kernel string, order int) {
			w.must(m, http.MethodPost, "/v1/vms", v1.Definition{Name: name, Memory: 2 * mib, Kernel: kernel, StartOrder: order})
		}
		for name, priority := range map[string]int{"deaf": -1, "database": 5, "off": 0} {
			define(a, name, map[bool]string{true: "deaf", false: "talk"}[name == "deaf"], 0)
			w.must(a, http.MethodPost, "/v1/vms/"+name+"/protect", v1.Protect{Priority: priority})
		}
		define(b, "late", "deaf", 2)
		define(b, "dns", "talk", 1)
		for _, name := range []string{"deaf", "database", "late", "dns"} {
			w.must(b, http.MethodPost, "/v1/vms/"+name+"/start", nil)
		}
		time.Sleep(3 * time.Second)
		require.NotSame(t, a, w.runsOn("deaf"), "the order holds between nodes")
		late := w.hostOf(a.volume(mirroredVM).Legs[1])

		require.ErrorContains(t, w.ask(c, http.MethodPost, "/v1/cluster/shutdown", v1.Shutdown{Within: 5}), "within")
		w.must(c, http.MethodPost, "/v1/cluster/shutdown", v1.Shutdown{Within: 40})
		require.ErrorContains(t, w.ask(c, http.MethodPost, "/v1/vms/off/start", nil), "shutting down")
		all := []string{"deaf", mirroredVM, "database", "late", "dns"}
		lastOn := w.awaitPowerOff(40*time.Second, w.machines, all...)
		require.True(t, slices.IsSortedFunc(all, func(x, y string) int { return lastOn[x].Compare(lastOn[y]) }), lastOn)

		// Two nodes have quorum, and wait for the third.
		for _, m := range w.machines {
			if m != late {
				m.start()
			}
		}
		time.Sleep(20 * time.Second)
		require.Nil(t, w.runsOn(mirroredVM))
		late.start()
		w.mustWrite(20*time.Second, g)
		for _, name := range all {
			require.NotNil(t, w.runsOn(name), name)
		}
		require.Nil(t, w.runsOn("off"))
		v := a.volume(mirroredVM)
		require.False(t, v.Unequal)
		for _, leg := range v.Legs {
			require.Equal(t, catalog.Current, leg.State)
			require.Zero(t, leg.Dropped, "the leg was never stale")
		}

		b.cutPower()
		b.start()
		time.Sleep(5 * time.Second)
		require.Nil(t, w.runsOn("dns"), "it has no autostart")
	})
}

// TestPowerLossDuringShutdown: a node fails at any step, and never returns.
func TestPowerLossDuringShutdown(t *testing.T) {
	tier.Long(t)
	for _, after := range []time.Duration{0, 300, 520, 600, 1000, 1500} {
		for victim := range 3 {
			scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
				g, lost := w.protectedGuest(w.machines[0], mirroredVM, 2), w.machines[victim]
				w.must(w.machines[1], http.MethodPost, "/v1/cluster/shutdown", v1.Shutdown{Within: 30})
				time.Sleep(after * time.Millisecond)
				others := slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool { return m == lost })
				on := slices.DeleteFunc(slices.Clone(others), func(m *machine) bool { return m.hardware.PowerOffs.Load() > 0 })
				lost.cutPower()
				w.awaitPowerOff(35*time.Second, on)
				for _, m := range others {
					m.cutPower()
					m.start()
				}
				w.mustWrite(150*time.Second, g)
			})
		}
	}
}

// addUPS gives all machines one UPS, whose status the result sets.
func (w *world) addUPS(keys string) *atomic.Value {
	const address = "10.9.9.9"
	status, host := new(atomic.Value), w.net.PowerOn(address, latency)
	status.Store("OL")
	l := host.Listen(3493)
	w.t.Cleanup(func() { _ = l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			for lines := bufio.NewScanner(conn); lines.Scan(); {
				if lines.Text() == "GET VAR rack ups.status" {
					fmt.Fprintf(conn, "VAR rack ups.status %q\n", status.Load())
				} else {
					fmt.Fprintln(conn, "ERR VAR-NOT-SUPPORTED")
				}
			}
			_ = conn.Close()
		}
	}()
	w.rebootWith("state: sdb", "state: sdb, ups: {server: "+address+", name: rack"+keys+"}")
	return status
}

// rebootWith restarts all machines with a changed bundle.
func (w *world) rebootWith(old, new string) {
	for _, m := range w.machines {
		m.cutPower()
		m.config = strings.Replace(m.config, old, new, 1)
		m.start()
	}
	time.Sleep(10 * time.Second)
}

// addDeafKernel gives the bundles a guest that ignores the power button.
func (w *world) addDeafKernel() {
	w.rebootWith("vms:\n", "vms:\n  - {name: unused, memory: 2M, kernel: deaf, autostart: false}\n")
}

func (w *world) awaitLog(m *machine, text string) {
	for end := time.Now().Add(time.Minute); !strings.Contains(strings.Join(nodetest.Logged(m.up.Load().node), "\n"), text); time.Sleep(100 * time.Millisecond) {
		require.True(w.t, time.Now().Before(end), "%s has not logged %q", m.name, text)
	}
}

func TestUPS(t *testing.T) {
	tier.Long(t)
	for name, test := range map[string]func(*testing.T, *world, *guest, *atomic.Value){
		"power cut": func(t *testing.T, w *world, g *guest, _ *atomic.Value) {
			w.awaitPowerOff(20*time.Second, w.machines)
		},
		"the mains return midway": func(t *testing.T, w *world, g *guest, status *atomic.Value) {
			a := w.machines[0]
			first := a.up.Load()
			w.awaitLog(a, "the node shuts down")
			status.Store("OL")
			time.Sleep(90 * time.Second)
			for _, m := range w.machines {
				require.Zero(t, m.hardware.PowerOffs.Load())
			}
			require.NotSame(t, first, a.up.Load())
		},
		"no quorum": func(t *testing.T, w *world, g *guest, _ *atomic.Value) {
			w.machines[1].cutPower()
			w.machines[2].cutPower()
			w.awaitPowerOff(2*time.Minute, w.machines[:1])
		},
	} {
		t.Run(name, func(t *testing.T) {
			scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
				status := w.addUPS("")
				w.addDeafKernel()
				g := w.protectedGuest(w.machines[0], mirroredVM, 2)
				if name == "the mains return midway" { // so that the shutdown takes a while
					w.protect(v1.Definition{Name: "deaf", Memory: 2 * mib, Kernel: "deaf"})
				}
				status.Store("OB LB")
				test(t, w, g, status)
				status.Store("OL")
				for _, m := range w.machines {
					m.start()
				}
				w.mustWrite(2*time.Minute, g)
			})
		})
	}
}

func TestUPSOfOneNode(t *testing.T) {
	tier.Long(t)
	scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
		all := w.machines
		w.machines = all[:1]
		status := w.addUPS(", scope: node")
		w.machines = all
		g := w.protectedGuest(all[0], mirroredVM, 2)
		status.Store("OB LB")
		w.awaitPowerOff(time.Minute, all[:1])
		w.mustWrite(3*time.Second, g)
		require.Contains(t, strings.Join(nodetest.Logged(w.runsOn(mirroredVM).up.Load().node), "\n"), "live migration from "+all[0].name)
		require.Zero(t, all[1].hardware.PowerOffs.Load()+all[2].hardware.PowerOffs.Load())
	})
}
