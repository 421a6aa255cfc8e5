package network

import (
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/node/errdefs"
)

// Carrier returns the network that owns this one's switch and uplinks: its parent, or itself.
func (w *Network) Carrier() *Network {
	if w.parent != nil {
		return w.parent
	}
	return w
}

// GuestVLAN returns the VLAN for NICs that name none. On a network with its own uplinks and with addresses of the node,
// the key vlan applies only to the node.
func (w *Network) GuestVLAN() int {
	if w.parent == nil && w.def.Own.Any() {
		return 0
	}
	return w.def.Own.VLAN
}

// holderOfUplinks returns the earlier network that already has all uplinks of w, a network with a VLAN; nil if there is
// none. Only earlier networks count, since they get their NICs first after a restart. A missing NIC is matched by its
// name.
func holderOfUplinks(earlier []*Network, w *Network, nics []NIC) *Network {
	if w.def.Own.VLAN == 0 || w.def.Own.VLANOfNode || len(w.def.Uplinks) == 0 {
		return nil
	}
	for _, other := range earlier {
		lacks := func(name string) bool {
			nic, err := findNIC(nics, name)
			if err != nil {
				return !slices.Contains(other.def.Uplinks, name)
			}
			return !slices.Contains(other.Uplinks, nic.Name)
		}
		if !slices.ContainsFunc(w.def.Uplinks, lacks) {
			return other.Carrier()
		}
	}
	return nil
}

// linkParents resolves each network's key "on", and sets each switch's MTU to the largest MTU of its networks.
func linkParents(all []*Network) {
	for _, w := range all {
		if on := byName(all, w.def.On); on != nil && w.def.On != "" {
			w.parent = on.Carrier()
		}
		w.Carrier().linkMTU = max(w.Carrier().linkMTU, w.MTU)
	}
}

// carries reports whether the node has an address for a role on a network's switch.
func carries(all []*Network, carrier *Network, role bundle.Role) bool {
	return slices.ContainsFunc(all, func(w *Network) bool { return w.Carrier() == carrier && w.serves(role) })
}

// serves reports whether the node has an address for a role on the network.
func (w *Network) serves(role bundle.Role) bool { return w.def.Own.Any() && w.def.Has(role) }

// checkGuestVLAN refuses a change that would put a network's VMs into another VLAN, although neither vlan nor
// on changes.
func checkGuestVLAN(old, w *Network) error {
	switch {
	case old.def.Own.VLAN != w.def.Own.VLAN, old.def.On != w.def.On, old.GuestVLAN() == w.GuestVLAN(), !w.def.Has(bundle.RoleGuests):
	case w.GuestVLAN() == 0:
		return fmt.Errorf("VLAN %d of network %s is %w for VMs, which would become untagged: with addresses and uplinks of its own, vlan is only "+
			"the node's; keep the uplinks in another network, and put this one on that", old.GuestVLAN(), w.Name, errdefs.ErrInUse)
	case w.parent == nil && old.def.Has(bundle.RoleGuests):
		return fmt.Errorf("network %s is %w for untagged VMs, which would move into VLAN %d: without addresses, vlan applies to the VMs; "+
			"remove vlan too", w.Name, errdefs.ErrInUse, w.GuestVLAN())
	}
	return nil
}

// HasGuestOnlyVLAN reports whether the network has a vlan without addresses, which releases before 0.4 refuse.
func (w *Network) HasGuestOnlyVLAN() bool { return w.def.Own.VLAN != 0 && !w.def.Own.Any() }

// AddsVLANNetwork reports whether list newly makes some network a VLAN for its VMs, or a VLAN for them alone.
func (m *Manager) AddsVLANNetwork(list []bundle.Network) bool {
	last := m.List()
	next, _ := newNetworks(list, m.NICs(), last)
	return slices.ContainsFunc(next, func(w *Network) bool {
		old := predecessor(last, &w.def)
		return w.GuestVLAN() != 0 && (old == nil || old.GuestVLAN() == 0 || w.HasGuestOnlyVLAN() && !old.HasGuestOnlyVLAN())
	})
}
