package bundle

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

const besideNAT = `networks:
  - {name: san, addresses: 10.9.0.5/24, gateway: 10.9.0.1, roles: storage}
  - {name: bmc, addresses: 10.1.0.5/24}
  - {name: lan, addresses: 192.0.2.5/24, gateway: 192.0.2.1}
  - {name: old, nat: 172.16.0.0/16, forwards: tcp/80=www}
  - name: lab
`

func TestNAT(t *testing.T) {
	var d decoder
	b := d.bundle([]byte(besideNAT + "    forwards: TCP/2222 = web:22, udp/443=192.168.50.10\n    nat: 192.168.50.0/24\n"))
	require.Empty(t, d.problems)
	n := b.Networks[4].NAT
	require.Equal(t, "192.168.50.1 [tcp/2222=web:22 udp/443=192.168.50.10:443]", fmt.Sprint(n.Gateway(), n.Forwards))
	require.Equal(t, []string{"lan", "bmc", ""}, []string{n.WayOut(b.Networks), n.WayOut(b.Networks[:2]), n.WayOut(b.Networks[:1])})

	d.bundle([]byte(besideNAT + "    nat: 192.168.50.0/24\n    nat-via: bmc\n    forwards: tcp/80=www\n"))
	require.Empty(t, d.problems, "the port of another address")
}

func TestNATThatCannotBe(t *testing.T) {
	const nat = "    nat: 192.168.50.0/24\n"
	for keys, say := range map[string]string{
		"    nat: true\n":                                 "such as 192.168.50.0/24",
		"    nat: fd00::/64\n":                            "IPv4 subnet",
		"    nat: 169.254.0.0/24\n":                       "IPv4 subnet",
		"    nat: 10.0.0.0/8\n":                           "from 16 to 30",
		"    nat: 192.168.50.1/24\n":                      "the subnet is 192.168.50.0/24",
		"    nat: 10.9.0.0/25\n":                          "overlaps the node's 10.9.0.5/24 on network san",
		"    nat: 172.16.5.0/24\n":                        "overlaps 172.16.0.0/16 of network old",
		"    nat-via: lan\n":                              "add nat",
		"    forwards: tcp/22=web\n":                      "add nat",
		"    on: old\n    vlan: 5\n":                      "old has NAT",
		"    uplinks: eth0\n" + nat:                       "private to its node",
		"    on: lan\n    vlan: 5\n" + nat:                "private to its node",
		"    addresses: dhcp\n" + nat:                     "only the gateway",
		"    dns: 192.0.2.1\n" + nat:                      "set it there",
		"    nat-via: wan\n" + nat:                        "does not define",
		"    nat-via: old\n" + nat:                        "no IPv4 address on network old",
		"    nat-via: san\n" + nat:                        "only for the node's storage",
		"    forwards: 2222=web:22\n" + nat:               "such as tcp/2222=web:22",
		"    forwards: gre/1=web\n" + nat:                 "such as",
		"    forwards: tcp/22=web:0\n" + nat:              "such as",
		"    forwards: tcp/22=192.168.50.300\n" + nat:     "such as",
		"    forwards: tcp/443=web\n" + nat:               "the node uses tcp/443",
		"    forwards: udp/7443=web\n" + nat:              "the node uses udp/7443",
		"    forwards: tcp/10022=web:22\n" + nat:          "ports 10000 to 23999",
		"    forwards: tcp/22=web, tcp/22=db\n" + nat:     "two forwards",
		"    forwards: tcp/80=web\n" + nat:                "network old forwards tcp/80",
		"    forwards: tcp/22=192.168.51.10\n" + nat:      "from 192.168.50.2 to 192.168.50.254",
		"    forwards: [tcp/22=192.168.50.1:443]\n" + nat: "from 192.168.50.2",
	} {
		var d decoder
		d.bundle([]byte(besideNAT + keys))
		require.Len(t, d.problems, 1, keys)
		require.ErrorContains(t, d.problems[0], say, keys)
		require.Equal(t, 7, d.problems[0].Line, keys)
	}
	var d decoder
	d.bundle([]byte(besideNAT + nat + "vms: [{name: web, memory: 64M, kernel: vmlinuz, nics: [{network: lab, vlan: 5}]}]"))
	require.ErrorContains(t, d.problems, "remove the NIC's vlan")
}
