package cloudinit

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/api/bundle"
	"ringo/internal/lazyregexp"
	"ringo/storage/iso9660"
)

// label is how cloud-init finds the disk.
const label = "cidata"

// Disk builds a VM's cloud-init seed image. macs are the addresses of the VM's NICs, and read
// returns the files of the bundle.
func Disk(v *bundle.VM, macs []string, read func(name string) ([]byte, error)) ([]byte, error) {
	c := v.CloudInit
	user, err := document(c.UserData, read, func() ([]byte, error) { return userData(c) })
	if err != nil {
		return nil, fmt.Errorf("user-data: %w", err)
	}
	network, err := document(c.NetworkConfig, read, func() ([]byte, error) { return networkConfig(c, macs) })
	if err != nil {
		return nil, fmt.Errorf("network-config: %w", err)
	}
	hashed := network
	if c.NetworkConfig.Empty() { // released versions wrote no via; hash without it, or an upgrade would change the instance ID
		hashed = viaLine.ReplaceAll(network, nil)
	}
	meta, err := document(c.MetaData, read, func() ([]byte, error) { return metaData(c, instanceID(cmp.Or(c.InstanceName, v.Name), user, hashed)) })
	if err != nil {
		return nil, fmt.Errorf("meta-data: %w", err)
	}
	files := []iso9660.File{{Name: "user-data", Data: user}, {Name: "meta-data", Data: meta}}
	if len(network) > 0 {
		files = append(files, iso9660.File{Name: "network-config", Data: network})
	}
	return iso9660.Make(label, files), nil
}

// document returns the user's file or text, or else the generated document.
func document(d bundle.Document, read func(string) ([]byte, error), made func() ([]byte, error)) ([]byte, error) {
	switch {
	case d.File != "":
		return read(d.File)
	case d.Text != "":
		return []byte(d.Text), nil
	}
	return made()
}

// userData is a cloud-config, since cloud-init wants the file in any case.
func userData(c *bundle.CloudInit) ([]byte, error) {
	type expiry struct {
		Expire bool `yaml:"expire"`
	}
	type defaultUser struct {
		Name   string `yaml:"name,omitempty"`
		Hash   string `yaml:"hashed_passwd,omitempty"`
		Locked *bool  `yaml:"lock_passwd,omitempty"`
	}
	var config struct {
		User        *defaultUser `yaml:"user,omitempty"`
		Password    string       `yaml:"password,omitempty"`
		Chpasswd    *expiry      `yaml:"chpasswd,omitempty"`
		DisableRoot *bool        `yaml:"disable_root,omitempty"`
	}
	if c.User != "" {
		config.User = &defaultUser{Name: c.User}
	}
	if c.User == "root" { // else root's keys only print the advice to log in as the default user
		config.DisableRoot = new(false)
	}
	if strings.HasPrefix(c.Password, bundle.Yescrypt) { // in password, cloud-init would take it for plain text
		config.User = &defaultUser{Name: c.User, Hash: c.Password, Locked: new(false)}
	} else if c.Password != "" {
		config.Password, config.Chpasswd = c.Password, &expiry{}
	}
	text, err := yaml.Dump(config)
	return append([]byte("#cloud-config\n"), text...), err
}

type meta struct {
	Instance string   `yaml:"instance-id"`
	Hostname string   `yaml:"local-hostname"`
	Keys     []string `yaml:"public-keys,omitempty"`
}

// metaData identifies the guest. cloud-init runs again when the instance ID changes, so the ID is a
// hash of all that the guest is given.
func metaData(c *bundle.CloudInit, seed string) ([]byte, error) {
	m := meta{seed, c.Hostname, c.SSHKeys}
	text, err := yaml.Dump(m)
	if err != nil {
		return nil, err
	}
	m.Instance = instanceID(string(text))
	return yaml.Dump(m)
}

// instanceID hashes a name and contents.
func instanceID(name string, content ...[]byte) string {
	h := sha256.New()
	for _, p := range append([][]byte{[]byte(name)}, content...) {
		fmt.Fprintf(h, "%d:%s", len(p), p)
	}
	return "ringo-" + hex.EncodeToString(h.Sum(nil)[:8])
}

type nameservers struct {
	Addresses []netip.Addr `yaml:"addresses,omitempty"`
	Search    []string     `yaml:"search,omitempty"`
}

type route struct {
	To    netip.Prefix `yaml:"to"`
	Via   netip.Addr   `yaml:"via"` // the unspecified address; cloud-init's renderers eni and sysconfig crash without this key
	Scope string       `yaml:"scope"`
}

var viaLine = lazyregexp.New(`(?m)^ +via: .*\n`)

type ethernet struct {
	Match struct {
		MAC string `yaml:"macaddress"`
	} `yaml:"match"`
	Name      string         `yaml:"set-name"`
	DHCP      bool           `yaml:"dhcp4"`
	Addresses []netip.Prefix `yaml:"addresses,omitempty"`
	// Use gateway4 and gateway6 rather than the newer routes: cloud-init in Debian 12 renders IPv6's default route
	// wrongly.
	Gateway4    *netip.Addr  `yaml:"gateway4,omitempty"`
	Gateway6    *netip.Addr  `yaml:"gateway6,omitempty"`
	Routes      []route      `yaml:"routes,omitempty"` // to gateways outside the networks of Addresses
	Nameservers *nameservers `yaml:"nameservers,omitempty"`
}

// networkConfig returns the network-config document, which covers the first NIC and every NIC that has an entry in
// NICAddresses. It returns nil if nothing is configured; cloud-init then uses DHCP on one NIC.
func networkConfig(c *bundle.CloudInit, macs []string) ([]byte, error) {
	if len(c.Addresses)+len(c.DNS)+len(c.Search)+len(c.NICAddresses) == 0 {
		return nil, nil
	}
	nic := ethernet{Name: "eth0", DHCP: len(c.Addresses) == 0, Addresses: c.Addresses}
	nic.Match.MAC = macs[0]
	for i := range c.Gateways {
		g := &c.Gateways[i]
		if !g.IsLinkLocalUnicast() && !slices.ContainsFunc(c.Addresses, func(p netip.Prefix) bool { return p.Contains(*g) }) {
			nic.Routes = append(nic.Routes, route{netip.PrefixFrom(*g, g.BitLen()), netip.PrefixFrom(*g, 0).Masked().Addr(), "link"})
		}
		if g.Is4() {
			nic.Gateway4 = g
		} else {
			nic.Gateway6 = g
		}
	}
	if len(c.DNS)+len(c.Search) > 0 {
		nic.Nameservers = &nameservers{c.DNS, c.Search}
	}
	all := map[string]ethernet{nic.Name: nic}
	for _, a := range c.NICAddresses {
		name := fmt.Sprint("eth", a.NIC)
		other := all[name]
		other.Name, other.Match.MAC = name, macs[a.NIC]
		if a.Address.IsValid() {
			other.Addresses = append(other.Addresses, a.Address)
		} else {
			other.DHCP = true
		}
		all[name] = other
	}
	return yaml.Dump(struct {
		Version   int                 `yaml:"version"`
		Ethernets map[string]ethernet `yaml:"ethernets"`
	}{2, all})
}
