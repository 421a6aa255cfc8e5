package cloudinit

import (
	"bytes"
	"errors"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"ringo/api/bundle"
)

const mac = "52:54:00:12:34:56"

// files returns the text of each file that an image holds, which begins a sector and ends at
// the first zero.
func files(t *testing.T, c *bundle.CloudInit) (user, meta, network string) {
	t.Helper()
	image, err := Disk(&bundle.VM{Name: "web", CloudInit: c}, []string{mac, "02:00:00:00:00:01", "02:00:00:00:00:02", "02:00:00:00:00:03"}, func(name string) ([]byte, error) { return []byte("file " + name), nil })
	require.NoError(t, err)
	var all []string
	for at := 21 * 2048; at < len(image); at += 2048 {
		text, _, _ := bytes.Cut(image[at:], []byte{0})
		all = append(all, string(text))
	}
	if len(all) == 2 {
		return all[1], all[0], ""
	}
	require.Len(t, all, 3)
	return all[2], all[0], all[1]
}

func parse(t *testing.T, text string) map[string]any {
	t.Helper()
	m := map[string]any{}
	require.NoError(t, yaml.Load([]byte(text), &m))
	return m
}

func TestShortForms(t *testing.T) {
	// Texts that mean something else in YAML when they are not quoted.
	key := "ssh-ed25519 AAAA: # 'ann' {"
	c := &bundle.CloudInit{
		Hostname: "1e3", SSHKeys: []string{key}, Password: "$6$a$b",
		Addresses: []netip.Prefix{netip.MustParsePrefix("10.0.0.7/24"), netip.MustParsePrefix("fd00::7/64")},
		Gateways:  []netip.Addr{netip.MustParseAddr("fe80::1"), netip.MustParseAddr("10.0.0.1")},
		DNS:       []netip.Addr{netip.MustParseAddr("::1")},
	}
	user, meta, network := files(t, c)
	require.Equal(t, "#cloud-config\n", user[:14])
	require.Equal(t, map[string]any{"password": "$6$a$b", "chpasswd": map[string]any{"expire": false}}, parse(t, user))
	m := parse(t, meta)
	require.Equal(t, "1e3", m["local-hostname"])
	require.Equal(t, []any{key}, m["public-keys"])
	require.Equal(t, map[string]any{"version": 2, "ethernets": map[string]any{"eth0": map[string]any{
		"match": map[string]any{"macaddress": mac}, "set-name": "eth0", "dhcp4": false,
		"addresses": []any{"10.0.0.7/24", "fd00::7/64"}, "gateway4": "10.0.0.1", "gateway6": "fe80::1",
		"nameservers": map[string]any{"addresses": []any{"::1"}},
	}}}, parse(t, network))
	// In YAML 1.1, which cloud-init reads, this is a number unless it is quoted.
	require.Contains(t, network, "'"+mac+"'")
}

func TestGatewayOutsideNetwork(t *testing.T) {
	_, meta, network := files(t, &bundle.CloudInit{
		Addresses: []netip.Prefix{netip.MustParsePrefix("203.0.113.7/32"), netip.MustParsePrefix("2001:db8::7/128")},
		Gateways:  []netip.Addr{netip.MustParseAddr("198.51.100.1"), netip.MustParseAddr("2001:db8:1::1")},
	})
	nic := parse(t, network)["ethernets"].(map[string]any)["eth0"].(map[string]any)
	require.Equal(t, "198.51.100.1", nic["gateway4"])
	require.Equal(t, []any{
		map[string]any{"to": "198.51.100.1/32", "via": "0.0.0.0", "scope": "link"}, map[string]any{"to": "2001:db8:1::1/128", "via": "::", "scope": "link"},
	}, nic["routes"])
	require.Contains(t, meta, "instance-id: ringo-5a9f26a3c482950c", "as in release 51955e2c")
}

func TestLeast(t *testing.T) {
	user, meta, network := files(t, &bundle.CloudInit{Hostname: "web"})
	require.Equal(t, "#cloud-config\n{}\n", user)
	require.Regexp(t, `^instance-id: ringo-[0-9a-f]{16}\nlocal-hostname: web\n$`, meta)
	require.Empty(t, network)
}

// TestInstance: the guest is another one when something of the content is.
func TestInstance(t *testing.T) {
	seen := map[any]int{}
	for i, c := range []*bundle.CloudInit{
		{Hostname: "web"}, {Hostname: "web2"}, {Hostname: "web", SSHKeys: []string{"a"}}, {Hostname: "web", Password: "a"},
		{Hostname: "web", DNS: []netip.Addr{netip.MustParseAddr("::1")}}, {Hostname: "web", UserData: bundle.Document{Text: "a"}},
	} {
		for range 2 {
			_, meta, _ := files(t, c)
			id := parse(t, meta)["instance-id"]
			if first, ok := seen[id]; ok {
				require.Equal(t, first, i)
			}
			seen[id] = i
		}
	}
	require.Len(t, seen, 6)
}

func TestDocumentsOfTheUser(t *testing.T) {
	user, meta, network := files(t, &bundle.CloudInit{
		UserData: bundle.Document{Text: "#!/bin/sh\n"}, MetaData: bundle.Document{File: "m"}, NetworkConfig: bundle.Document{Text: "n"},
	})
	require.Equal(t, []string{"#!/bin/sh\n", "file m", "n"}, []string{user, meta, network})
	broken := errors.New("broken")
	_, err := Disk(&bundle.VM{CloudInit: &bundle.CloudInit{UserData: bundle.Document{File: "u"}}}, nil, func(string) ([]byte, error) { return nil, broken })
	require.ErrorIs(t, err, broken)
}

// In the key password, cloud-init would set a yescrypt hash as the password itself.
func TestYescrypt(t *testing.T) {
	user, _, _ := files(t, &bundle.CloudInit{Password: "$y$j9T$a$b"})
	require.Equal(t, map[string]any{"user": map[string]any{"hashed_passwd": "$y$j9T$a$b", "lock_passwd": false}}, parse(t, user))
}

func TestUser(t *testing.T) {
	for want, c := range map[string]*bundle.CloudInit{
		"{user: {name: ann}, password: $6$a$b, chpasswd: {expire: false}}":   {User: "ann", Password: "$6$a$b"},
		"{user: {name: ann, hashed_passwd: $y$j9T$a$b, lock_passwd: false}}": {User: "ann", Password: "$y$j9T$a$b"},
		"{user: {name: root}, disable_root: false}":                          {User: "root"},
	} {
		user, _, _ := files(t, c)
		require.Equal(t, parse(t, want), parse(t, user))
	}
	user, _, _ := files(t, &bundle.CloudInit{User: "no"})
	require.Regexp(t, `name: ['"]no['"]`, user, "a boolean in YAML 1.1")
}

func TestSearchDomainsAndOtherNICs(t *testing.T) {
	_, _, network := files(t, &bundle.CloudInit{
		Search:       []string{"example.org"},
		NICAddresses: []bundle.NICAddress{{NIC: 1, Address: netip.MustParsePrefix("10.0.0.7/24")}, {NIC: 3}, {NIC: 1, Address: netip.MustParsePrefix("fd00::7/64")}},
	})
	require.Equal(t, parse(t, `version: 2
ethernets:
  eth0: {match: {macaddress: "`+mac+`"}, set-name: eth0, dhcp4: true, nameservers: {search: [example.org]}}
  eth1: {match: {macaddress: "02:00:00:00:00:01"}, set-name: eth1, dhcp4: false, addresses: [10.0.0.7/24, "fd00::7/64"]}
  eth3: {match: {macaddress: "02:00:00:00:00:03"}, set-name: eth3, dhcp4: true}
`), parse(t, network))
}
