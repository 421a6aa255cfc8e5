package bundle

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
)

const keyOfAnn = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIBv ann@pc"

// cloudVM is a VM on a network with a key more.
func cloudVM(t *testing.T, lines string) (*VM, error) {
	b, err := Parse(archiveOf(t, "networks: [{name: lan}]\nvms:\n- name: web_1\n  memory: 2M\n  kernel: initrd\n"+lines))
	if err != nil {
		return nil, err
	}
	return &b.VMs[0], nil
}

func TestCloudInit(t *testing.T) {
	v, err := cloudVM(t, `  nics: [{network: lan, addresses: 10.0.0.0/24}]
  cloud-init:
    hostname: web.example.org
    ssh-keys: `+keyOfAnn+`
    password: $6$salt$hash/.
    address: 10.0.0.7/24, fd00::7/64
    gateway: [10.0.0.1, fe80::1]
    dns: 9.9.9.9
`)
	require.ErrorContains(t, err, "found the address fd00::7, which the addresses of nics[0] do not allow")
	require.Nil(t, v)
	v, err = cloudVM(t, `  nics: [{network: lan}]
  cloud-init:
    hostname: web.example.org
    ssh-keys: `+keyOfAnn+`
    password: $6$salt$hash/.
    address: 10.0.0.7/24, fd00::7/64
    gateway: [10.0.0.1, fe80::1]
    dns: 9.9.9.9
`)
	require.NoError(t, err)
	require.Equal(t, "ringo-2", v.Machine)
	require.Equal(t, &CloudInit{
		Hostname: "web.example.org", SSHKeys: []string{keyOfAnn}, Password: "$6$salt$hash/.",
		Addresses: []netip.Prefix{netip.MustParsePrefix("10.0.0.7/24"), netip.MustParsePrefix("fd00::7/64")},
		Gateways:  []netip.Addr{netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("fe80::1")},
		DNS:       []netip.Addr{netip.MustParseAddr("9.9.9.9")},
	}, v.CloudInit)

	// The guest's host name is the VM's name, made valid where needed.
	v, err = cloudVM(t, "  cloud-init:\n")
	require.NoError(t, err)
	require.Equal(t, &CloudInit{Hostname: "web-1"}, v.CloudInit)

	v, err = cloudVM(t, "  cloud-init:\n    user-data: |\n      #cloud-config\n      packages: [nginx]\n    meta-data-file: initrd\n")
	require.NoError(t, err)
	require.Equal(t, &CloudInit{UserData: Document{Text: "#cloud-config\npackages: [nginx]\n"}, MetaData: Document{File: "initrd"}}, v.CloudInit)
	require.Contains(t, v.Files(), "initrd")
}

// TestGatewayOutsideNetwork: that takes an address of the same family without a network.
func TestGatewayOutsideNetwork(t *testing.T) {
	for _, c := range []struct{ address, gateway, problem string }{
		{"203.0.113.7/32", "198.51.100.1", ""},
		{"2001:db8::7/128", "2001:db8:1::1", ""},
		{"203.0.113.7/24", "198.51.100.1", "the length /32"},
		{"2001:db8::7/32", "198.51.100.1", "the length /32"},
		{"203.0.113.7/32", "2001:db8:1::1", "the length /128"},
	} {
		_, ofNode := network(t, "    addresses: "+c.address+"\n    gateway: "+c.gateway+"\n")
		_, ofVM := cloudVM(t, "  nics: [{network: lan}]\n  cloud-init:\n    address: "+c.address+"\n    gateway: "+c.gateway+"\n")
		for _, err := range []error{ofNode, ofVM} {
			if c.problem == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, c.problem)
			}
		}
	}
}

func TestProblemsOfCloudInit(t *testing.T) {
	const nic = "  nics: [{network: lan}]\n"
	for lines, want := range map[string]string{
		"  cloud-init: {user-data: {packages: [nginx]}}":                            "found a mapping, expected a text; write |",
		"  cloud-init: {user-data: ''}":                                             "leave the key out",
		"  cloud-init: {user-data: a, user-data-file: initrd}":                      "user-data and user-data-file; give one of them",
		"  cloud-init: {user-data-file: none}":                                      `no such file in the bundle: "none"`,
		"  cloud-init: {user-data: a, password: $6$a$b}":                            "found user-data and password; say it in the former alone",
		"  cloud-init: {meta-data-file: initrd, hostname: a}":                       "found meta-data-file and hostname",
		"  cloud-init: {password: secret}":                                          "openssl passwd -6",
		"  cloud-init: {hostname: a_b}":                                             `found "a_b", expected a host name`,
		"  cloud-init: {ssh-keys: [id.pub]}":                                        `ssh-keys[0]: bad value: found "id.pub", expected a public key`,
		"  cloud-init: {ssh-keys: ['-----BEGIN OPENSSH PRIVATE KEY-----']}":         "found a private key",
		"  cloud-init: {address: 10.0.0.1/24}":                                      "has no NIC",
		nic + "  cloud-init: {address: 10.0.0.1}":                                   "with the length of its network",
		nic + "  cloud-init: {address: 10.0.1.1/24, gateway: 10.0.0.2}":             "found the gateway 10.0.0.2, which is in no network of address",
		nic + "  cloud-init: {address: 10.0.0.1/24, gateway: [10.0.0.2, 10.0.0.3]}": "expected one gateway",
		nic + "  cloud-init: {dns: dns.example.org}":                                "expected an IP address such as",
		"  disks: [" + "{ram: 1M}, {ram: 1M}, {ram: 1M}, {ram: 1M}, {ram: 1M}, {ram: 1M}, {ram: 1M}, {ram: 1M}," +
			"{ram: 1M}, {ram: 1M}, {ram: 1M}, {ram: 1M}, {ram: 1M}, {ram: 1M}, {ram: 1M}, {ram: 1M}]\n  cloud-init:\n": "takes the place of a disk",
		"  machine: ringo-1\n  cloud-init:\n": "ringo-1 has no disks",
	} {
		_, err := cloudVM(t, lines)
		require.ErrorContains(t, err, want, lines)
		require.NotContains(t, err.Error(), "secret")
	}
}
