package node_test

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/packet"
	vswitch "ringo/network/switch"
	"ringo/node"
	"ringo/node/migration"
	"ringo/node/network"
	"ringo/node/nodetest"
)

const groups = `firewall-groups:
- {name: db, tags: [db], log: true, in: [{allow: udp/53, from: [admins, tag:web]}], out: [{deny: any}]}
- {name: strict, in: [{deny: udp, from: 10.0.0.9}]}
address-sets: [{name: admins, addresses: [10.0.0.8/29]}]
`

var guestMAC, guestIP = ether.MAC{2, 0, 0, 0, 0, 7}, netip.MustParseAddr("10.0.0.2")

// filtered is a node whose first network has a VM with guestMAC, and a port for its peers.
type filtered struct {
	server
	guest, peers *vswitch.Port
}

func newFiltered(t *testing.T, n *node.Node) filtered {
	synctest.Wait()
	w := n.Networks.List()[0]
	f := filtered{server: server{n, t}, guest: w.Ports()[0]}
	f.guest.Connect(&nettest.Sink{Takes: nettest.All})
	var err error
	f.peers, err = w.Add(vswitch.PortConfig{})
	require.NoError(t, err)
	f.peers.Connect(&nettest.Sink{Takes: nettest.All})
	return f
}

// passes sends a datagram between the guest's port 53 and a port of a peer.
func (f filtered) passes(inbound bool, peer string, port uint16) bool {
	from := f.guest
	to := f.peers
	macs := [2]ether.MAC{guestMAC, {2, 9}}
	ips := [2]netip.Addr{guestIP, netip.MustParseAddr(peer)}
	ports := [2]uint16{53, port}
	if inbound {
		from, to = to, from
		slices.Reverse(macs[:])
		slices.Reverse(ips[:])
		slices.Reverse(ports[:])
	}
	before := to.Stats().Received.Frames
	udp := nettest.Datagram(ips[0], ips[1], ports[0], ports[1], binary.BigEndian.AppendUint16(nil, port))
	from.Send([]ether.Frame{nettest.Frame(nettest.Ethernet(macs[1], macs[0], packet.TypeIPv4, nettest.IP(ips[0], ips[1], 0, nettest.UDP, nil, udp)))})
	return to.Stats().Received.Frames > before
}

// allowed tries four peers, and lists the ones that reach the guest.
func (f filtered) allowed() (peers []string) {
	for _, p := range []string{"10.0.0.3", "10.0.0.4", "10.0.0.9", "10.0.0.10"} {
		if f.passes(true, p, 1000) {
			peers = append(peers, strings.TrimPrefix(p, "10.0.0."))
		}
	}
	return peers
}

func TestGroupsApplyByTagAndByName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := nodetest.Load(t, 64*mib, groups+`networks: [{name: lan}]
vms:
- {name: db, memory: 8M, kernel: talk, tags: [x], nics: [{network: lan, mac: '02:00:00:00:00:07'}]}
- {name: web, memory: 8M, kernel: talk, tags: [web], nics: [{network: lan, addresses: 10.0.0.3}]}`)
		db := n.VMs.List()[0]
		require.NoError(t, db.Start())
		f, heap := newFiltered(t, n), db.HostMemory().Used()
		require.Equal(t, []string{"3", "4", "9", "10"}, f.allowed())

		f.change("tags: [x]", "tags: [y, db]")
		require.Equal(t, []string{"3", "9", "10"}, f.allowed())
		require.Greater(t, db.HostMemory().Used(), heap+mib)
		f.change("addresses: 10.0.0.3", "addresses: 10.0.0.4")
		require.Equal(t, []string{"4", "9", "10"}, f.allowed())
		n.Networks.SetClusterTags(network.Tagged{"web": {netip.MustParsePrefix("10.0.0.3/32")}})
		f.change("network: lan, mac", "network: lan, firewall: [strict], mac")
		require.Equal(t, []string{"3", "4", "10"}, f.allowed())
		require.Equal(t, []uint64{4}, n.Networks.FirewallGroups()[0].InHits, "each connection once")
		require.Contains(t, strings.Join(nodetest.Logged(n), "\n"),
			"VM db: NIC 0: the firewall has dropped inbound UDP from 10.0.0.4:1000 to 10.0.0.2:53: the rules do not allow it")
		require.ErrorContains(t, nodetest.Replace(t, n, "name: strict", "name: other"), `defines no group "strict"`)
		require.ErrorContains(t, nodetest.Replace(t, n, "name: admins", "name: other"), "rule 1 of the group db names admins")

		f.change("firewall: [strict], ", "", "[y, db]", "[y]")
		require.Len(t, f.allowed(), 4)
		require.Equal(t, heap, db.HostMemory().Used())
	})
}

func TestAFirewallIsChargedToItsVM(t *testing.T) {
	_, n := nodetest.Load(t, 64*mib, groups+`networks: [{name: lan}]
vms: [{name: db, memory: 8M, kernel: talk, tags: [db], nics: [{network: lan, connections: 1048576}]}]`)
	require.ErrorContains(t, n.VMs.List()[0].Start(), "to track 1048576 connections")
	require.Empty(t, n.Networks.List()[0].Ports())
}

func TestConnectionsFollowAMigration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const nics, many = `nics: [{network: lan, mac: "02:00:00:00:00:07", firewall: [db], connections: 60000}]`, 40_000
		first := nodetest.WithPool(t, groups+strings.Replace(nodetest.Source, "nics: [{network: lan}]", nics, 1), "web")
		second := nodetest.WithPool(t, groups+nodetest.Destination)
		require.NoError(t, first.VMs.List()[0].Start())
		source := newFiltered(t, first)
		for port := range uint16(many) {
			require.True(t, source.passes(true, "10.0.0.9", port))
		}
		require.NoError(t, first.Migrations.Migrate(t.Context(), "web", nodetest.Dialer(second, nil), migration.Options{}))
		destination := newFiltered(t, second)
		for port := range uint16(many + 1) {
			require.Equal(t, port < many, destination.passes(false, "10.0.0.9", port))
		}
		time.Sleep(time.Minute)
		require.False(t, destination.passes(false, "10.0.0.9", 1))
	})
}

func TestAVMKeepsItsFirewallWhileItsGroupChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := nodetest.Load(t, 64*mib, groups+`networks: [{name: lan}]
vms: [{name: db, memory: 8M, kernel: talk, tags: [db, x], nics: [{network: lan, mac: '02:00:00:00:00:07'}]}]`)
		require.NoError(t, n.VMs.List()[0].Start())
		f := newFiltered(t, n)
		require.True(t, f.passes(true, "10.0.0.9", 1000))
		for _, change := range [][]string{
			{"tags: [db]", "tags: [sql]", "[db, x]", "[sql, x]"},
			{"[sql, x]", "[x]", "network: lan, mac", "network: lan, firewall: [db], mac"},
			{"[x]", "[sql]", "firewall: [db], ", ""},
		} {
			f.change(change...)
			require.True(t, f.passes(false, "10.0.0.9", 1000), "%s: the table was dropped with the filter", change)
		}
	})
}

func TestANewGroupTakesNoMemoryThatTheNodeLacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := nodetest.Load(t, 64*mib, groups+`networks: [{name: lan}]
vms: [{name: db, memory: 8M, kernel: talk, tags: [x], nics: [{network: lan, mac: '02:00:00:00:00:07', connections: 1048576}]}]`)
		db := n.VMs.List()[0]
		require.NoError(t, db.Start())
		f := newFiltered(t, n)
		f.change("tags: [x]", "tags: [db]")
		require.Equal(t, []string{"9", "10"}, f.allowed())
		require.Less(t, db.HostMemory().Used(), uint64(16*mib))
		require.Contains(t, n.Problems()[0].Text, "tracks only 16384 of its 1048576 connections")
	})
}
