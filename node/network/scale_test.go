package network

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/network/conntrack"
)

// allocated returns the bytes that a function allocates. Its test is not parallel.
func allocated(f func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

func TestRulesShareTheirAddressSets(t *testing.T) {
	b := &bundle.Bundle{AddressSets: []bundle.AddressSet{{Name: "offices"}}, FirewallGroups: []bundle.FirewallGroup{{Name: "web"}}}
	set, group, tagged := &b.AddressSets[0], &b.FirewallGroups[0], Tagged{}
	for i := range bundle.MaxSetAddresses {
		set.Addresses = append(set.Addresses, single(netip.AddrFrom4([4]byte{10, byte(i >> 8), byte(i), 1})))
		tagged["db"] = append(tagged["db"], single(netip.AddrFrom4([4]byte{11, byte(i >> 8), byte(i), 1})))
	}
	for i := range bundle.MaxFirewallRules {
		s, _ := bundle.ParseService(fmt.Sprint("tcp/", 1+i))
		group.In = append(group.In, bundle.FirewallRule{Allow: true, Services: []bundle.Service{s}, Peers: []bundle.Peer{{Set: "offices"}, {Tag: "db"}}})
	}
	m := NewManager(Env{})
	require.Less(t, allocated(func() {
		m.SetFirewall(b)
		m.SetClusterTags(tagged)
	}), 16<<20)
	require.Less(t, allocated(func() { m.SetFirewall(b) }), 1<<20, "each change of ringo.yaml costs this")

	v := &bundle.VM{NICs: []bundle.NIC{{Firewall: []string{"web"}}}}
	for peer, want := range map[string]bool{"10.3.255.1": true, "11.0.0.1": true, "10.0.0.2": false} {
		k := conntrack.Tuple{Remote: conntrack.AddrOf(netip.MustParseAddr(peer)), Protocol: 6, LocalPort: 1000}
		require.Equal(t, want, m.Decide(v, 0, &k, conntrack.In).Allow, peer)
	}
}

func TestAStartAmongManyNATNetworks(t *testing.T) {
	config := "vms: [{name: web, VM, nics: [{network: n0}]}]\nnetworks:\n- {name: lan, addresses: 192.0.2.5/24}\n"
	for i := range 100 {
		config += fmt.Sprintf("- {name: n%d, nat: 10.0.%[1]d.0/24}\n", i)
	}
	n := newNATNode(t, config)
	require.Less(t, allocated(func() { n.plug(0) }), 4<<20)
}

func TestConnectionsAreCopiedOnceForAMigration(t *testing.T) {
	const many = 100_000
	n := newNATNode(t, `firewall-groups: [{name: web, in: [{allow: any}]}]
networks: [{name: lan}]
vms: [{name: web, VM, nics: [{network: lan, firewall: web, connections: 100000}]}]`)
	n.SetFirewall(n.bundle)
	n.plug(0)
	v, message := &n.bundle.VMs[0], make([]byte, 1+many*conntrack.RecordSize)
	for i := range many {
		record := message[1+i*conntrack.RecordSize:]
		binary.BigEndian.PutUint32(record[28:], uint32(i)) // the remote address
	}
	require.NoError(t, n.ExpectConnections(v, message))
	sent := 0
	require.Less(t, allocated(func() {
		for m := range n.Connections(v) {
			sent += len(m) / conntrack.RecordSize
		}
	}), len(message)*3/2)
	require.Equal(t, many, sent)
}
