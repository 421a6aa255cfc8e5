package san

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/node/errdefs"
	"ringo/storage/iscsi"
	nfslun "ringo/storage/nfs/lun"
)

// Check refuses a ringo.yaml that lacks the SAN of an open LUN, gives it another target, or takes
// the last storage network or the subnet of its portals from it.
func (m *Manager) Check(next *bundle.Bundle) error {
	reaches := func(b *bundle.Bundle) bool {
		return slices.ContainsFunc(b.Networks, func(w bundle.Network) bool { return w.Own.Any() && w.Has(bundle.RoleStorage) })
	}
	cut := reaches(m.env.Bundle()) && !reaches(next)
	var users, unreached []string
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.all {
		switch s, user := u.sanIn(next), fmt.Sprintf("%s (%s)", u.user, u.name); {
		case u.device == nil || u.user == prober:
		case s != nil && len(s.WWPNs) > 0: // it needs no network
		case s != nil && s.IsShare(): // it may use the management network too
		case cut || s == nil:
			users = append(users, user)
		case !slices.ContainsFunc(s.Portals, func(p string) bool { return !losesSubnet(m.env.Bundle(), next, p) }):
			unreached = append(unreached, user)
		}
	}
	slices.Sort(users)
	slices.Sort(unreached)
	switch {
	case len(users) == 0 && len(unreached) > 0:
		return fmt.Errorf("the subnet of the SAN's portals is %w by %s", errdefs.ErrInUse, strings.Join(unreached, ", "))
	case len(users) == 0:
		return nil
	case cut:
		return fmt.Errorf("the last network with the role storage is %w by %s", errdefs.ErrInUse, strings.Join(users, ", "))
	}
	return fmt.Errorf("the SAN's target or the share's path is %w by %s", errdefs.ErrInUse, strings.Join(users, ", "))
}

// losesSubnet reports whether a storage network has a static address in a portal's subnet, and none will.
// That network may go over to a gateway or to dynamic addresses instead.
func losesSubnet(last, next *bundle.Bundle, portal string) bool {
	at, err := netip.ParseAddrPort(portal)
	near := func(w bundle.Network) bool {
		return w.Has(bundle.RoleStorage) && slices.ContainsFunc(w.Own.Addresses, func(p netip.Prefix) bool { return p.Contains(at.Addr()) })
	}
	i := slices.IndexFunc(last.Networks, near)
	return err == nil && i >= 0 && !slices.ContainsFunc(next.Networks, func(w bundle.Network) bool {
		routed := len(w.Own.Gateways) > 0 || w.Own.DHCP || w.Own.SLAAC
		return near(w) || w.Name == last.Networks[i].Name && w.Has(bundle.RoleStorage) && routed
	})
}

// sanIn is the LUN's SAN in a ringo.yaml; nil if that lacks it, or has another target under its name.
func (u *lun) sanIn(b *bundle.Bundle) *bundle.SAN {
	if s, _, ok := b.PoolUnit(u.name); ok && s.Identity() == u.san.Identity() {
		return s
	}
	return nil
}

// Apply gives the open LUNs the portals, WWPNs and credentials that ringo.yaml has now.
func (m *Manager) Apply() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.all {
		if u.device != nil {
			m.follow(u)
		}
	}
}

// follow applies the current configuration to one LUN. The caller holds the lock.
func (m *Manager) follow(u *lun) {
	s := u.sanIn(m.env.Bundle())
	if s == nil {
		return
	}
	var err error
	if d, ok := u.device.(interface{ SetAuth(iscsi.Auth) error }); ok {
		err = d.SetAuth(chap(s))
	}
	switch d := u.device.(type) {
	case interface{ SetPortals([]string) error }:
		err = errors.Join(err, d.SetPortals(s.Portals))
	case *nfslun.Registry:
		d.SetAddress(s.NFS)
	case interface{ SetTargets([]uint64) error }:
		err = d.SetTargets(s.WWPNs)
	}
	if err != nil {
		m.env.Log.Warnf("LUN %s gets the changes of its SAN when it is next opened: %v", u.name, err)
	}
}
