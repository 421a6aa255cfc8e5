package node_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
	vswitch "ringo/network/switch"
	"ringo/node"
	"ringo/node/health"
	"ringo/node/network"
	"ringo/node/nodetest"
)

// bonded is a node with a network on two NICs, and a port there.
type bonded struct {
	*node.Node
	t    *testing.T
	mac  ether.MAC
	port *vswitch.Port
	got  nettest.Sink
}

func newBonded(t *testing.T, id byte, nics [2]*nodetest.Patch, keys string) *bonded {
	m := nodetest.NewMachine(t, 64<<20)
	for i, p := range nics {
		m.Host.NICs = append(m.Host.NICs, network.NIC{Name: fmt.Sprint("eth", i), MAC: ether.MAC{2, 0, 0, 0, id, byte(i)}, Link: p})
	}
	n, err := m.NewNode(t, "networks: [{name: lan, uplinks: [eth0, eth1], "+keys+"}]")
	require.NoError(t, err)
	b := &bonded{Node: n, t: t, mac: ether.MAC{2, 0, 0, 1, 0, id}, got: nettest.Sink{Takes: nettest.All}}
	b.port, err = n.Networks.List()[0].Add(vswitch.PortConfig{MAC: b.mac})
	require.NoError(t, err)
	b.port.Connect(&b.got)
	return b
}

// reaches sends frames of 32 flows, and counts those that arrive.
func (b *bonded) reaches(to *bonded) int {
	to.got.Take()
	for flow := range byte(32) {
		b.port.Send([]ether.Frame{nettest.Frame(nettest.Ethernet(ether.MAC{3, 0, 0, 0, 0, flow}, b.mac, 0x88B5, make([]byte, 50)))})
	}
	return len(to.got.Take())
}

// after lets time pass, and checks the members' states and the beginnings of the problems.
func (b *bonded) after(d time.Duration, states string, problems ...string) {
	b.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	m := b.Networks.List()[0].Bond().Members
	require.Equal(b.t, states, fmt.Sprint(m[0].State, " ", m[1].State))
	got := b.Problems()
	require.Len(b.t, got, len(problems))
	for i, p := range got {
		require.Equal(b.t, health.Bond, p.Kind)
		require.Contains(b.t, p.Text, "the network lan "+problems[i])
		require.Equal(b.t, 1, b.logged(strings.TrimPrefix(p.Text, "the ")))
	}
}

func (b *bonded) logged(text string) (n int) {
	for _, e := range b.Log.Since(0) {
		n += strings.Count(e.Text, text)
	}
	return n
}

func TestBondOfLACP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := nodetest.Patches()
		a, b := newBonded(t, 1, here, "bond: lacp, lacp-rate: fast"), newBonded(t, 2, there, "bond: lacp")
		a.after(time.Second, "negotiating negotiating")
		require.Zero(t, a.reaches(b))
		a.after(time.Minute, "active active")
		require.Equal(t, 32, a.reaches(b))
		for i, m := range a.Networks.List()[0].Bond().Members {
			require.Greater(t, m.Stats.Received.Frames, uint64(4))
			require.Equal(t, ether.MAC{2, 0, 0, 0, 2, 0}, m.Partner.System)
			require.EqualValues(t, i+1, m.Partner.Port)
		}

		here[0].Pull(true)
		require.Equal(t, 32, a.reaches(b), "at once")
		a.after(15*time.Second, "down active", "does not use eth0: it has no link")
		here[0].Pull(false)
		a.after(10*time.Second, "active active")
		require.Equal(t, 1, a.logged("its uplinks are in order again"))

		there[1].Lossy.Store(true)
		a.after(15*time.Second, "active no-partner", "does not use eth1: it has a link, but no LACPDUs arrive")
		b.after(0, "active negotiating", "does not use eth1: the switch has not taken it")
		require.Equal(t, []int{32, 32}, []int{a.reaches(b), b.reaches(a)})
		there[1].Lossy.Store(false)
		a.after(10*time.Second, "active active")

		require.NoError(t, b.VMs.ShutDown(t.Context()))
		a.after(time.Minute, "active active") // its pools are still open
	})
}

// One end is set to LACP, and the other is not.
func TestBondFallsBackAndWarns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := nodetest.Patches()
		a, b := newBonded(t, 1, here, "bond: lacp"), newBonded(t, 2, there, "mtu: 1500")
		a.after(3*time.Second, "active no-partner")
		require.Equal(t, []int{32, 32}, []int{a.reaches(b), b.reaches(a)})
		a.after(time.Minute, "active no-partner", "has no LACP partner and falls back to active-backup")
		b.after(0, "active standby", "gets LACPDUs on eth0, eth1 but is not set to LACP")
		require.NoError(t, a.Close())
		b.after(100*time.Second, "active standby")
	})
}

func TestBondLeavesOutASmallMTU(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := nodetest.Patches()
		here[1].MTU = 9000
		here[0].Down.Store(true) // or the partner might choose it, and the node would follow
		a, _ := newBonded(t, 1, here, "bond: lacp, mtu: 9000"), newBonded(t, 2, there, "bond: lacp")
		time.Sleep(5 * time.Second)
		here[0].Pull(false)
		a.after(time.Minute, "standby active", "does not use eth0: its MTU of 1500 is less than the network's")
	})
}

func TestStaticPortChannel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := nodetest.Patches()
		announced := &nettest.Sink{Takes: nettest.All}
		there[0].Connect(announced)
		a := newBonded(t, 1, here, "bond: active-backup")
		stray := []ether.Frame{nettest.Frame(nettest.Ethernet(a.mac, ether.MAC{2, 9}, 0x88B5, make([]byte, 50)))}
		learned := false
		for announced.Take(); !learned; { // a switch that floods
			there[1].Send(stray)
			a.after(time.Second, "active standby")
			for _, f := range announced.Take() {
				learned = learned || ether.MAC(f.Data[6:]) == a.mac
			}
		}
		a.after(5*time.Minute, "active standby")
		for range 25 {
			there[1].Send(stray)
			time.Sleep(time.Second)
		}
		a.after(0, "active standby", "loses frames that arrive on the standby uplink eth1")
		a.after(3*time.Minute, "active standby")
	})
}
