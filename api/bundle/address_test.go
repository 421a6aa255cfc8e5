package bundle

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
)

// network reads the keys of one network.
func network(t *testing.T, keys string) (Network, error) {
	t.Helper()
	d := decoder{}
	b := d.bundle([]byte("networks:\n  - name: lan\n" + keys))
	if len(d.problems) > 0 {
		return Network{}, d.failure()
	}
	return b.Networks[0], nil
}

func TestAddressesOfTheNode(t *testing.T) {
	n, err := network(t, "    addresses: [DHCP, 192.168.1.5/24, 'fd00::5/64']\n    gateway: 192.168.1.1, fe80::1\n    dns: 192.168.1.2\n    vlan: 7\n")
	require.NoError(t, err)
	require.Equal(t, Own{
		Addresses: []netip.Prefix{netip.MustParsePrefix("192.168.1.5/24"), netip.MustParsePrefix("fd00::5/64")}, DHCP: true,
		Gateways: []netip.Addr{netip.MustParseAddr("192.168.1.1"), netip.MustParseAddr("fe80::1")},
		DNS:      []netip.Addr{netip.MustParseAddr("192.168.1.2")}, VLAN: 7,
	}, n.Own)
}

func TestRolesOfANetwork(t *testing.T) {
	for keys, want := range map[string][]Role{
		"":                      {RoleGuests},
		"    addresses: dhcp\n": {RoleManagement, RoleMigration, RoleStorage, RoleHeartbeat, RoleGuests},
		"    addresses: slaac\n    roles: [heartbeat, migration]\n":    {RoleMigration, RoleHeartbeat},
		"    addresses: 10.0.0.1/8\n    roles: [management, guests]\n": {RoleManagement, RoleGuests},
	} {
		n, err := network(t, keys)
		require.NoError(t, err, keys)
		var has []Role
		for _, r := range Roles() {
			if n.Has(r) {
				has = append(has, r)
			}
		}
		require.Equal(t, want, has, keys)
	}
}

func TestAddressesThatCannotBe(t *testing.T) {
	for keys, say := range map[string]string{
		"    addresses: 192.168.1.5\n":                             "length",
		"    addresses: 192.168.1.0/24\n":                          "network itself",
		"    addresses: 192.168.1.255/24\n":                        "broadcast",
		"    addresses: 127.0.0.1/8\n":                             "expected dhcp",
		"    addresses: static\n":                                  "expected dhcp",
		"    addresses: 10.0.0.5/24\n    gateway: 10.0.1.1\n":      "cannot reach",
		"    addresses: dhcp\n    gateway: [10.0.0.1, 10.0.0.2]\n": "found two",
		"    addresses: dhcp\n    gateway: 0.0.0.0\n":              "expected the IP address of a machine",
		"    gateway: 10.0.0.1\n":                                  "add addresses",
		"    roles: [management]\n":                                "add addresses",
		"    roles: [lan]\n":                                       "heartbeat",
	} {
		_, err := network(t, keys)
		require.ErrorContains(t, err, say, keys)
		require.ErrorContains(t, err, ": networks[0].", keys)
	}
}

func TestGuestsStayOffNetworksThatAreNotForThem(t *testing.T) {
	d := decoder{}
	d.bundle([]byte(`networks:
  - name: san
    addresses: 10.0.0.5/24
    roles: storage
vms:
  - name: web
    memory: 64M
    kernel: vmlinuz
    nics: [{network: san}]
`))
	require.Len(t, d.problems, 1)
	require.ErrorContains(t, d.problems[0], "vms[0].nics: bad value: the network san is not for VMs: its roles lack guests")
}

func TestTimeServers(t *testing.T) {
	d := decoder{}
	b := d.bundle([]byte("node:\n  ntp: [pool.ntp.org, 'fd00::1', 10.0.0.1]\n"))
	require.Empty(t, d.problems)
	require.Equal(t, []string{"pool.ntp.org", "fd00::1", "10.0.0.1"}, b.Node.NTP)
	d.bundle([]byte("node:\n  ntp: ['http://time/']\n"))
	require.Len(t, d.problems, 1)
}
