package vsphere

import (
	"context"
	"fmt"
	"slices"

	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"ringo/config/vmimport"
)

const (
	maxVLAN = 4094
	// allVLANs makes a port group of a standard switch a trunk.
	allVLANs = 4095
)

// addNIC adds an adapter with the VLANs of its port group, as far as the user may read them.
func (r *reader) addNIC(ctx context.Context, card *types.VirtualEthernetCard) {
	n := vmimport.NIC{MAC: card.MacAddress, Disconnected: !startsConnected(&card.VirtualDevice), VLAN: vmimport.UnknownVLAN}
	switch b := card.Backing.(type) {
	case *types.VirtualEthernetCardNetworkBackingInfo:
		n.Network = b.DeviceName
		r.readPortGroup(ctx, &n)
	case *types.VirtualEthernetCardDistributedVirtualPortBackingInfo:
		n.Network = b.Port.PortgroupKey
		r.readDistributedPortGroup(ctx, &n)
	case *types.VirtualEthernetCardOpaqueNetworkBackingInfo:
		n.Network = b.OpaqueNetworkId
	}
	n.Network = unescape(n.Network)
	r.vm.AddNIC(n)
}

func (r *reader) readPortGroup(ctx context.Context, n *vmimport.NIC) {
	var host mo.HostSystem
	if r.source.Runtime.Host == nil || r.retrieve(ctx, *r.source.Runtime.Host, &host, "config.network.portgroup", "config.network.vswitch") != nil || host.Config == nil || host.Config.Network == nil {
		return
	}
	for _, g := range host.Config.Network.Portgroup {
		if unescape(g.Spec.Name) != unescape(n.Network) {
			continue
		}
		n.Isolated = slices.ContainsFunc(host.Config.Network.Vswitch, func(s types.HostVirtualSwitch) bool {
			return s.Name == g.Spec.VswitchName && len(s.Pnic) == 0
		})
		if n.VLAN = int(g.Spec.VlanId); n.VLAN == allVLANs {
			n.VLAN, n.Trunk = 0, []string{fmt.Sprint("1-", maxVLAN)}
		}
	}
}

func (r *reader) readDistributedPortGroup(ctx context.Context, n *vmimport.NIC) {
	var g mo.DistributedVirtualPortgroup
	if r.retrieve(ctx, types.ManagedObjectReference{Type: "DistributedVirtualPortgroup", Value: n.Network}, &g, "config") != nil {
		return
	}
	n.Network = g.Config.Name
	port, ok := g.Config.DefaultPortConfig.(*types.VMwareDVSPortSetting)
	if !ok || g.Config.BackingType == string(types.DistributedVirtualPortgroupBackingTypeNsx) {
		return
	}
	switch vlan := port.Vlan.(type) { // a private VLAN stays unknown
	case nil:
		n.VLAN = 0
	case *types.VmwareDistributedVirtualSwitchVlanIdSpec:
		n.VLAN = int(vlan.VlanId)
	case *types.VmwareDistributedVirtualSwitchTrunkVlanSpec:
		n.VLAN = 0
		for _, ids := range vlan.VlanId {
			if first, last := max(ids.Start, 1), min(ids.End, maxVLAN); first == last {
				n.Trunk = append(n.Trunk, fmt.Sprint(first))
			} else if first < last {
				n.Trunk = append(n.Trunk, fmt.Sprintf("%d-%d", first, last))
			}
		}
	}
}
