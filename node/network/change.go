package network

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"ringo/api/bundle"
	vswitch "ringo/network/switch"
	"ringo/node/errdefs"
)

// Apply replaces the node's networks by the ones in list. VMs stay on their switches. Bonds and the node's connections
// go on where their settings allow it. The error says what was left out.
func (m *Manager) Apply(list []bundle.Network) error {
	m.changing.Lock()
	defer m.changing.Unlock()
	next, err := newNetworks(list, m.NICs(), m.List())
	return errors.Join(err, m.replace(next))
}

// replace replaces the present networks by new ones. The caller holds changing.
func (m *Manager) replace(next []*Network) (err error) {
	last := m.List()
	keepUnchanged(last, next)
	for _, old := range last { // first, because a NIC may go to another network
		if w := successor(last, next, old); w != old {
			err = errors.Join(err, m.handOver(old, w))
		}
	}
	changed := slices.DeleteFunc(slices.Clone(next), func(w *Network) bool { return slices.Contains(last, w) })
	var newBonds []*Network
	for _, w := range changed {
		if w.parent != nil {
			continue
		}
		if failed := m.startSwitch(w); failed != nil {
			err = errors.Join(err, fmt.Errorf("network %s: %w", w.Name, failed))
		}
		if w.Switch != nil && w.life == nil {
			m.startBond(w)
			newBonds = append(newBonds, w)
		}
	}
	for _, w := range changed {
		if w.Switch = w.Carrier().Switch; w.Switch != nil {
			err = errors.Join(err, m.updateStack(w, len(last) > 0))
		}
	}
	m.mu.Lock()
	m.networks = slices.DeleteFunc(next, func(w *Network) bool { return w.Switch == nil })
	m.mu.Unlock()
	m.guests.followRenames(m.List())
	for _, w := range newBonds {
		m.startLLDP(w)
	}
	m.cards.start(len(last) == 0)
	return errors.Join(err, m.guests.updateAll(), m.updateListeners(), m.updateNAT())
}

// keepUnchanged replaces each unchanged network in next by its running instance from last.
func keepUnchanged(last, next []*Network) {
	unchanged := func(w *Network) *Network {
		if old := byName(last, w.Name); old != nil && reflect.DeepEqual(old.def, w.def) && old.sameNICs(w) && old.linkMTU == w.linkMTU {
			return old
		}
		return nil
	}
	for i, w := range next {
		if old := unchanged(w); old != nil && w.parent == nil && old.parent == nil {
			next[i] = old
		}
	}
	for i, w := range next {
		if w.parent == nil {
			continue
		}
		w.parent = byName(next, w.parent.Name)
		if old := unchanged(w); old != nil && old.parent == w.parent {
			next[i] = old
		}
	}
}

// startSwitch makes or reconfigures the switch of a network without a parent.
func (m *Manager) startSwitch(w *Network) (err error) {
	if w.Switch == nil {
		w.Switch, err = vswitch.New(switchConfig(w))
	} else {
		err = w.Reconfigure(switchConfig(w))
	}
	for _, nic := range w.nics {
		if l, ok := nic.Link.(interface{ SetNetworkMTU(int) }); ok && w.Switch != nil {
			l.SetNetworkMTU(w.linkMTU)
		}
	}
	return err
}

// handOver gives the successor of a network what goes on, and stops the rest. next is nil if there is none.
func (m *Manager) handOver(old, next *Network) (err error) {
	if next != nil && m.keepsStack(old, next) {
		next.own = old.own
	} else {
		err = old.stopStack()
	}
	keepsSwitch := next != nil && old.keepsSwitch(next)
	if keepsSwitch && old.keepsBond(next) {
		next.bonded = old.bonded
	} else if old.parent == nil {
		old.stopBond()
	}
	if next == nil {
		m.env.Log.Infof("network %s: deleted", old.Name)
		return err
	}
	if keepsSwitch {
		next.Switch = old.Switch
	}
	if old.Name != next.Name {
		m.env.Log.Infof("network %s: renamed to %s", old.Name, next.Name)
	} else if !reflect.DeepEqual(old.def, next.def) || !old.sameNICs(next) {
		m.env.Log.Infof("network %s: changed", old.Name)
	}
	if vms := old.Users(); old.MTU != next.MTU && len(vms) > 0 {
		m.env.Log.Warnf("network %s: these VMs are told of the MTU %d at their next start: %s", old.Name, next.MTU, strings.Join(vms, ", "))
	}
	return err
}

// keepsSwitch reports whether the network's next definition can reuse its switch. It cannot if new uplinks would get
// frames from VMs in their former VLAN, or from a gateway. With a new switch, each port moves when it is ready.
func (w *Network) keepsSwitch(next *Network) bool {
	return w.parent == nil && next.parent == nil &&
		(w.sameNICs(next) || w.GuestVLAN() == next.GuestVLAN() && w.def.NAT.Enabled() == next.def.NAT.Enabled())
}

// Users are the owners of a network's ports, but for the node's own.
func (w *Network) Users() (names []string) {
	for _, p := range w.Ports() {
		if (w.own == nil || p != w.own.port) && p.Name() != GatewayPort {
			names = append(names, PortOwner(p.Name()))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Check refuses networks that would take their switch from VMs, or the last address or uplink from
// the API or the cluster.
func (m *Manager) Check(list []bundle.Network) error {
	last := m.List()
	next, unusable := newNetworks(list, m.NICs(), last)
	var moved error // a loss of reachability is reported first
	for _, old := range last {
		w := successor(last, next, old)
		if users := old.Users(); len(users) > 0 && (w == nil || old.def.Has(bundle.RoleGuests) && !w.def.Has(bundle.RoleGuests)) {
			return fmt.Errorf("network %s is %w by %s", old.Name, errdefs.ErrInUse, strings.Join(users, ", "))
		}
		if w != nil && moved == nil {
			moved = checkGuestVLAN(old, w)
		}
	}
	for _, role := range []bundle.Role{bundle.RoleManagement, bundle.RoleHeartbeat} {
		serves := func(w *Network) bool { return w.serves(role) }
		linked := func(w *Network) bool {
			return serves(w) && (w.Carrier().ownVia != nil || slices.ContainsFunc(w.Carrier().nics, func(c *NIC) bool { return c.Up() }))
		}
		switch {
		case !m.listens(role):
		case !slices.ContainsFunc(next, serves):
			return fmt.Errorf("%w: no network would have an address and the role %s", errdefs.ErrCutOff, role)
		case slices.ContainsFunc(last, linked) && !slices.ContainsFunc(next, linked):
			return errors.Join(fmt.Errorf("%w: no network with the role %s would have an uplink with a link", errdefs.ErrCutOff, role), unusable)
		}
	}
	return moved
}

// Endangered names the networks by which the node is reached in a role, and on which a list may end that.
func (m *Manager) Endangered(list []bundle.Network, role bundle.Role) (names []string) {
	if !m.listens(role) {
		return nil
	}
	last := m.List()
	next, _ := newNetworks(list, m.NICs(), last)
	for _, old := range m.withRole(role) {
		if w := successor(last, next, old); w == nil || !w.def.Has(role) || !reflect.DeepEqual(reachability(old), reachability(w)) {
			names = append(names, old.Name)
		}
	}
	return names
}

// reachability reduces a network's definition to what can cut the node off: it adds the carrier's uplinks, and clears
// the other keys.
func reachability(w *Network) bundle.Network {
	d, carrier := w.def, &w.Carrier().def
	d.Name, d.FormerNames = d.FirstName(), nil
	d.On, d.Uplinks, d.Bond = carrier.FirstName(), carrier.Uplinks, carrier.Bond.Complete()
	d.Own.DNS, d.Roles, d.Bond.Hash = nil, nil, ""
	return d
}
