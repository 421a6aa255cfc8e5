package users

import (
	"slices"
	"time"
)

// User is the one on whose behalf an operation runs, also on other nodes.
type User struct {
	Name, Role string
	ID         string    // distinguishes the user from removed users with the same name
	Expires    time.Time // of the credentials; zero if they do not expire
	Tags       []string  // limits the role to VMs with one of these tags; empty: no limit
}

// Sees reports whether the user's role applies to a VM with the given tags.
func (u User) Sees(tags []string) bool {
	return len(u.Tags) == 0 || slices.ContainsFunc(tags, func(tag string) bool { return slices.Contains(u.Tags, tag) })
}
