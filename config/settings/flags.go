package settings

import (
	"regexp"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/internal/lazyregexp"
)

// Flag is a flag of ringoctl or the console that sets one key of a definition.
type Flag struct {
	Name, Key, Help string
	List            bool // it may be repeated
	PerNode         bool // a value may be NODE=VALUE
}

// The flags for networks, SANs and pools.
var (
	NetworkFlags = []Flag{
		{"uplink", "uplinks", "a NIC, or NODE=NIC; several form a bond", true, true},
		{"parent", "on", "the network whose uplinks it shares, in a VLAN of its own", false, false},
		{"on", "on", "the node that gets the request; a network's name is read as --parent", false, false},
		{"bond", "bond", "active-backup, lacp or static", false, true},
		{"lacp-rate", "lacp-rate", "slow or fast", false, true},
		{"bond-hash", "bond-hash", "layer2, layer2+3 or layer3+4", false, true},
		{"mtu", "mtu", "largest packet", false, false},
		{"address", "addresses", "the node's own: dhcp, slaac, or such as NODE=10.0.0.1/24", true, true},
		{"gateway", "gateway", "for those addresses", true, true},
		{"route", "routes", "a static route, as SUBNET=ROUTER or NODE=SUBNET=ROUTER", true, true},
		{"dns", "dns", "the node's name servers", true, true},
		{"vlan", "vlan", "the network's VLAN, for nodes and VMs alike", false, false},
		{"node-vlan", "node-vlan", "the VLAN of the nodes' own addresses, on a network whose VMs are untagged", false, false},
		{"allowed-source", "allowed-sources", "an address or subnet that may connect to the page and the API", true, false},
		{"nat", "nat", "a subnet such as 192.168.50.0/24, in which VMs get DHCP, DNS and a way out through the node's address", false, false},
		{"nat-via", "nat-via", "the network that is that way out (default: management)", false, false},
		{"forward", "forwards", "ports of the node that lead to a VM, as tcp/2222=VM:22, udp/5000-5099=VM or NODE=tcp/2222=VM:22", true, true},
		{"role", "roles", "management, migration, storage, heartbeat or guests", true, false},
	}
	SanFlags = []Flag{
		{"portal", "portals", "HOST or HOST:PORT; several are paths", true, false},
		{"wwpn", "wwpns", "the ports of a Fibre Channel or SAS array, in the place of portals and target", true, false},
		{"target", "target", "its iSCSI name, or its NQN", false, false},
		{"initiator", "initiator", "the node's name there, as NODE=NAME", false, true},
		{"sessions", "sessions", "iSCSI sessions for each LUN and portal, 1 to 4", false, false},
		{"digests", "digests", "false for a target without CRC32C digests, such as tgt by default", false, false},
		{"site", "site", "where the array stands", false, false},
		{"user", "user", "the CHAP name of the nodes", false, false},
		{"secret-file", "secret", "a file with their CHAP secret; - is the standard input", false, false},
		{"target-user", "target-user", "the CHAP name of the target", false, false},
		{"target-secret-file", "target-secret", "a file with its CHAP secret", false, false},
	}
	DeviceFlags = []Flag{{Name: "device", Key: "device"}}
)

// CutNode splits a value of the form NODE=VALUE. ok is false if text names no node, or the flag takes no per-node
// values.
func (f Flag) CutNode(text string) (node, value string, ok bool) {
	node, value, ok = strings.Cut(text, "=")
	if f.Key == "routes" || f.Key == "forwards" { // their values contain an equals sign even without a node
		ok = ok && !strings.Contains(node, "/") && (value == "" || strings.ContainsAny(value, "=/"))
	}
	return node, value, ok && f.PerNode
}

// Values holds the values of flags as the user typed them, by definition key.
type Values map[string]*yaml.Node

// Add records a value of flag f. It returns false if the flag cannot take another value. An empty text becomes
// null, which makes Update remove the key.
func (m Values) Add(f Flag, text string) bool {
	v := &yaml.Node{Kind: yaml.ScalarNode, Value: text}
	if strings.HasSuffix(f.Name, "-file") {
		v.Tag = "!!str"
	}
	switch had := m[f.Key]; {
	case had == nil && text == "":
		m[f.Key] = &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null", Value: "null"}
	case had == nil && f.List:
		m[f.Key] = &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle, Content: []*yaml.Node{v}}
	case had == nil:
		m[f.Key] = v
	case f.List && had.Kind == yaml.SequenceNode:
		had.Content = append(had.Content, v)
	default:
		return false
	}
	return true
}

// Definition returns the YAML of a definition with the values m for all nodes, and the per-node values in nodes.
func (m Values) Definition(name string, nodes map[string]Values) ([]byte, error) {
	return yaml.Dump(struct {
		Name   string            `yaml:"name"`
		Common Values            `yaml:",inline"`
		Nodes  map[string]Values `yaml:"nodes,omitempty"`
	}{name, m, nodes})
}

// placeInText matches the line and the definition in a problem of a text that the user has not seen.
var placeInText = lazyregexp.New(`(?m)^(line \d+: ((networks|san): [^:]+: )?|ringo\.yaml:\d+: ((networks|san|pools)\[\d+\]\.?)?)`)

// ByFlags rewrites an error text so that it names flags instead of YAML lines and keys.
func ByFlags(text string, flags []Flag) string {
	text = placeInText.ReplaceAllString(text, "")
	for _, f := range flags {
		text = regexp.MustCompile(`(?m)^`+f.Key+`(\[\d+\])?:`).ReplaceAllString(text, "--"+f.Name+":")
	}
	return text
}
