package vsphere

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"ringo/config/vmimport"
	"ringo/internal/limits"
)

const (
	maxVLAN = 4094
	// allVLANs makes a port group of a standard switch a trunk.
	allVLANs = 4095
)

// addNIC adds an adapter with the VLANs of its port group, as far as the user may read them.
func (r *reader) addNIC(ctx context.Context, card *element) {
	n := vmimport.NIC{MAC: card.str("macAddress"), Disconnected: !startsConnected(card), VLAN: vmimport.UnknownVLAN}
	n.Device = vmimport.VMwareNIC(strings.TrimPrefix(card.class, "Virtual"), card.number("slotInfo", "pciSlotNumber"))
	switch b := card.get("backing"); b.classOf() {
	case "VirtualEthernetCardNetworkBackingInfo":
		n.Network = b.str("deviceName")
		r.readPortGroup(ctx, &n)
	case "VirtualEthernetCardDistributedVirtualPortBackingInfo":
		n.Network = b.str("port", "portgroupKey")
		r.readDistributedPortGroup(ctx, &n)
	case "VirtualEthernetCardOpaqueNetworkBackingInfo":
		n.Network = b.str("opaqueNetworkId")
	}
	n.Network = limits.Cut(unescape(n.Network), maxName)
	r.vm.AddNIC(n)
}

func (r *reader) readPortGroup(ctx context.Context, n *vmimport.NIC) {
	host, err := r.retrieve(ctx, r.source.ref("runtime", "host"), "config.network.portgroup", "config.network.vswitch")
	if err != nil {
		return
	}
	for _, g := range host.get("config.network.portgroup").items() {
		if unescape(g.str("spec", "name")) != unescape(n.Network) {
			continue
		}
		n.Isolated = slices.ContainsFunc(host.get("config.network.vswitch").items(), func(s *element) bool {
			return s.str("name") == g.str("spec", "vswitchName") && s.get("pnic") == nil
		})
		if n.VLAN = g.number("spec", "vlanId"); n.VLAN == allVLANs {
			n.VLAN, n.Trunk = 0, []string{fmt.Sprint("1-", maxVLAN)}
		}
		return
	}
}

func (r *reader) readDistributedPortGroup(ctx context.Context, n *vmimport.NIC) {
	g, err := r.retrieve(ctx, ref{"DistributedVirtualPortgroup", n.Network}, "config")
	if err != nil {
		return
	}
	n.Network = g.str("config", "name")
	port := g.get("config", "defaultPortConfig")
	if port.classOf() != "VMwareDVSPortSetting" || g.str("config", "backingType") == "nsx" {
		return
	}
	switch vlan := port.get("vlan"); { // a private VLAN stays unknown
	case vlan == nil, vlan.class == "VmwareDistributedVirtualSwitchVlanIdSpec":
		n.VLAN = vlan.number("vlanId")
	case vlan.class == "VmwareDistributedVirtualSwitchTrunkVlanSpec" && len(vlan.children) <= maxVLAN:
		n.VLAN = 0
		for _, ids := range vlan.all("vlanId") {
			if first, last := max(ids.number("start"), 1), min(ids.number("end"), maxVLAN); first == last {
				n.Trunk = append(n.Trunk, fmt.Sprint(first))
			} else if first < last {
				n.Trunk = append(n.Trunk, fmt.Sprintf("%d-%d", first, last))
			}
		}
	}
}
