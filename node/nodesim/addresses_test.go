package nodesim

import (
	"net/http"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/member"
)

// renumber gives some machines other addresses during a power cut of all.
func (w *world) renumber(moved ...*machine) {
	time.Sleep(5 * time.Second)
	for _, m := range w.machines {
		m.cutPower()
	}
	for _, m := range moved {
		m.address = netip.AddrFrom4([4]byte{10, 0, 7, m.address.As4()[3]})
		config := w.admin
		config.Address, config.Node = m.address.String(), m.name
		m.api.Close()
		m.api = client.New(config)
	}
	for _, m := range w.machines {
		m.start()
	}
	time.Sleep(time.Minute)
}

// settledMembers counts the machines that have a lease, and whose present address is in the state.
func (w *world) settledMembers() (n int) {
	for _, m := range w.machines {
		settled, _ := member.Read(m.up.Load().member, func(v agent.View) bool {
			return v.Leased && v.Members[m.name].Addresses[0] == m.address.String()
		})
		if settled {
			n++
		}
	}
	return n
}

func TestOneKnownAddressIsEnoughForAllMembers(t *testing.T) {
	for _, nodes := range []int{3, 5} {
		scenario(t, layout{kind: oneArray, nodes: nodes}, func(t *testing.T, w *world) {
			w.renumber(w.machines[1:]...)
			require.Equal(t, nodes, w.settledMembers())
		})
	}
}

func TestAJoinTellsAMemberWhereTheOthersAre(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
		w.renumber(w.machines...)
		require.Zero(t, w.settledMembers())
		first := v1.JoinCluster{Member: w.machines[0].address.String()}
		for _, m := range w.machines[1:] {
			w.must(m, http.MethodPost, "/v1/cluster/join", first)
		}
		time.Sleep(time.Minute)
		require.Equal(t, 3, w.settledMembers())
		require.ErrorContains(t, w.ask(w.machines[1], http.MethodPost, "/v1/cluster/join", first), "in a cluster already")
	})
}

func TestTheLastNodeLeavesByForceWithItsPoolDisk(t *testing.T) {
	scenario(t, layout{kind: ownDisks, nodes: 3}, func(t *testing.T, w *world) {
		a := w.machines[0]
		g := w.protectedGuest(a, mirroredVM, 3)
		time.Sleep(10 * time.Second)
		leave := v1.LeaveCluster{Force: true}
		require.ErrorContains(t, w.ask(a, http.MethodPost, "/v1/cluster/leave", leave), "its disk", "the cluster answers")
		for _, m := range w.machines[1:] {
			m.cutPower()
		}
		time.Sleep(time.Minute)
		w.must(a, http.MethodPost, "/v1/cluster/leave", leave)
		w.must(a, http.MethodPost, "/v1/cluster", v1.NewCluster{Name: "new"})
		time.Sleep(5 * time.Second)
		w.must(a, http.MethodPost, "/v1/pools/shared/adopt", v1.Adopt{LUNs: []string{"a:sdd"}, Force: true})
		w.must(a, http.MethodPost, "/v1/vms/"+mirroredVM+"/start", nil)
		w.mustWrite(failoverTime, g)
	})
}
