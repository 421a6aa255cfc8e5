package users

import (
	"cmp"
	"context"
	"fmt"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/internal/limits"
	"ringo/internal/release"
)

// maxGroups bounds what each request searches.
const maxGroups = 256

// Groups lists the groups by name.
func (m *Manager) Groups() (all []v1.Group) {
	k := m.Keys()
	for _, g := range k.ActiveGroups() {
		all = append(all, k.DescribeGroup(g))
	}
	return all
}

// AddGroup adds a group.
func (m *Manager) AddGroup(ctx context.Context, n v1.Group) (v1.AccessChange, error) {
	if err := keys.CheckName(n.Name); err != nil {
		return v1.AccessChange{}, fault.Field("name", "%v", err)
	}
	return m.edit(ctx, func(k *keys.Node) (keys.Directory, error) {
		switch {
		case k.Group(n.Name) != nil:
			return keys.Directory{}, errcode.Exists.New("there is a group "+n.Name+" already", "choose another name")
		case len(k.ActiveGroups()) >= maxGroups:
			return keys.Directory{}, errcode.Conflict.New(fmt.Sprintf("there are %d groups already", maxGroups), "delete some")
		}
		c := v1.GroupChange{Role: n.Role, Tags: n.Tags, Add: n.Members, Comment: &n.Comment}
		return m.changedGroup(k, keys.NewGroup(n.Name), c, "members")
	})
}

// ChangeGroup changes a group's role or members.
func (m *Manager) ChangeGroup(ctx context.Context, name string, c v1.GroupChange) (v1.AccessChange, error) {
	return m.edit(ctx, func(k *keys.Node) (keys.Directory, error) {
		g := k.Group(name)
		if g == nil {
			return keys.Directory{}, noGroup(name)
		}
		return m.changedGroup(k, *g, c, "add")
	})
}

// changedGroup returns the change of the directory that gives a group a change. addField names c.Add for errors.
func (m *Manager) changedGroup(k *keys.Node, g keys.Group, c v1.GroupChange, addField string) (none keys.Directory, err error) {
	if err := m.Level().Require(release.Level05, "a group of users"); err != nil {
		return none, err
	}
	if err := setRole(k, &g, c); err != nil {
		return none, err
	}
	for _, name := range c.Remove.List() {
		u := k.User(name)
		if u == nil || !g.Has(u) {
			return none, fault.Field("remove", "%s is no member of %s", limits.Quote(name), g.Name)
		}
		g.SetMember(u, false)
	}
	for _, name := range c.Add.List() {
		u := k.User(name)
		if u == nil {
			return none, fault.FieldWithRemedy(addField, remedy.ListUsers, "there is no local user %s", limits.Quote(name))
		}
		g.SetMember(u, true)
	}
	change := keys.Directory{Groups: []keys.Group{g}}
	if grows := c.Add != "" || k.Group(g.Name) == nil; grows && !m.fits(change) {
		return none, errFull
	}
	return change, nil
}

// setRole applies the role, the tags and the comment of a change. A change of the members alone is possible even if
// the group's role is gone.
func setRole(k *keys.Node, g *keys.Group, c v1.GroupChange) error {
	tags := g.Tags
	switch {
	case c.Tags != "" && c.AllVMs:
		return fault.Field("tags", "give either tags or all-vms")
	case c.Tags != "" || c.AllVMs:
		tags = c.Tags.List()
	case c.Role == "" && c.Comment == nil:
		return nil
	}
	g.Set(cmp.Or(c.Role, g.Role), tags, *cmp.Or(c.Comment, &g.Comment))
	if _, ok := k.RoleRights(g.Role); !ok {
		return fault.FieldWithRemedy("role", remedy.ListRoles, "there is no role %s for a group", limits.Quote(g.Role))
	}
	if err := k.CheckScope(g); err != nil {
		return fault.Field("tags", "%v", err)
	}
	if err := keys.CheckComment(g.Comment); err != nil {
		return fault.Field("comment", "%v", err)
	}
	return nil
}

// RemoveGroup removes a group. Its members lose its role at once.
func (m *Manager) RemoveGroup(ctx context.Context, name string) (v1.AccessChange, error) {
	return m.edit(ctx, func(k *keys.Node) (keys.Directory, error) {
		if k.Group(name) == nil {
			return keys.Directory{}, noGroup(name)
		}
		return k.GroupRemoval(name), nil
	})
}

func noGroup(name string) error {
	return errcode.NotFound.Suggest("there is no group "+limits.Quote(name), remedy.ListGroups)
}
