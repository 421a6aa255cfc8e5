package keys

import (
	"fmt"
	"slices"

	"ringo/api/v1"
)

// CustomRole is a named set of rights, in addition to those of the role view. Groups refer to it by its name.
type CustomRole struct {
	Name    string   `json:"name"`
	Rights  []string `json:"rights,omitempty"`
	Comment string   `json:"comment,omitempty"`
	Removed bool     `json:"removed,omitempty"`
	Changed Stamp    `json:"changed"`
}

func (r CustomRole) merge(o CustomRole) CustomRole {
	if newer(o.Changed, r.Changed, fmt.Sprint(o), fmt.Sprint(r)) {
		return o
	}
	return r
}

// IsBuiltIn reports whether no custom role can have a name.
func IsBuiltIn(role string) bool { return role == v1.RoleNone || RightsOf(role) != 0 }

// CustomRole returns the custom role with a name, or nil.
func (d Directory) CustomRole(name string) *CustomRole {
	if i := slices.IndexFunc(d.CustomRoles, func(r CustomRole) bool { return r.Name == name && !r.Removed }); i >= 0 {
		return &d.CustomRoles[i]
	}
	return nil
}

// RoleRights returns the rights of a role that a group can have, and false if there is no such role.
func (d Directory) RoleRights(name string) (Rights, bool) {
	if slices.Contains(Roles(), name) {
		return RightsOf(name), true
	}
	r := d.CustomRole(name)
	if r == nil {
		return 0, false
	}
	rights, _ := ParseRights(r.Rights) // a later release may have added one
	return rights | RightsOf(v1.RoleView), true
}

// CheckRights returns an error if no group could have all of the rights at once.
func CheckRights(rights Rights) error {
	some, others := rights&needingTags(), rights&refusingTags()
	if some == 0 || others == 0 {
		return nil
	}
	const text = "the right %s needs tags, and the right %s cannot have any; put them into two roles, and give each to a group"
	return fmt.Errorf(text, some.Names()[0], others.Names()[0])
}

// WithCustomRole returns the change that adds, replaces or removes a custom role.
func (d Directory) WithCustomRole(r CustomRole) Directory {
	for _, old := range d.CustomRoles {
		if old.Name == r.Name {
			r.Changed = old.Changed
		}
	}
	r.Changed = r.Changed.next()
	return Directory{CustomRoles: []CustomRole{r}}
}
