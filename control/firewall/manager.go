package firewall

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/config/settings"
	"ringo/control/cluster/peers"
	"ringo/control/configuration"
	"ringo/control/fault"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/internal/limits"
	"ringo/node"
)

// The lists of ringo.yaml.
const (
	groupList = "firewall-groups"
	setList   = "address-sets"
)

// Manager edits and describes the firewall's groups and address sets. It is safe for concurrent use.
type Manager struct {
	Node        *node.Node
	Cluster     *peers.Cluster
	Definitions *configuration.Definitions
	Tags        *Tags

	mu         sync.Mutex
	sharedText string          // the cluster's settings, as last seen
	shared     map[string]bool // the groups that sharedText defines
}

// CreateGroup adds a group. In a cluster, it is added to all nodes.
func (m *Manager) CreateGroup(ctx context.Context, u users.User, g v1.FirewallGroup) (v1.Applied, error) {
	return m.putGroup(ctx, u, g, func(b *bundle.Bundle) error {
		if findGroup(b, g.Name) != nil {
			return errcode.Exists.New("there is a firewall group "+g.Name+" already", "")
		}
		return nil
	})
}

// ChangeGroup replaces a group. In a cluster, a group that only this node had is then defined for all nodes.
func (m *Manager) ChangeGroup(ctx context.Context, u users.User, g v1.FirewallGroup, pre version.Precondition) (v1.Applied, error) {
	return m.putGroup(ctx, u, g, func(b *bundle.Bundle) error {
		if now := findGroup(b, g.Name); now != nil {
			return pre.Check(version.Of(describeGroup(now)))
		}
		return errcode.NotFound.Suggest("there is no firewall group "+limits.Quote(g.Name), remedy.ListFirewallGroups)
	})
}

func (m *Manager) putGroup(ctx context.Context, u users.User, g v1.FirewallGroup, check func(*bundle.Bundle) error) (v1.Applied, error) {
	done, err := m.Definitions.Change(ctx, u, groupList, func(b *bundle.Bundle, t *settings.Tree) error {
		if err := check(b); err != nil {
			return err
		}
		for _, s := range b.AddressSets { // copy this node's own sets to the cluster if the group uses them
			names := func(r v1.FirewallRule) bool { return slices.Contains(r.From, s.Name) || slices.Contains(r.To, s.Name) }
			if (slices.ContainsFunc(g.In, names) || slices.ContainsFunc(g.Out, names)) && !t.Has(setList, s.Name) {
				if err := configuration.PutValue(t, setList, s.Name, describeSet(&s)); err != nil {
					return err
				}
			}
		}
		return configuration.PutValue(t, groupList, g.Name, store(g))
	})
	if now := findGroup(m.Definitions.Current(), g.Name); err == nil && now != nil {
		m.Tags.Refresh()
		want := version.Of(describeGroup(now))
		lagging := m.awaitNodes(ctx, u, func(x v1.Firewall) bool {
			return slices.ContainsFunc(x.Groups, func(g v1.FirewallGroupStatus) bool { return g.Version == want })
		})
		vms := m.vms()
		done.Warnings = slices.Concat(done.Warnings, lagging, m.warningsOf(now, vms, m.overridden(vms)))
	}
	return done, err
}

// DeleteGroup removes a group that no NIC names.
func (m *Manager) DeleteGroup(ctx context.Context, u users.User, name string) (v1.Applied, error) {
	var named []string
	for _, d := range m.vms() {
		if slices.ContainsFunc(d.NICs, func(n bundle.NIC) bool { return slices.Contains(n.Firewall, name) }) {
			named = append(named, d.Name)
		}
	}
	if len(named) > 0 {
		return v1.Applied{}, errcode.Conflict.New("the firewall group "+name+" is named by a NIC of "+abbreviate(named), "remove it there first")
	}
	return m.Definitions.Delete(ctx, u, groupList, name)
}

// CreateSet adds an address set. In a cluster, it is added to all nodes.
func (m *Manager) CreateSet(ctx context.Context, u users.User, s v1.AddressSet) (v1.Applied, error) {
	return m.putSet(ctx, u, s, func(b *bundle.Bundle) error {
		if findSet(b, s.Name) != nil {
			return errcode.Exists.New("there is an address set "+s.Name+" already", "")
		}
		return nil
	})
}

// ChangeSet replaces an address set.
func (m *Manager) ChangeSet(ctx context.Context, u users.User, s v1.AddressSet, pre version.Precondition) (v1.Applied, error) {
	return m.putSet(ctx, u, s, func(b *bundle.Bundle) error {
		now := findSet(b, s.Name)
		if now == nil {
			return errcode.NotFound.Suggest("there is no address set "+limits.Quote(s.Name), remedy.ListAddressSets)
		}
		return pre.Check(version.Of(describeSet(now)))
	})
}

func (m *Manager) putSet(ctx context.Context, u users.User, s v1.AddressSet, check func(*bundle.Bundle) error) (v1.Applied, error) {
	if len(s.Addresses) == 0 {
		return v1.Applied{}, fault.Field("addresses", "found none, expected at least one address or subnet")
	}
	done, err := m.Definitions.Change(ctx, u, setList, func(b *bundle.Bundle, t *settings.Tree) error {
		if err := check(b); err != nil {
			return err
		}
		return configuration.PutValue(t, setList, s.Name, s)
	})
	if now := findSet(m.Definitions.Current(), s.Name); err == nil && now != nil {
		want := version.Of(describeSet(now))
		done.Warnings = append(done.Warnings, m.awaitNodes(ctx, u, func(x v1.Firewall) bool {
			return slices.ContainsFunc(x.AddressSets, func(s v1.AddressSetStatus) bool { return s.Version == want })
		})...)
	}
	return done, err
}

// DeleteSet removes an address set that no rule names.
func (m *Manager) DeleteSet(ctx context.Context, u users.User, name string) (v1.Applied, error) {
	if groups := groupsNaming(m.Definitions.Current(), name); len(groups) > 0 {
		return v1.Applied{}, errcode.Conflict.New("the address set "+name+" is named by a rule of "+abbreviate(groups), "remove it there first")
	}
	return m.Definitions.Delete(ctx, u, setList, name)
}

// abbreviate joins the first few names, and says how many more there are.
func abbreviate(names []string) string {
	const shown = 8
	if len(names) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
	}
	return strings.Join(names, ", ")
}
