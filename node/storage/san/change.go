package san

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/node/errdefs"
	"ringo/storage/iscsi"
)

// Check refuses a ringo.yaml that lacks the SAN of an open LUN, gives it another target, or takes
// the last storage network from it.
func (m *Manager) Check(next *bundle.Bundle) error {
	reaches := func(b *bundle.Bundle) bool {
		return slices.ContainsFunc(b.Networks, func(w bundle.Network) bool { return w.Own.Any() && w.Has(bundle.RoleStorage) })
	}
	cut := reaches(m.env.Bundle()) && !reaches(next)
	var users []string
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.all {
		if u.device != nil && u.user != prober && (cut || u.sanIn(next) == nil) {
			users = append(users, fmt.Sprintf("%s (%s)", u.user, u.name))
		}
	}
	slices.Sort(users)
	switch {
	case len(users) == 0:
		return nil
	case cut:
		return fmt.Errorf("the last network with the role storage is %w by %s", errdefs.ErrInUse, strings.Join(users, ", "))
	}
	return fmt.Errorf("the SAN's target is %w by %s", errdefs.ErrInUse, strings.Join(users, ", "))
}

// sanIn is the LUN's SAN in a ringo.yaml; nil if that lacks it, or has another target under its name.
func (u *lun) sanIn(b *bundle.Bundle) *bundle.SAN {
	if s, _, ok := b.Unit(u.name); ok && s.Target == u.san.Target {
		return s
	}
	return nil
}

// Apply gives the open LUNs the portals and the credentials that ringo.yaml has now.
func (m *Manager) Apply() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.all {
		if u.device != nil {
			m.follow(u)
		}
	}
}

// follow is Apply for one LUN. The lock is held.
func (m *Manager) follow(u *lun) {
	s := u.sanIn(m.env.Bundle())
	if s == nil {
		return
	}
	var err error
	if d, ok := u.device.(interface{ SetAuth(iscsi.Auth) error }); ok {
		err = d.SetAuth(chap(s))
	}
	if err = errors.Join(err, u.device.SetPortals(s.Portals)); err != nil {
		m.env.Log.Warnf("LUN %s gets the changes of its SAN when it is next opened: %v", u.name, err)
	}
}
