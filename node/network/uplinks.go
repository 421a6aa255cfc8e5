package network

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/node/errdefs"
	"ringo/node/health"
)

// UnusableUplink is an uplink that the machine lacks, or that another network has.
type UnusableUplink struct {
	Network int // its index in the list
	Name    string
	Err     error
}

// unusable returns the uplinks that network i names but did not get.
func unusable(all []*Network, i int, nics []NIC) (found []UnusableUplink) {
	if w := all[i]; w.parent != nil {
		if w.def.Bond != (bundle.Bond{}) && w.def.Bond.Complete() != w.parent.def.Bond.Complete() {
			err := fmt.Errorf("%w by network %s, with another bond; set the bond only there", errdefs.ErrInUse, w.parent.Name)
			found = append(found, UnusableUplink{i, w.def.Uplinks[0], err})
		}
		return found
	}
	for _, name := range all[i].def.Uplinks {
		nic, err := findNIC(nics, name)
		for j, other := range all {
			if err == nil && j != i && slices.Contains(other.Uplinks, nic.Name) {
				err = fmt.Errorf("%w by network %s; to share its uplinks, give this network a vlan, and on: %[2]s instead of uplinks", errdefs.ErrInUse, other.Name)
			}
		}
		if err != nil {
			found = append(found, UnusableUplink{i, name, err})
		}
	}
	return found
}

// NewUnusable returns the uplinks that are unusable in list, but not in the present networks.
func (m *Manager) NewUnusable(list []bundle.Network) (found []UnusableUplink) {
	last, nics := m.List(), m.NICs()
	next, _ := newNetworks(list, nics, last)
	for i, w := range next {
		old := byName(last, w.Name)
		for _, u := range unusable(next, i, nics) {
			if old == nil || old.parent != nil || !slices.Contains(old.def.Uplinks, u.Name) {
				found = append(found, u)
			}
		}
	}
	return found
}

// uplinkProblems reports the networks that have none of their uplinks. The NIC of a driver VM appears late.
func (m *Manager) uplinkProblems() (problems []health.Problem) {
	all := m.List()
	for i, w := range all {
		if len(w.nics) > 0 || w.parent != nil || time.Since(w.made) < LinkTime {
			continue
		}
		var reasons []string
		for _, u := range unusable(all, i, m.NICs()) {
			reasons = append(reasons, fmt.Sprintf("%s: %v", u.Name, u.Err))
		}
		if len(reasons) == 0 {
			continue
		}
		problems = append(problems, health.Warningf(health.NoLink, "network "+w.Name, "the network %s has none of its uplinks: %s", w.Name, strings.Join(reasons, "; ")))
	}
	return problems
}
