package network

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/packet"
	"ringo/node/admission"
)

// rawGuest is a NIC whose frames the test makes and reads itself.
type rawGuest struct {
	ether.Link
	mac ether.MAC
	got *nettest.Sink
}

// plugAll plugs in the first NIC of each VM of a ringo.yaml.
func plugAll(t *testing.T, config string, nics ...NIC) (*natNode, map[string]rawGuest) {
	n, guests := newNATNode(t, config, nics...), map[string]rawGuest{}
	n.SetFirewall(n.bundle)
	for i := range n.bundle.VMs {
		v := &n.bundle.VMs[i]
		nic, err := n.Plug(v, 0, false, n.env.Memory.Account(admission.Network), nil)
		require.NoError(t, err)
		t.Cleanup(func() { _ = nic.Link.Close() })
		g := rawGuest{nic.Link, nic.MAC, &nettest.Sink{Takes: nettest.All}}
		g.Connect(g.got)
		guests[v.Name] = g
	}
	return n, guests
}

func frameOf(to, from ether.MAC, ip []byte) []byte {
	if ip[0]>>4 == 6 {
		return nettest.Ethernet(to, from, packet.TypeIPv6, ip)
	}
	return nettest.Ethernet(to, from, packet.TypeIPv4, ip)
}

// reaches reports whether a SYN for port 5432 gets from one guest to another.
func (g rawGuest) reaches(to rawGuest, source, destination netip.Addr) bool {
	syn := []byte{0x9C, 0x40, 0x15, 0x38, 12: 5 << 4, 2, 19: 0}
	to.got.Take()
	g.Send([]ether.Frame{nettest.Frame(frameOf(to.mac, g.mac, nettest.IP(source, destination, 0, nettest.TCP, nil, syn)))})
	return len(to.got.Take()) > 0
}

func (g rawGuest) reachesOnLink(to rawGuest) bool {
	return g.reaches(to, linkLocalOf(g.mac), linkLocalOf(to.mac))
}

func TestATagStandsForItsVMsLinkLocalAddressesAlone(t *testing.T) {
	_, g := plugAll(t, `
networks: [{name: lan}]
firewall-groups:
  - {name: db, tags: db, in: [{allow: tcp/5432, from: "tag:web"}]}
  - {name: open, tags: open, in: [{deny: any, from: "tag:bad"}, {allow: any}]}
vms:
  - {name: db, VM, tags: db, nics: [{network: lan}]}
  - {name: open, VM, tags: open, nics: [{network: lan}]}
  - {name: web, VM, tags: web, nics: [{network: lan, addresses: [10.0.0.3, "fe80::/64"]}]}
  - {name: bad, VM, tags: bad, nics: [{network: lan, addresses: 10.0.0.4}]}
`)
	require.True(t, g["web"].reachesOnLink(g["db"]))
	require.False(t, g["bad"].reachesOnLink(g["db"]))
	require.True(t, g["web"].reachesOnLink(g["open"]))
	require.False(t, g["bad"].reachesOnLink(g["open"]))
}

func TestAPriorityPutsAGroupFirst(t *testing.T) {
	n, g := plugAll(t, `
networks: [{name: lan}]
firewall-groups:
  - {name: db, in: [{allow: tcp/5432}]}
  - {name: late, tags: late, in: [{deny: any}]}
  - {name: mail, tags: late, in: [{allow: tcp/25}, {deny: any}]}
  - {name: quarantine, tags: quarantine, priority: 1, in: [{deny: any}]}
vms:
  - {name: one, VM, tags: late, nics: [{network: lan, firewall: db}]}
  - {name: two, VM, tags: quarantine, nics: [{network: lan, firewall: db}]}
  - {name: client, VM, nics: [{network: lan}]}
`)
	require.True(t, g["client"].reachesOnLink(g["one"]))
	require.Equal(t, []Override{{Group: "late", By: "db"}}, n.OverridesOf(&n.bundle.VMs[0]))
	require.False(t, g["client"].reachesOnLink(g["two"]))
	require.Empty(t, n.OverridesOf(&n.bundle.VMs[1]))
}

func TestOnlyARouterLeavesWithThePriorityOfHeartbeats(t *testing.T) {
	here, there := nettest.Cable()
	wire := &nettest.Sink{Takes: nettest.All}
	there.Connect(wire)
	_, guests := plugAll(t, `
networks: [{name: lan, uplinks: eth0}, {name: guests, on: lan, vlan: 40}]
vms:
  - {name: web, VM, nics: [{network: guests}]}
  - {name: router, VM, nics: [{network: guests, network-control: true}]}
`, NIC{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 0, 5}, Link: here})
	const ecn = 1
	leaves := func(vm, address string, pcp, dscp byte) []byte {
		a := netip.MustParseAddr(address)
		ip := nettest.IP(a, a.Next(), 0, nettest.UDP, nil, nettest.Datagram(a, a.Next(), 5001, 5001, make([]byte, 1400)))
		class := dscp<<2 | ecn
		if a.Is6() {
			ip[0], ip[1] = 6<<4|class>>4, class<<4
		} else {
			ip[1], ip[10], ip[11] = class, 0, 0
			sum := ^nettest.Sum(ip[:20])
			ip[10], ip[11] = byte(sum>>8), byte(sum)
		}
		g := guests[vm]
		g.Send([]ether.Frame{nettest.Frame(nettest.Tag(frameOf(ether.MAC{2, 9}, g.mac, ip), uint16(pcp)<<13))})
		frames := slices.DeleteFunc(wire.Take(), func(f nettest.Got) bool { return len(f.Data) < 1400 })
		require.Len(t, frames, 1)
		ip = frames[0].Data[18:]
		class = ip[0]<<4 | ip[1]>>4
		if a.Is4() {
			class = ip[1]
			require.EqualValues(t, 0xFFFF, nettest.Sum(ip[:20]))
		}
		require.EqualValues(t, ecn, class&3)
		return []byte{frames[0].Data[14] >> 5, class >> 2}
	}
	for _, address := range []string{"10.0.40.2", "fd00::2"} {
		require.Equal(t, []byte{5, 40}, leaves("web", address, 7, 48))
		require.Equal(t, []byte{5, 40}, leaves("web", address, 6, 63))
		require.Equal(t, []byte{4, 46}, leaves("web", address, 4, 46))
		require.Equal(t, []byte{7, 48}, leaves("router", address, 7, 48))
	}
}

func TestGuestsInTheVLANOfStorageAreAProblem(t *testing.T) {
	n, _ := plugAll(t, `
networks:
  - {name: lan, uplinks: eth0}
  - {name: storage, on: lan, vlan: 30, addresses: 10.0.30.11/24, roles: [storage, heartbeat]}
  - {name: typo, on: lan, vlan: 30}
  - {name: dmz, on: lan, vlan: 40}
vms:
  - {name: tagged, VM, nics: [{network: lan, vlan: 30}]}
  - {name: trunk, VM, nics: [{network: lan, trunk: 20-39}]}
  - {name: web, VM, nics: [{network: dmz}]}
`, newWire().nic())
	problems := n.sharedVLANProblems()
	require.Len(t, problems, 3)
	require.Subset(t, n.Problems(), problems)
	for i, who := range []string{"the network typo", "the VM tagged", "the VM trunk"} {
		require.Contains(t, problems[i].Text, who+" is in the VLAN of the network storage")
	}
}
