package bundle

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProblemsOfVLANsRoutesAndFirewalls(t *testing.T) {
	const lan, own = "networks: [{name: lan, uplinks: eth0}, ", "networks: [{name: lan, addresses: 10.0.0.1/24, "
	const vm = "]\nvms: [{name: a, memory: 4M, kernel: initrd, nics: [{network: "
	rule := func(text string) string { return "firewall-groups: [{name: g, in: [" + text + "]}]" }
	for text, want := range map[string]string{
		lan + "{name: b, on: lan}]":                                      "networks[1].vlan: missing key: a network on another one needs a VLAN",
		lan + "{name: b, on: lan, vlan: 2, bond: lacp}]":                 "networks[1].bond: bad value: the network uses the uplinks of lan",
		lan + "{name: b, on: wan, vlan: 2}]":                             `network b is on "wan", which networks does not define`,
		lan + "{name: b, on: b, vlan: 2}]":                               "cannot be on itself",
		lan + "{name: b, on: lan, vlan: 2}, {name: c, on: b, vlan: 3}]":  "networks[2].on: bad value: b is on lan itself",
		lan + "{name: b, on: lan, vlan: 2}" + vm + "b, vlan: 3}]}]":      "the network b is VLAN 2",
		lan + "{name: b, on: lan, vlan: 2}" + vm + "b, trunk: 3}]}]":     "the network b is VLAN 2",
		lan + "{name: b}" + vm + "b, firewall: web}]}]":                  `defines no group "web"`,
		lan + "{name: b, uplinks: eth1, bond: static, lacp-rate: fast}]": "lacp-rate: bad value: it is only for LACP",
		lan + "{name: b, routes: 10.8.0.0/16=10.0.0.2}]":                 "routes: bad value: it is for the node's own addresses",

		own + "routes: 10.8.0.0/16}]":                                      "expected a subnet and its router",
		own + "routes: 10.8.0.1/16=10.0.0.2}]":                             "the subnet is 10.8.0.0/16",
		own + "routes: 10.8.0.0/16=10.9.0.2}]":                             "the router 10.9.0.2 is in no network",
		own + "routes: 'fd00::/64=10.0.0.2'}]":                             "the same IP version",
		own + "routes: 0.0.0.0/0=10.0.0.2}]":                               "the key gateway",
		own + "routes: [10.8.0.0/16=10.0.0.2, 10.8.0.0/16 via 10.0.0.3]}]": "has two routes",
		own + "roles: storage, allowed-sources: 10.0.0.2}]":                "roles lack management",

		rule(""):                                        "found no rule",
		rule("{from: 10.0.0.1}"):                        "either allow or deny",
		rule("{allow: tcp, deny: udp}"):                 "either allow or deny",
		rule("{allow: []}"):                             "in[0].allow: bad value: found nothing",
		rule("{allow: tcp, from: }"):                    "in[0].from: bad value: found nothing",
		rule("{allow: tcp, to: 10.0.0.1}"):              "in[0].to: bad value: that end is the guest",
		rule("{allow: 443}"):                            "expected a service such as https, tcp/443",
		rule("{allow: tcp/90-80}"):                      "expected a service",
		rule("{allow: tcp/65536}"):                      "expected a service",
		rule("{allow: gre/1}"):                          "expected a service",
		rule("{allow: tcp, from: 10.0.0.300}"):          "expected an IP address",
		rule("{allow: tcp, from: '::ffff:10.0.0.1'}"):   "write the IPv4 address",
		rule("{allow: tcp, from: 10.0.0.7/24}"):         "the subnet is 10.0.0.0/24, and one host is 10.0.0.7",
		rule("{allow: tcp, from: web}"):                 "the VMs with a tag are tag:web",
		"address-sets: [{name: any, addresses: '::1'}]": "begins with a letter and is not any",
	} {
		_, err := Parse(archiveOf(t, text))
		require.ErrorContains(t, err, want, text)
	}
}

func TestServicesAndPeers(t *testing.T) {
	b, err := Parse(archiveOf(t, "firewall-groups: [{name: g, out: [{allow: 'TCP/80-90, ping, vrrp, proto/4', to: [tag:db, 'fd00::1', 10.0.0.0/24]}, {deny: any, to: [10.0.0.1, any]}]}]"))
	require.NoError(t, err)
	var ranges []ServiceRange
	var peers []string
	rules := b.FirewallGroups[0].Out
	for _, s := range rules[0].Services {
		ranges = append(ranges, s.Ranges...)
	}
	for _, p := range rules[0].Peers {
		peers = append(peers, p.String())
	}
	require.Equal(t, []ServiceRange{{6, 80, 90}, {1, 8, 8}, {58, 128, 128}, {112, 0, 0xFFFF}, {4, 0, 0xFFFF}}, ranges)
	require.Equal(t, []string{"tag:db", "fd00::1", "10.0.0.0/24"}, peers)
	require.Equal(t, FirewallRule{Services: []Service{{Name: "any"}}}, rules[1])
}
