package users

import (
	"slices"
	"time"
)

// User is the one on whose behalf an operation runs, also on other nodes.
type User struct {
	Name, Role string
	ID         string    // tells the user from removed ones of the same name
	Expires    time.Time // of the credentials; zero if they do not expire
	Tags       []string  // the role is limited to the VMs with one of them; none: no limit
}

// Sees reports whether the role holds for a VM with some tags.
func (u User) Sees(tags []string) bool {
	return len(u.Tags) == 0 || slices.ContainsFunc(tags, func(tag string) bool { return slices.Contains(u.Tags, tag) })
}
