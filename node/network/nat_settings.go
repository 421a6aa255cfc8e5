package network

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/network/nat"
	"ringo/storage/share"
)

// natSettings returns a NAT network's settings, without Via. via may be nil. The caller holds gateways.mu.
func (m *Manager) natSettings(w, via *Network, all []*Network) nat.Settings {
	s := nat.Settings{MTU: w.MTU, Domain: w.Domain(), NICs: m.natNICs(w)}
	for _, f := range w.def.NAT.Forwards {
		s.Forwards = append(s.Forwards, nat.Forward(f))
	}
	forbid := func(p netip.Prefix, port uint16) {
		s.Forbidden = append(s.Forbidden, nat.Target{Subnet: p, Port: port})
	}
	for _, o := range all {
		if o.own == nil {
			continue
		}
		internal := o != via && slices.ContainsFunc([]bundle.Role{bundle.RoleStorage, bundle.RoleMigration, bundle.RoleHeartbeat}, o.def.Has)
		addresses, routes := o.own.Routing()
		for _, a := range addresses {
			forbid(single(a.Addr()), 0)
			if internal {
				forbid(a, 0)
			} else if o.def.Has(bundle.RoleHeartbeat) {
				forbid(a, bundle.ClusterPort)
			}
		}
		for _, r := range routes {
			if internal && r.To.Bits() > 0 && !o.def.Has(bundle.RoleManagement) {
				forbid(r.To, 0)
			}
		}
	}
	if members := m.members.Load(); members != nil {
		for _, a := range *members {
			forbid(single(a), bundle.ManagementPort)
			forbid(single(a), bundle.ClusterPort)
		}
	}
	for _, p := range m.gateways.portals { // an array may trust the node's address
		forbid(single(p.Addr()), p.Port())
	}
	return s
}

func single(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a, a.BitLen()) }

// Domain returns the DNS domain in which a NAT network's VMs have their names.
func (w *Network) Domain() string { return domainOf(w.Name) }

// domains returns Domain, and then the former ones, which guests may still use.
func (w *Network) domains() []string {
	all := []string{w.Domain()}
	for _, name := range w.def.FormerNames {
		all = append(all, domainOf(name))
	}
	return all
}

func domainOf(network string) string {
	return strings.Trim(strings.NewReplacer(".", "-", "_", "-").Replace(strings.ToLower(network)), "-") + ".internal"
}

// natNICs lists the NICs of a network. The NICs in ringo.yaml come first, in its order, so that a new VM does not take
// an older one's lease. The NICs of other running VMs follow.
func (m *Manager) natNICs(w *Network) (all []nat.NIC) {
	running := m.guests.runningOn(w)
	for i := range m.gateways.defined {
		v := &m.gateways.defined[i]
		for n := 0; n < len(v.NICs) && !v.Template; n++ {
			if !w.def.IsCalled(v.NICs[n].Network) {
				continue
			}
			mac, _ := MACOf(v, n) // the definition was checked
			if at := slices.IndexFunc(running, func(r nat.NIC) bool { return r.MAC == mac }); at >= 0 {
				all, running = append(all, running[at]), slices.Delete(running, at, at+1)
			} else {
				all = append(all, natNIC(nat.NIC{VM: v.Name, MAC: mac}, &v.NICs[n], seededAddresses(v, n)))
			}
		}
	}
	return append(all, running...)
}

// runningOn lists the NICs that have a port in a NAT network.
func (g *guests) runningOn(w *Network) (all []nat.NIC) {
	g.mu.Lock()
	defer g.mu.Unlock()
	var list []*guestNIC
	for _, n := range g.nics {
		if w.def.IsCalled(n.def.Network) {
			list = append(list, n)
		}
	}
	slices.SortFunc(list, func(a, b *guestNIC) int { return cmp.Compare(a.config.Name, b.config.Name) })
	for _, n := range list {
		all = append(all, natNIC(nat.NIC{VM: n.vm, MAC: n.config.MAC, Running: true}, &n.def, n.seeded))
	}
	return all
}

// natNIC adds the addresses of a NIC's definition. Its single addresses and the ones from cloud-init are reserved.
func natNIC(n nat.NIC, d *bundle.NIC, seeded []netip.Addr) nat.NIC {
	n.Allowed, n.Seeded = d.Addresses, seeded
	for _, p := range d.Addresses {
		if p.IsSingleIP() {
			n.Reserved = append(n.Reserved, p.Addr())
		}
	}
	return n
}

// seededAddresses are the static ones that cloud-init gives NIC i of a VM.
func seededAddresses(v *bundle.VM, i int) (all []netip.Addr) {
	c := v.CloudInit
	if c == nil {
		return nil
	}
	for n := 0; i == 0 && n < len(c.Addresses); n++ {
		all = append(all, c.Addresses[n].Addr())
	}
	for _, a := range c.NICAddresses {
		if a.NIC == i && a.Address.IsValid() {
			all = append(all, a.Address.Addr())
		}
	}
	return all
}

// portalsOf lists the portals of SANs and the NFS servers that are given by their addresses.
func portalsOf(b *bundle.Bundle) (all []netip.AddrPort) {
	var portals, urls []string
	for i := range b.SANs {
		portals = append(portals, b.SANs[i].Portals...)
	}
	for _, s := range b.Shares {
		urls = append(urls, s.URL)
	}
	for _, t := range b.BackupTargets {
		urls = append(urls, t.URL)
	}
	for _, url := range urls {
		if a, err := share.ParseURL(url); err == nil && a.Scheme == share.NFS {
			portals = append(portals, a.NFSServer())
		}
	}
	for _, text := range portals {
		if p, err := netip.ParseAddrPort(text); err == nil {
			all = append(all, p)
		}
	}
	return all
}
