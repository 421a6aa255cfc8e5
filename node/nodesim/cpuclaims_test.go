package nodesim

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/internal/release"
)

// addReserving defines a VM that reserves so much of a node's two CPUs, of which 160 % can be reserved.
func (w *world) addReserving(m *machine, name string, percent int) {
	d := definition(name)
	d.Autostart, d.VCPUs, d.CPUReservation = false, 2, percent
	w.must(m, http.MethodPost, "/v1/vms", d)
}

func (w *world) listed(through *machine, name string) (v v1.ClusterVM) {
	c, _ := client.Get[v1.Cluster](w.t.Context(), through.api, "/v1/cluster")
	for _, x := range c.VMs {
		if x.Name == name {
			v = x
		}
	}
	return v
}

func TestReservationsDecideWhereAVMRuns(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3, lunSize: 16 * mib}, func(t *testing.T, w *world) {
		a, b, c := w.machines[0], w.machines[1], w.machines[2]
		for _, m := range []*machine{a, b} {
			w.addReserving(m, "local-"+m.name, 100)
			w.must(m, http.MethodPost, "/v1/vms/local-"+m.name+"/start", nil)
		}
		w.addReserving(a, "db", 61)
		require.ErrorContains(t, w.ask(a, http.MethodPost, "/v1/vms/db/start", nil), "has 60 % of 160 % left")
		time.Sleep(5 * time.Second)
		w.must(a, http.MethodPost, "/v1/vms/db/protect", v1.Protect{})
		w.must(a, http.MethodPost, "/v1/vms/db/start", nil)
		time.Sleep(5 * time.Second)
		require.Equal(t, c.name, w.listed(a, "db").Node)
		require.ErrorContains(t, w.ask(c, http.MethodPost, "/v1/vms/db/move", v1.Move{To: a.name}), "has 60 % of 160 % left")

		c.cutPower()
		time.Sleep(time.Minute)
		reason := w.listed(a, "db").Status.Reason
		require.Contains(t, reason, "it reserves 61 % of one CPU")
		require.False(t, strings.Contains(reason, "cannot have it"), "the leader knows, and need not try: %s", reason)
		w.must(b, http.MethodPost, "/v1/vms/local-"+b.name+"/stop", nil)
		time.Sleep(20 * time.Second)
		db := w.listed(a, "db")
		require.Equal(t, []string{b.name, v1.StateRunning}, []string{db.Node, db.State})
	})
}

func TestFailoverCapacityKeepsRoomForReservations(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3, lunSize: 16 * mib}, func(t *testing.T, w *world) {
		a, b := w.machines[0], w.machines[1]
		w.must(a, http.MethodPut, "/v1/cluster/failover", v1.Failover{Nodes: 1})
		for _, name := range []string{"one", "two", "three"} {
			w.addReserving(a, name, 100)
			w.must(a, http.MethodPost, "/v1/vms/"+name+"/protect", v1.Protect{})
		}
		w.must(a, http.MethodPost, "/v1/vms/one/start", nil)
		w.must(a, http.MethodPost, "/v1/vms/two/start", nil)
		time.Sleep(5 * time.Second)
		require.ErrorContains(t, w.ask(b, http.MethodPost, "/v1/vms/three/start", nil), "it reserves 100 % of one CPU")

		for _, m := range w.machines {
			if m.name != w.listed(a, "one").Node && m.name != w.listed(a, "two").Node {
				w.addReserving(m, "local", 100)
				require.ErrorContains(t, w.ask(m, http.MethodPost, "/v1/vms/local/start", nil), "failover capacity")
			}
		}
	})
}

func TestTheKeysOfProcessorsAndCOM2WaitForTheUpgrade(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3, lunSize: 16 * mib, level: release.Level04}, func(t *testing.T, w *world) {
		a := w.machines[0]
		w.addReserving(a, "local", 0)
		w.addReserving(a, "ha", 0)
		w.must(a, http.MethodPost, "/v1/vms/ha/protect", v1.Protect{})
		for _, name := range []string{"local", "ha"} {
			for key, value := range map[string]string{"cores-per-socket": "1", "cpu-reservation": "5", "cpu-pins": "0", "second-serial-port": "true"} {
				err := w.ask(a, http.MethodPatch, "/v1/vms/"+name, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: key, Value: value}}})
				require.ErrorContains(t, err, key)
				require.ErrorContains(t, err, "0.5")
			}
		}
	})
}

func TestNoRebootLeavesAVMOffForLackOfRoom(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 1, lunSize: 16 * mib}, func(t *testing.T, w *world) {
		a := w.machines[0]
		for _, name := range []string{"db", "web"} {
			w.addReserving(a, name, 60)
			w.must(a, http.MethodPost, "/v1/vms/"+name+"/start", nil)
		}
		set := func(key, value string) {
			w.must(a, http.MethodPatch, "/v1/vms/web", v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: key, Value: value}}})
		}
		refuses := func(why string) {
			err := w.ask(a, http.MethodPost, "/v1/vms/web/reboot", v1.GuestShutdown{Force: true})
			require.ErrorContains(t, err, "was not rebooted")
			require.ErrorContains(t, err, why)
			require.Equal(t, v1.StateRunning, w.listed(a, "web").State)
		}
		set("cpu-reservation", "101")
		refuses("has 100 % of 160 % left")

		set("cpu-reservation", "60")
		node, err := client.Get[v1.Node](t.Context(), a.api, "/v1/node")
		require.NoError(t, err)
		set("memory", fmt.Sprint(node.Memory.Total>>20, "M"))
		refuses("memory")
	})
}
