package users

import (
	"slices"
	"time"

	"ringo/api/keys"
	v1 "ringo/api/v1"
)

// User is the one on whose behalf an operation runs, also on other nodes.
type User struct {
	Name, Role string
	ID         string    // distinguishes the user from removed users with the same name
	Expires    time.Time // of the credentials; zero if they do not expire
	Tags       []string  // limits the role to VMs with one of these tags; empty: no limit

	// Grants is set for a member of groups, whose Role and Tags then hold only for one request.
	Grants keys.Access
}

// Access returns all that the user may do.
func (u User) Access() keys.Access {
	if u.Grants != nil {
		return u.Grants
	}
	return keys.AccessOfRole(u.Role, u.Tags)
}

// TokenRole returns the role of a token with which another node allows the user what this node does.
func (u User) TokenRole() string {
	if u.Grants != nil || u.Role == v1.RoleNone { // a token is never more than its user
		return u.Access().All().Ceiling()
	}
	return keys.LimitedRole(u.Role, u.Tags)
}

// Sees reports whether the user's role applies to a VM with the given tags.
func (u User) Sees(tags []string) bool {
	return len(u.Tags) == 0 || slices.ContainsFunc(tags, func(tag string) bool { return slices.Contains(u.Tags, tag) })
}
