package users

import (
	"context"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/internal/limits"
	"ringo/internal/release"
)

// Roles lists the roles that a group can have, and the rights of which custom roles are made.
func (m *Manager) Roles() v1.Roles {
	k, all := m.Keys(), v1.Roles{Rights: keys.AllRights()}
	add := func(name, comment string) {
		rights, _ := k.RoleRights(name)
		all.Roles = append(all.Roles, v1.Role{
			Name: name, Rights: v1.NamesOf(rights.Names()...), Comment: comment,
			BuiltIn: keys.IsBuiltIn(name), Groups: v1.NamesOf(groupsWith(k, name)...),
		})
	}
	for _, name := range keys.Roles() {
		add(name, "")
	}
	for _, r := range k.CustomRoles {
		if !r.Removed {
			add(r.Name, r.Comment)
		}
	}
	return all
}

func groupsWith(k *keys.Node, role string) (names []string) {
	for _, g := range k.ActiveGroups() {
		if g.Role == role {
			names = append(names, g.Name)
		}
	}
	return names
}

// PutRole adds or replaces a custom role.
func (m *Manager) PutRole(ctx context.Context, name string, d v1.RoleDefinition) (v1.AccessChange, error) {
	r, err := customRole(name, d)
	if err == nil {
		err = m.Level().Require(release.Level05, "a custom role")
	}
	if err != nil {
		return v1.AccessChange{}, err
	}
	return m.edit(ctx, func(k *keys.Node) (keys.Directory, error) {
		change := k.WithCustomRole(r)
		after := k.Merge(change)
		for _, group := range groupsWith(k, name) {
			if err := after.CheckScope(k.Group(group)); err != nil {
				return change, fault.Field("rights", "they do not suit the group %s: %v", group, err)
			}
		}
		if k.CustomRole(name) == nil && !m.fits(change) {
			return change, errFull
		}
		return change, nil
	})
}

func customRole(name string, d v1.RoleDefinition) (none keys.CustomRole, err error) {
	if err := keys.CheckName(name); err != nil {
		return none, fault.Field("name", "%v", err)
	}
	if keys.IsBuiltIn(strings.ToLower(name)) {
		return none, fault.Field("name", "%s is a built-in role; choose another name", name)
	}
	rights, err := keys.ParseRights(d.Rights.List())
	if err == nil {
		err = keys.CheckRights(rights)
	}
	if err != nil {
		return none, fault.Field("rights", "%v", err)
	}
	if rights == 0 {
		return none, fault.Field("rights", "give at least one; without any, the role would be the role view")
	}
	if err := keys.CheckComment(d.Comment); err != nil {
		return none, fault.Field("comment", "%v", err)
	}
	return keys.CustomRole{Name: name, Rights: rights.Names(), Comment: d.Comment}, nil
}

// RemoveRole removes a custom role that no group has.
func (m *Manager) RemoveRole(ctx context.Context, name string) (v1.AccessChange, error) {
	return m.edit(ctx, func(k *keys.Node) (keys.Directory, error) {
		if k.CustomRole(name) == nil {
			return keys.Directory{}, errcode.NotFound.Suggest("there is no custom role "+limits.Quote(name), remedy.ListRoles)
		}
		if groups := groupsWith(k, name); len(groups) > 0 {
			return keys.Directory{}, errcode.InUse.New("these groups have the role "+name+": "+strings.Join(groups, ", "), "give them another role first")
		}
		return k.WithCustomRole(keys.CustomRole{Name: name, Removed: true}), nil
	})
}
