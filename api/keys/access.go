package keys

import (
	"slices"

	"ringo/api/v1"
)

// Grant gives rights for all VMs, or for those that have one of its tags.
type Grant struct {
	Rights Rights
	Tags   []string
}

// newGrant leaves out the rights that cannot have this scope. Each change checks that there are none, but two
// changes on different nodes can be valid only one by one.
func newGrant(rights Rights, tags []string) Grant {
	switch {
	case len(tags) > 0:
		rights &= RightsOf(v1.RoleOwn)
	case !rights.Has(restOfAdminister):
		rights &^= needingTags()
	}
	return Grant{rights, tags}
}

func (g Grant) sees(vmTags []string) bool {
	return len(g.Tags) == 0 || slices.ContainsFunc(vmTags, func(tag string) bool { return slices.Contains(g.Tags, tag) })
}

// Access is all that a user may do: one grant for the user's own role, and one for each group. Grants are never
// mixed. Who may view all VMs and operate some must not operate all.
type Access []Grant

// AccessOfRole returns the access of a built-in role.
func AccessOfRole(role string, tags []string) Access { return Access{newGrant(RightsOf(role), tags)} }

// Access returns the present access of a user.
func (d Directory) Access(u *User) Access {
	all := AccessOfRole(u.Role, u.Tags)
	for _, g := range d.GroupsOf(u) {
		all = append(all, d.GrantOf(g))
	}
	return all
}

// Limit returns the part of the access that a built-in role includes, as for a token with that role.
func (a Access) Limit(role string) (limited Access) {
	for _, g := range a {
		limited = append(limited, newGrant(g.Rights&RightsOf(role), g.Tags))
	}
	return limited
}

// All returns the rights that hold for any VM at all.
func (a Access) All() (rights Rights) {
	for _, g := range a {
		rights |= g.Rights
	}
	return rights
}

// For returns the rights for a VM with the given tags.
func (a Access) For(vmTags []string) (rights Rights) {
	for _, g := range a {
		if g.sees(vmTags) {
			rights |= g.Rights
		}
	}
	return rights
}

// Throughout returns the rights that hold for every VM in a scope. A scope without tags has all VMs.
func (a Access) Throughout(scope []string) Rights {
	rights := a.For(scope[:min(len(scope), 1)])
	for _, tag := range scope {
		rights &= a.For([]string{tag})
	}
	return rights
}

// Scope returns the tags of the VMs for which a right holds, or none if it holds for all. ok is false if no grant
// has the right.
func (a Access) Scope(right Rights) (tags []string, ok bool) {
	for _, g := range a {
		if !g.Rights.Has(right) {
			continue
		}
		if len(g.Tags) == 0 {
			return nil, true
		}
		ok = true
		for _, tag := range g.Tags {
			if !slices.Contains(tags, tag) {
				tags = append(tags, tag)
			}
		}
	}
	return tags, ok
}

// Lacks returns the rights that another access has for some VM, and that a lacks for that VM.
func (a Access) Lacks(other Access) (rights Rights) {
	for _, g := range other {
		rights |= g.Rights &^ a.Throughout(g.Tags)
	}
	return rights
}

// Equal reports whether both allow the same.
func (a Access) Equal(other Access) bool { return a.Lacks(other) == 0 && other.Lacks(a) == 0 }
