package bundle

import (
	"net/netip"
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v4"
)

// Limits of the firewall.
const (
	MaxFirewallGroups  = 256
	MaxFirewallRules   = 1024 // per group and direction
	MaxGroupPriority   = 1000
	MaxAddressSets     = 256
	MaxSetAddresses    = 1024
	MaxConnections     = 1 << 20 // of a NIC
	DefaultConnections = 16384

	maxNICGroups = 16
	maxRuleItems = 64 // services or peers per rule
)

// FirewallGroup is a named list of rules. It applies to each NIC that names it,
// and to all NICs of a VM that has one of its tags.
type FirewallGroup struct {
	Name     string
	Tags     []string
	In, Out  []FirewallRule
	Log      bool
	Priority int // groups with a higher one come first
}

// FirewallRule allows or denies connections to some services.
type FirewallRule struct {
	Allow    bool
	Services []Service
	Peers    []Peer // the remote ends that the rule matches; empty: all
	Comment  string
}

// Peer is the remote end in a rule. One field is set: a subnet, the name of an
// address set, or a tag. A tag stands for the declared addresses of the VMs
// that have it.
type Peer struct {
	Prefix   netip.Prefix
	Set, Tag string
}

// String returns the peer in the syntax of ringo.yaml.
func (p Peer) String() string {
	switch {
	case p.Tag != "":
		return tagPrefix + p.Tag
	case p.Set != "":
		return p.Set
	case p.Prefix.IsSingleIP():
		return p.Prefix.Addr().String()
	}
	return p.Prefix.String()
}

// AddressSet is a named list of subnets.
type AddressSet struct {
	Name      string
	Addresses []netip.Prefix
}

const (
	tagPrefix = "tag:"
	wordAny   = "any"
)

var firewallGroupKeys = []key[FirewallGroup]{
	// Unique in the bundle. Required.
	{"name", func(f field, g *FirewallGroup) { g.Name = f.word(63) }},
	// The group applies to all NICs of the VMs with one of these tags.
	{"tags", func(f field, g *FirewallGroup) { g.Tags = f.names(MaxTags) }},
	// Rules for connections to the guest. The first matching rule decides. A
	// connection that matches no rule is dropped. Default: all are allowed.
	{"in", func(f field, g *FirewallGroup) { g.In = f.rules("from", "to") }},
	// Rules for connections from the guest, which work like `in`. Default: all
	// are allowed.
	{"out", func(f field, g *FirewallGroup) { g.Out = f.rules("to", "from") }},
	// The node logs some of the packets that are dropped at the group's NICs.
	// Default: `false`.
	{"log", func(f field, g *FirewallGroup) { g.Log = f.boolean() }},
	// Of a NIC's groups, those with a higher priority come first, from 0 to
	// 1000. A quarantine needs one. Default: 0.
	{"priority", func(f field, g *FirewallGroup) { g.Priority = f.integer(0, MaxGroupPriority) }},
}

var firewallRuleKeys = []key[FirewallRule]{
	// The services that the rule allows.
	{"allow", func(f field, r *FirewallRule) { r.Allow, r.Services = true, f.services() }},
	// The services that the rule denies; excludes `allow`.
	{"deny", func(f field, r *FirewallRule) { r.Services = f.services() }},
	// For a rule of `in`: the sources that it matches. `tag:db` stands for the
	// NICs' `addresses` of all VMs with the tag `db`. Default: `any`.
	{"from", func(f field, r *FirewallRule) { r.Peers = f.peers() }},
	// For a rule of `out`: the destinations that it matches. Default: `any`.
	{"to", func(f field, r *FirewallRule) { r.Peers = f.peers() }},
	// Shown with the rule.
	{"comment", func(f field, r *FirewallRule) { r.Comment = f.comment() }},
}

var addressSetKeys = []key[AddressSet]{
	// Unique in the bundle; it begins with a letter. Required.
	{"name", func(f field, s *AddressSet) {
		if s.Name = f.word(63); s.Name != "" && !isSetName(s.Name) {
			f.problem(ErrValue, "found %s, expected a name that begins with a letter and is not %s", quote(s.Name), wordAny)
		}
	}},
	// What the name stands for in `from` and `to`. Required.
	{"addresses", func(f field, s *AddressSet) {
		for _, e := range f.words(MaxSetAddresses) {
			s.Addresses = append(s.Addresses, e.peerPrefix())
		}
	}},
}

func isSetName(s string) bool {
	return isWord(s) && 'a' <= s[0]|0x20 && s[0]|0x20 <= 'z' && !strings.EqualFold(s, wordAny)
}

func (f field) addressSets() []AddressSet {
	return unique(f, MaxAddressSets, addressSetKeys, AddressSet{}, []string{"name", "addresses"}, func(s *AddressSet) string { return s.Name }, nil)
}

func (f field) firewallGroups(b *Bundle) []FirewallGroup {
	return unique(f, MaxFirewallGroups, firewallGroupKeys, FirewallGroup{}, []string{"name"}, func(g *FirewallGroup) string { return g.Name },
		func(f field, g *FirewallGroup, lines map[string]int) {
			name, in, out := g.Name, g.In, g.Out
			f.d.later = append(f.d.later, func() {
				f.checkSets(b, lines, "in", name, in)
				f.checkSets(b, lines, "out", name, out)
			})
		})
}

// checkSets reports each rule that names an address set which the bundle does
// not define.
func (f field) checkSets(b *Bundle, lines map[string]int, key, group string, rules []FirewallRule) {
	for i, r := range rules {
		for _, p := range r.Peers {
			if p.Set != "" && !slices.ContainsFunc(b.AddressSets, func(s AddressSet) bool { return s.Name == p.Set }) {
				f.badKey(lines, key, "rule %d of the group %s names %s, which address-sets does not define; the VMs with a tag are %s%[3]s", i+1, group, p.Set, tagPrefix)
			}
		}
	}
}

// rules parses the rules of one direction. peer is the key that these rules use
// for their peers ("from" or "to"), and other is the key that they must not
// use.
func (f field) rules(peer, other string) (all []FirewallRule) {
	entries := f.entries(MaxFirewallRules)
	if len(entries) == 0 && isEmptyList(f) {
		f.problem(ErrValue, "found no rule; leave the key out to allow everything, or write [{deny: any}]")
	}
	for _, e := range entries {
		var r FirewallRule
		lines := mapping(e, firewallRuleKeys, &r)
		if lines != nil && (lines["allow"] == 0) == (lines["deny"] == 0) {
			e.problem(ErrValue, "a rule has either allow or deny, such as {allow: tcp/443}")
		}
		e.refuse(lines, "that end is the guest; the other one is "+peer, other)
		all = append(all, r)
	}
	return all
}

// items returns the entries of a list, and refuses an empty list, which could
// mean either "none" or "any".
func (f field) items(what string) []field {
	if isEmptyList(f) {
		f.problem(ErrValue, "found nothing, expected %s", what)
		return nil
	}
	return f.words(maxRuleItems)
}

func isEmptyList(f field) bool {
	return f.absent() || f.node.Kind == yaml.SequenceNode && len(f.node.Content) == 0
}

// peers reads the value of from or to.
func (f field) peers() (all []Peer) {
	const what = "an address, a subnet, the name of an address set, tag:NAME or any"
	anybody := false
	for _, e := range f.items(what) {
		s, ok := e.scalar(what)
		switch tag, isTag := strings.CutPrefix(s, tagPrefix); {
		case !ok:
		case strings.EqualFold(s, wordAny):
			anybody = true
		case isTag && IsName(tag):
			all = append(all, Peer{Tag: tag})
		case isSetName(s):
			all = append(all, Peer{Set: s})
		case isTag || s == "":
			e.problem(ErrValue, "found %s, expected %s", quote(s), what)
		default:
			all = append(all, Peer{Prefix: e.peerPrefix()})
		}
	}
	if anybody {
		return nil
	}
	return all
}

// peerPrefix parses a subnet against which packets are matched. It refuses
// IPv4-mapped addresses, and subnets with host bits set.
func (f field) peerPrefix() netip.Prefix {
	p := f.prefix()
	if p.Addr().Is4In6() {
		f.problem(ErrValue, "found %v, which no packet has; write the IPv4 address", p)
	} else if written, err := netip.ParsePrefix(strings.TrimSpace(f.node.Value)); err == nil && written != p {
		f.problem(ErrValue, "found %v; the subnet is %v, and one host is %v", written, p, written.Addr())
	}
	return p
}

// comment reads a short line of text.
func (f field) comment() string {
	const limit = 200
	s := f.text("a text")
	if len(s) > limit || strings.ContainsFunc(s, unicode.IsControl) {
		f.problem(ErrValue, "found %s, expected one line of up to %d bytes", quote(s), limit)
	}
	return s
}
