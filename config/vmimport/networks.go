package vmimport

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/internal/limits"
	"ringo/internal/shell"
)

const maxVLAN = 4094

type definedNIC struct {
	Network      string          `yaml:"network"`
	Model        bundle.NICModel `yaml:"model"`
	Slot         int             `yaml:"slot,omitempty"`
	Name         string          `yaml:"name,omitempty"`
	MAC          string          `yaml:"mac,omitempty"`
	VLAN         int             `yaml:"vlan,omitempty"`
	Trunk        []string        `yaml:"trunk,omitempty,flow"`
	Disconnected bool            `yaml:"disconnected,omitempty"`

	was NICDevice
}

// NetworkMap maps the source's networks to the node's.
type NetworkMap struct {
	Given   map[string]string // NETWORK or NETWORK:VLAN; "" is the key for all others
	Known   []string          // the node's networks
	VLANs   []string          // the node's networks that are VLANs; their VLAN replaces the source's
	Theirs  []string          // the source's networks, for all VMs that are imported together
	Aliases []string          // other names by which the source's networks can be mapped
}

// ParseNetworks takes mappings of the form THEIRS=TARGET or TARGET.
func ParseNetworks(mappings []string) map[string]string {
	given := map[string]string{}
	for _, f := range mappings {
		i := strings.LastIndex(f, "=")
		given[f[:max(i, 0)]] = f[i+1:]
	}
	return given
}

// Check refuses the mapping of a network that no VM has.
func (m NetworkMap) Check() error {
	for _, from := range slices.Sorted(maps.Keys(m.Given)) {
		if from != "" && !slices.Contains(m.Theirs, from) && !slices.Contains(m.Aliases, from) {
			return choose("--network: the source has no network %.80q; it has %.80q", from, m.Theirs)
		}
	}
	return nil
}

// target returns the mapping that applies to a NIC; "" if there is none.
func (m NetworkMap) target(n NIC) string {
	return cmp.Or(m.Given[n.Network], m.Given[n.Alias], m.Given[""])
}

// notes warns of NICs whose VLANs the mapping replaces, and of isolated networks that a catch-all mapping or an
// alias connects to another network.
func (m NetworkMap) notes(s *System) (all []string) {
	for i, n := range s.NICs {
		if to := cmp.Or(m.target(n), n.Network); slices.Contains(m.VLANs, to) && (n.VLAN > 0 || len(n.Trunk) > 0) {
			all = append(all, fmt.Sprintf("NIC %d is in the VLAN of the network %s, in the place of its own VLANs", i, to))
		}
		if to := m.target(n); n.Isolated && m.Given[n.Network] == "" && to != "" && to != v1.NoNetwork {
			all = append(all, fmt.Sprintf("NIC %d was in the isolated network %.80q, and joins %s; --network THEIRS=NETWORK maps it separately", i, n.Network, to))
		}
	}
	return all
}

func (m NetworkMap) connect(s *System) (all []definedNIC, err error) {
	theirs := slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.Theirs, s.Networks()))))
	for _, n := range s.NICs {
		flag := func(target string) string {
			return shell.Quote(limits.Cut(n.Network, limits.QuotedText) + "=" + target)
		}
		to, vlan, hasVLAN := strings.Cut(m.target(n), ":")
		switch {
		case to == v1.NoNetwork && !slices.Contains(m.Known, to):
			continue
		case to != "":
		case slices.Contains(m.Known, n.Network):
			to = n.Network
		case n.Isolated:
			return nil, choose("the source's network %.80q is isolated from the LAN; say where it goes, with --network %s; the node has %q, and %s leaves the NIC out",
				n.Network, flag("NETWORK"), m.Known, v1.NoNetwork)
		case len(m.Known) == 1 && len(theirs) == 1:
			to = m.Known[0]
		default:
			return nil, choose("say where the source's network goes, with --network %s; the node has %q, and %s leaves the NIC out", flag("NETWORK"), m.Known, v1.NoNetwork)
		}
		if isVLAN := slices.Contains(m.VLANs, to); isVLAN && hasVLAN {
			return nil, choose("the network %s is a VLAN itself; give --network %s", to, flag(to))
		} else if isVLAN {
			n.VLAN, n.Trunk = 0, nil
		} else if hasVLAN {
			if n.VLAN, err = strconv.Atoi(vlan); err != nil || n.VLAN < 0 || n.VLAN > maxVLAN {
				return nil, choose("found the VLAN %.20q, expected 1 to %d, or 0 for none", vlan, maxVLAN)
			}
			n.Trunk = nil
		} else if n.VLAN == UnknownVLAN {
			return nil, ChoiceError{errcode.Conflict.Suggest("the VLAN of a network is not known", remedy.GiveVLAN.For(flag(to+":VLAN")))}
		}
		all = append(all, definedNIC{
			Network: to, Model: n.Model, MAC: n.MAC, VLAN: n.VLAN, Trunk: n.Trunk, Disconnected: n.Disconnected, was: n.Device,
		})
	}
	return all, nil
}
