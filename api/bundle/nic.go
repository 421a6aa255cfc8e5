package bundle

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"ringo/internal/release"
)

// NIC is a network interface of a VM.
type NIC struct {
	Network string
	Slot    int // on the PCI bus; 0: the default for its position, see VM.NICSlot
	Model   NICModel
	Name    string // in a Linux guest; empty: after its slot
	MAC     string // empty: one made of the VM's name
	VLAN    int    // 0: untagged
	// Addresses are the only IP addresses that the guest may use; none is any.
	Addresses []netip.Prefix
	Isolated  bool   // it reaches only uplinks and NICs that are not isolated
	Rate      uint64 // bytes a second each way; 0: no limit

	Trunk Trunk // the VLANs that the guest uses with tags; VLAN is the native one
	// ExtraMACs lists the addresses that the guest may use besides MAC. The
	// single entry AnyMAC allows all addresses.
	ExtraMACs    []string
	Promiscuous  bool // it gets copies of other NICs' frames in its VLANs
	Disconnected bool // its link is down
	// NetworkControl lets its frames leave the node with the priority of heartbeats.
	NetworkControl bool

	Firewall    []string // its firewall groups; they come before the groups that apply by tag
	Connections int      // the most connections that its firewall tracks; 0: DefaultConnections
}

// AnyMAC in NIC.ExtraMACs stands for all addresses.
const AnyMAC = "any"

// Trunk is a set of VLANs.
type Trunk []VLANRange

// VLANRange is the VLANs from First to Last, inclusive.
type VLANRange struct{ First, Last int }

// String returns the set as ringo.yaml takes it, such as 10,20-29.
func (t Trunk) String() string {
	var parts []string
	for _, r := range t {
		if r.First == r.Last {
			parts = append(parts, strconv.Itoa(r.First))
		} else {
			parts = append(parts, fmt.Sprintf("%d-%d", r.First, r.Last))
		}
	}
	return strings.Join(parts, ",")
}

// Has reports whether a VLAN is in the set.
func (t Trunk) Has(vlan int) bool {
	return slices.ContainsFunc(t, func(r VLANRange) bool { return r.First <= vlan && vlan <= r.Last })
}

var nicKeys = table[NIC]{
	// One of `networks`. Required.
	{name: "network", read: func(f field, n *NIC) { n.Network = f.word(63) }},
	// Its PCI slot; needs `ringo-3`. Default: its position from 17 on, or the lowest free one.
	// API: PCI slot, 17 to 24. Default: by its position in the list
	{
		name: "slot", since: release.Level02,
		read: func(f field, n *NIC) { n.Slot = f.integer(FirstNICSlot, FirstNICSlot+MaxNICs-1) },
	},
	// The device that the guest sees; virtio is the fastest. Default: `virtio`.
	{
		name: "model", since: release.Level02,
		read: func(f field, n *NIC) { n.Model = choice(f, ModelVirtio, ModelE1000e, ModelVmxnet3) },
	},
	// The name that systemd gives it in the guest, such as `ens192`, `eno1` or `enp6s18`; needs `ringo-3`. Default: `ens` and its slot.
	{
		name: "name", since: release.Level05,
		read: func(f field, n *NIC) { n.Name = f.nicName() },
	},
	// The MAC address, unique in the bundle. Default: see below.
	// API: Default: derived from the VM's name
	{
		name: "mac", clone: CloneDrops,
		read: func(f field, n *NIC) { n.MAC = f.mac() },
	},
	// VLAN that the NIC is in; the guest sees no tags.
	{name: "vlan", read: func(f field, n *NIC) { n.VLAN = f.nativeVLAN() }},
	// VLANs that the guest uses with tags. `vlan` is the native VLAN, which
	// stays untagged even if it is listed here.
	// API: the VLANs that the guest uses with tags, such as 10,20-29; vlan is the native one
	{
		name: "trunk", since: release.Level03,
		read: func(f field, n *NIC) {
			for _, e := range f.words(MaxTrunk) {
				n.Trunk = append(n.Trunk, e.vlanRange())
			}
		},
	},
	// MAC addresses that the guest may use besides `mac`, or `any`; NICs may share them.
	// API: MAC addresses that the guest may use besides mac, or the one entry any
	{
		name: "extra-macs", since: release.Level03,
		read: func(f field, n *NIC) { n.ExtraMACs = f.extraMACs() },
	},
	// The guest gets copies of other NICs' frames in its VLANs. Default: `false`.
	// API: it gets copies of other NICs' frames in its VLANs
	{
		name: "promiscuous", since: release.Level03,
		read: func(f field, n *NIC) { n.Promiscuous = f.boolean() },
	},
	// The guest's frames may leave the node with the 802.1p priorities 6 and 7,
	// and the DSCPs from CS6 on, as a router's do. They then compete with the
	// cluster's heartbeats. Default: `false`, which lowers them to 5 and CS5.
	// API: its frames may leave the node with the priority of network control
	{
		name: "network-control", since: release.Level05,
		read: func(f field, n *NIC) { n.NetworkControl = f.boolean() },
	},
	// Its link is down. Default: `false`.
	{
		name: "disconnected", since: release.Level03,
		read: func(f field, n *NIC) { n.Disconnected = f.boolean() },
	},
	// The only addresses that the guest may use. With this key, the guest
	// cannot be a router or a DHCP server. Default: any.
	// API: the only IP addresses or ranges that the guest may use
	{name: "addresses", read: func(f field, n *NIC) {
		for _, e := range f.words(MaxAddresses) {
			n.Addresses = append(n.Addresses, e.prefix())
		}
	}},
	// The guest reaches uplinks and NICs that are not isolated, but no other isolated one. Default: `false`.
	{name: "isolated", read: func(f field, n *NIC) { n.Isolated = f.boolean() }},
	// Bytes a second, each way. Default: no limit.
	// API: bytes a second each way; 0: no limit
	{name: "rate", read: func(f field, n *NIC) { n.Rate = f.size(MinRate, MaxMemory, 1) }},
	// Firewall groups of this NIC. Their rules come first, before the groups
	// that apply through the VM's tags.
	// API: its firewall groups, besides those that have a tag of the VM
	{
		name: "firewall", since: release.Level04,
		read: func(f field, n *NIC) { n.Firewall = f.names(maxNICGroups) },
	},
	// Connections that its firewall tracks; each takes 84 bytes of the node's memory. Default: 16384.
	// API: how many its firewall tracks. Default: 16384
	{
		name: "connections", since: release.Level04,
		read: func(f field, n *NIC) { n.Connections = f.integer(256, MaxConnections) },
	},
}

// nics reads the NICs of a VM.
func (f field) nics() []NIC {
	var all []NIC
	for _, e := range f.entries(MaxNICs) {
		var n NIC
		if lines := mapping(e, nicKeys, &n); lines != nil && lines["network"] == 0 {
			e.problem(ErrMissing, "a NIC needs network, the name of what it is plugged into")
		}
		all = append(all, n)
	}
	return all
}

// nativeVLAN reads the vlan of a NIC.
func (f field) nativeVLAN() int {
	if len(f.node.Content) > 0 || strings.LastIndexAny(f.node.Value, ",-") > 0 {
		f.problem(ErrType, "found %s, expected one number from 1 to %d; several VLANs go into trunk", describe(f.node), MaxVLAN)
		return 0
	}
	return f.integer(1, MaxVLAN)
}

// vlanRange reads an entry of trunk.
func (f field) vlanRange() VLANRange {
	what := fmt.Sprintf("a VLAN from 1 to %d, or a range such as 20-29", MaxVLAN)
	s, ok := f.scalar(what)
	if !ok {
		return VLANRange{}
	}
	from, to, isRange := strings.Cut(s, "-")
	if !isRange {
		to = from
	}
	first, badFirst := strconv.Atoi(strings.TrimSpace(from))
	last, badLast := strconv.Atoi(strings.TrimSpace(to))
	if badFirst != nil || badLast != nil || first < 1 || last < first || last > MaxVLAN {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
		return VLANRange{}
	}
	return VLANRange{first, last}
}

// extraMACs reads a list of addresses, or AnyMAC.
func (f field) extraMACs() (all []string) {
	entries := f.words(MaxExtraMACs)
	for _, e := range entries {
		switch {
		case !strings.EqualFold(unwrap(e.node.Value), AnyMAC):
			all = append(all, e.mac())
		case len(entries) > 1:
			e.problem(ErrValue, "found %s among other entries; give either addresses or %s", AnyMAC, AnyMAC)
		default:
			return []string{AnyMAC}
		}
	}
	return all
}

// macUsers finds MAC addresses that conflict. NICs may share an extra one, but not with a NIC of
// their network whose own it is.
type macUsers struct {
	own   map[string]macUser
	extra map[[2]string]string // VMs by network and address
}

type macUser struct{ vm, network string }

// add records a NIC's addresses, and describes a conflict; "" if there is none.
func (u macUsers) add(vm string, n *NIC) (conflict string) {
	const taken = "%s is the mac of a NIC of VM %s, so VM %s cannot have it in extra-macs"
	if n.MAC != "" {
		if other, ok := u.own[n.MAC]; ok {
			conflict = fmt.Sprintf("VM %s has the address %s too", other.vm, n.MAC)
		} else if other, ok := u.extra[[2]string{n.Network, n.MAC}]; ok {
			conflict = fmt.Sprintf(taken, n.MAC, vm, other)
		}
		u.own[n.MAC] = macUser{vm, n.Network}
	}
	for _, mac := range n.ExtraMACs {
		if other, ok := u.own[mac]; ok && other.network == n.Network {
			conflict = fmt.Sprintf(taken, mac, other.vm, vm)
		}
		u.extra[[2]string{n.Network, mac}] = vm
	}
	return conflict
}
