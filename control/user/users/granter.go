package users

import (
	"context"
	"strings"

	"ringo/api/errcode"
	"ringo/api/keys"
	v1 "ringo/api/v1"
)

type granterKey struct{}

// WithGranter returns a context in which the Manager changes users, groups and roles only within the rights of u.
func WithGranter(ctx context.Context, u User) context.Context {
	return context.WithValue(ctx, granterKey{}, u)
}

// checkGranter refuses a change of a user, group or role that has a right, before or afterwards, which the context's
// granter lacks. The state before counts too: whoever resets a password can log in with it.
func checkGranter(ctx context.Context, before, change keys.Directory) error {
	by, limited := ctx.Value(granterKey{}).(User)
	own := by.Access()
	if !limited || own.All().Role() == v1.RoleAdminister {
		return nil
	}
	if account := before.User(by.Name); account != nil && account.Quota != (v1.Quota{}) {
		own = withoutQuotaRights(own)
	}
	for _, d := range []keys.Directory{before, before.Merge(change)} {
		for _, changed := range change.Users {
			u := d.User(changed.Name)
			if u == nil {
				continue
			}
			if u.Quota != (v1.Quota{}) {
				return errcode.Forbidden.New("only an administrator gives a quota, or changes a user who has one", "ask an administrator")
			}
			if lacking := own.Lacks(d.Access(u)); lacking != 0 {
				return beyond(by, "user "+u.Name, lacking)
			}
		}
		for _, g := range d.ActiveGroups() {
			if lacking := own.Lacks(keys.Access{d.GrantOf(g)}); lacking != 0 && concerns(change, g) {
				return beyond(by, "group "+g.Name, lacking)
			}
		}
		for _, r := range change.CustomRoles {
			if rights, _ := d.RoleRights(r.Name); !own.All().Has(rights) {
				return beyond(by, "role "+r.Name, rights&^own.All())
			}
		}
	}
	return nil
}

// withoutQuotaRights leaves out the rights that a quota limits. Whoever got them would have them without that limit.
func withoutQuotaRights(a keys.Access) (rest keys.Access) {
	for _, g := range a {
		g.Rights &^= keys.RightCreate | keys.RightResize | keys.RightRevert | keys.RightRestore
		rest = append(rest, g)
	}
	return rest
}

// concerns reports whether a change has a group, or its role.
func concerns(change keys.Directory, g *keys.Group) bool {
	for _, changed := range change.Groups {
		if changed.Name == g.Name {
			return true
		}
	}
	for _, r := range change.CustomRoles {
		if r.Name == g.Role {
			return true
		}
	}
	return false
}

func beyond(by User, what string, lacking keys.Rights) error {
	rights := "all of the role " + lacking.Ceiling()
	if names := lacking.Names(); len(names) > 0 {
		rights = strings.Join(names, ", ")
	}
	return errcode.Forbidden.New("the "+what+" has or would get rights that "+by.Name+" lacks for some VMs, or has only within a quota: "+rights, "ask an administrator")
}
