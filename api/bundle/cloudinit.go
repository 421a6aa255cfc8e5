package bundle

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/internal/lazyregexp"
	"ringo/internal/release"
)

// CloudInit is the configuration of a guest's cloud-init, passed by the NoCloud data source.
type CloudInit struct {
	// UserData, MetaData and NetworkConfig are passed verbatim. Empty ones are generated from the
	// fields below.
	UserData, MetaData, NetworkConfig Document

	// InstanceName replaces the VM's name in the instance ID and the default
	// host name. If it is empty, the VM's name is used.
	InstanceName string

	Hostname  string
	User      string         // replaces the name of the image's default user
	SSHKeys   []string       // authorized keys of that user, one line each
	Password  string         // of that user, as crypt(3) has it
	Addresses []netip.Prefix // of the first NIC; none: DHCP
	Gateways  []netip.Addr   // at most one of IPv4 and one of IPv6
	DNS       []netip.Addr
	Search    []string // DNS search domains

	NICAddresses []NICAddress // addresses of the NICs after the first
}

// Document is a text of ringo.yaml or a file of the bundle.
type Document struct{ Text, File string }

// Empty reports whether nothing was given.
func (d Document) Empty() bool { return d == Document{} }

const (
	maxSSHKeys    = 64
	maxAddresses  = 8
	maxSearch     = 6
	cloudInitFile = "-file" // suffix of a key that names a file instead of a text
)

var cloudInitKeys = table[CloudInit]{
	// A cloud-config, which begins with `#cloud-config`, or a script. Default: made of `user` and `password`.
	// API: a cloud-config or a script
	{name: "user-data", read: func(f field, c *CloudInit) {
		c.UserData.Text = f.document()
		f.noteIgnored(ignoredUserData([]byte(c.UserData.Text)))
	}},
	// `user-data` from a file.
	// API: the same, from a file of the bundle
	{name: "user-data-file", read: func(f field, c *CloudInit) { c.UserData.File = f.documentFile(ignoredUserData) }},
	// The guest's identity. Default: made of `hostname` and `ssh-keys`, with an `instance-id`.
	{name: "meta-data", read: func(f field, c *CloudInit) { c.MetaData.Text = f.document() }},
	// `meta-data` from a file.
	// API: the same, from a file of the bundle
	{name: "meta-data-file", read: func(f field, c *CloudInit) { c.MetaData.File = f.documentFile(wrongEncoding) }},
	// The guest's network, in version 1 or 2 of cloud-init's format. Default: made of `address`, `gateway` and `dns`, if there are any.
	{name: "network-config", read: func(f field, c *CloudInit) { c.NetworkConfig.Text = f.document() }},
	// `network-config` from a file.
	// API: the same, from a file of the bundle
	{name: "network-config-file", read: func(f field, c *CloudInit) { c.NetworkConfig.File = f.documentFile(wrongEncoding) }},
	// Replaces the VM's name in the instance ID and the default host name; `vm
	// rename` sets it. Default: the VM's name.
	// API: replaces the VM's name in the instance ID and the default host name; set by a rename
	{
		name: "instance-name", since: release.Level02, clone: CloneDrops,
		read: func(f field, c *CloudInit) { c.InstanceName = f.word(63) },
	},
	// Name of the guest. Default: the VM's name.
	{
		name: "hostname", clone: CloneDropsFromTemplate,
		read: func(f field, c *CloudInit) { c.Hostname = f.hostname() },
	},
	// Renames the image's default user, who keeps its groups and its right to `sudo`. `root` allows root's login by SSH key. Default: the image's, such as `debian` or `ubuntu`.
	// API: the account that gets the keys and the password. Default: the image's user
	{
		name: "user", since: release.Level03,
		read: func(f field, c *CloudInit) { c.User = f.userName() },
	},
	// Up to 64 SSH public keys of `user`. A node refuses a new key that is
	// damaged.
	// API: public keys that may log in as that user
	{name: "ssh-keys", read: func(f field, c *CloudInit) { c.SSHKeys = f.sshKeys() }},
	// The password of `user`, as a hash. The page and `ringoctl` take a plain
	// password, and store its hash.
	// API: password hash, as openssl passwd -6 prints it
	{name: "password", read: func(f field, c *CloudInit) { c.Password = f.hash() }},
	// Addresses of the first NIC. Default: by DHCP.
	// API: addresses of the first NIC, such as 192.168.1.7/24. Default: DHCP
	{
		name: "address", clone: CloneDropsFromTemplate,
		read: func(f field, c *CloudInit) {
			for _, e := range f.words(maxAddresses) {
				if p := e.interfaceAddress(); p.IsValid() {
					c.Addresses = append(c.Addresses, p)
				}
			}
		},
	},
	// One default gateway for each IP version. It must be in the subnet of an
	// `address`, unless that address is a /32 or /128. In that case the guest
	// gets a link route (not tried with a guest).
	// API: at most one for IPv4 and one for IPv6
	{
		name: "gateway", clone: CloneDropsFromTemplate,
		read: func(f field, c *CloudInit) {
			c.Gateways = f.addresses(2)
			if len(c.Gateways) == 2 && c.Gateways[0].Is4() == c.Gateways[1].Is4() {
				f.problem(ErrValue, "found %v and %v, expected one gateway, or one for IPv4 and one for IPv6", c.Gateways[0], c.Gateways[1])
			}
		},
	},
	// Name servers. Default: none, or by DHCP.
	// API: addresses of name servers
	{name: "dns", read: func(f field, c *CloudInit) { c.DNS = f.addresses(maxAddresses) }},
	// Up to 6 DNS search domains. Default: none, or by DHCP.
	{
		name: "search", since: release.Level04,
		read: func(f field, c *CloudInit) {
			for _, e := range f.words(maxSearch) {
				c.Search = append(c.Search, e.hostname())
			}
		},
	},
	// Addresses of the other NICs by their numbers, such as `1=10.0.0.7/24` or `2=dhcp`. Default: they are not configured.
	{
		name: "nic-addresses", since: release.Level04, clone: CloneDropsFromTemplate,
		read: func(f field, c *CloudInit) { c.NICAddresses = f.nicAddresses() },
	},
}

// documentKeys has the keys from which each document is generated if it is not given.
var documentKeys = []struct {
	document string
	keys     []string
}{
	{"user-data", []string{"user", "password"}},
	{"meta-data", []string{"instance-name", "hostname", "ssh-keys"}},
	{"network-config", []string{"address", "gateway", "dns", "search", "nic-addresses"}},
}

// cloudInit reads a VM's cloud-init section.
func (f field) cloudInit() *CloudInit {
	c := &CloudInit{}
	if f.absent() {
		return c
	}
	lines := mapping(f, cloudInitKeys, c)
	for _, s := range documentKeys {
		given := slices.DeleteFunc([]string{s.document, s.document + cloudInitFile}, func(k string) bool { return lines[k] == 0 })
		if len(given) == 2 {
			f.problem(ErrValue, "found %s; give one of them", strings.Join(given, " and "))
		}
		for _, k := range s.keys {
			if len(given) > 0 && lines[k] != 0 {
				f.problem(ErrValue, "found %s and %s; say it in the former alone", given[0], k)
			}
		}
	}
	return c
}

// HostName is the name that a guest has by default.
func HostName(vm string) string { return strings.Trim(strings.ReplaceAll(vm, "_", "-"), "-.") }

// complete sets the default host name, and checks the network settings against the VM's NICs.
func (c *CloudInit) complete(v *VM, complain func(string, error, string, ...any)) {
	if c.Hostname == "" && c.MetaData.Empty() {
		c.Hostname = HostName(cmp.Or(c.InstanceName, v.Name))
	}
	if v.slotsOfDisks() == MaxDisks {
		complain("cloud-init", ErrTooMuch, "it takes the place of a disk, of which a VM has at most %d", MaxDisks)
	}
	c.checkNICAddresses(v, complain)
	if len(c.Addresses)+len(c.Gateways)+len(c.DNS)+len(c.Search) == 0 {
		return
	}
	if len(v.NICs) == 0 {
		complain("cloud-init", ErrValue, "found an address, and the VM has no NIC; give it one by nics")
		return
	}
	allowed := v.NICs[0].Addresses
	for _, a := range c.Addresses {
		if len(allowed) > 0 && !slices.ContainsFunc(allowed, func(p netip.Prefix) bool { return p.Contains(a.Addr()) }) {
			complain("cloud-init", ErrValue, "found the address %v, which the addresses of nics[0] do not allow", a.Addr())
		}
	}
	for _, g := range c.Gateways {
		if !g.IsLinkLocalUnicast() && !onLink(c.Addresses, g) {
			complain("cloud-init", ErrValue, "found the gateway %v, which is in no network of address; give an address with the length of its network, such as 192.168.1.7/24; %s", g, onLinkAdvice(g))
		}
	}
}

// document reads a text of any length and form.
func (f field) document() string {
	if f.node.Kind == yaml.MappingNode || f.node.Kind == yaml.SequenceNode {
		f.problem(ErrType, "found %s, expected a text; write | behind the colon, which makes one of the lines below", describe(f.node))
		return ""
	}
	s := f.text("a text")
	if s == "" && !f.absent() {
		f.problem(ErrValue, "found an empty text; leave the key out")
	}
	if s == HiddenSecret {
		f.problem(ErrValue, "found %s, which the role view reads in the place of the text; write the text itself", HiddenSecret)
	}
	return s
}

var hostNames = lazyregexp.New(`^[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?(\.[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?)*$`)

func (f field) hostname() string {
	const what = "a host name of letters, digits, '-' and '.', such as web or web.example.org"
	s, ok := f.scalar(what)
	if ok && (len(s) > 253 || !hostNames.MatchString(s)) {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
	}
	return s
}

var userNames = lazyregexp.New(`^[a-z_][a-z0-9_.-]{0,31}$`)

func (f field) userName() string {
	const what = "a user name of at most 32 lower-case letters, digits, '_', '.' and '-' that begins with a letter or '_'"
	s, ok := f.scalar(what)
	if ok && !userNames.MatchString(s) {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
	}
	return s
}

// publicKey is a line of authorized_keys: perhaps options, then type, key and comment.
var publicKey = lazyregexp.New(`^([^\n]* )?[a-z][a-z0-9@.-]+ AAAA[A-Za-z0-9+/=]+( [^\n]*)?$`)

func (f field) sshKeys() []string {
	if f.node.Kind == yaml.ScalarNode && !f.absent() {
		f.node = &yaml.Node{Kind: yaml.SequenceNode, Line: f.node.Line, Content: []*yaml.Node{f.node}}
	}
	var all []string
	for _, e := range f.list(maxSSHKeys) {
		const what = "a public key as in a file .pub, such as ssh-ed25519 AAAA... ann@pc"
		s, ok := e.scalar(what)
		switch {
		case strings.Contains(s, "PRIVATE KEY"):
			e.problem(ErrValue, "found a private key, expected %s", what)
		case ok && !publicKey.MatchString(s):
			e.problem(ErrValue, "found %s, expected %s", quote(s), what)
		}
		all = append(all, s)
	}
	return all
}

// Yescrypt begins a password hash of that kind.
const Yescrypt = "$y$"

// passwordHash matches the hashes SHA-256, SHA-512 and yescrypt of crypt(3).
var passwordHash = lazyregexp.New(`^\$[56y]\$[^:$\s]+(\$[^:$\s]+)+$`)

func (f field) hash() string {
	const what = "the hash of a password, which begins with $6$ or $y$ and which openssl passwd -6 or mkpasswd prints"
	s, ok := f.scalar(what)
	if ok && !passwordHash.MatchString(s) {
		f.problem(ErrValue, "found something else, expected %s", what) // perhaps a password
	}
	return s
}

// interfaceAddress reads an address with the length of its network.
func (f field) interfaceAddress() netip.Prefix {
	const what = "an IP address with the length of its network, such as 192.168.1.7/24"
	s, ok := f.scalar(what)
	p, err := netip.ParsePrefix(s)
	if ok && err != nil {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
	}
	return p
}

// addresses reads a list of single IP addresses.
func (f field) addresses(limit int) []netip.Addr {
	const what = "an IP address such as 192.168.1.1"
	var all []netip.Addr
	for _, e := range f.words(limit) {
		s, ok := e.scalar(what)
		a, err := netip.ParseAddr(s)
		if err == nil && a.Zone() == "" {
			all = append(all, a)
		} else if ok {
			e.problem(ErrValue, "found %s, expected %s", quote(s), what)
		}
	}
	return all
}
