package keys

import (
	"cmp"
	"slices"
	"time"

	"ringo/api/v1"
)

// Directory says who may use an installation. The key folder, each bundle and
// each node have a copy, and any of them can be changed without the others.
// Copies that have merged the same changes are equal, whatever the order of the
// changes. So a user can be removed on a node that has no quorum.
//
// A Directory is never changed in place.
type Directory struct {
	Users        []User        `json:"users,omitempty"`
	Tokens       []Token       `json:"tokens,omitempty"`
	Certificates []Certificate `json:"certificates,omitempty"`

	// Only nodes have these, from level 0.5 on.
	Groups      []Group      `json:"groups,omitempty"`
	CustomRoles []CustomRole `json:"roles,omitempty"`
}

// Empty reports whether the directory has no entry.
func (d Directory) Empty() bool {
	return len(d.Users)+len(d.Tokens)+len(d.Certificates)+len(d.Groups)+len(d.CustomRoles) == 0
}

// Merge returns the union of both directories. Where both have an entry, the
// newest changes win.
func (d Directory) Merge(o Directory) Directory {
	return Directory{
		Users:        mergeBy(d.Users, o.Users, func(u User) string { return u.Name + " " + u.ID }, User.merge),
		Tokens:       mergeBy(d.Tokens, o.Tokens, func(t Token) string { return t.ID }, Token.merge),
		Certificates: mergeBy(d.Certificates, o.Certificates, func(c Certificate) string { return c.Name }, Certificate.merge),
		Groups:       mergeBy(d.Groups, o.Groups, func(g Group) string { return g.Name + " " + g.ID }, Group.merge),
		CustomRoles:  mergeBy(d.CustomRoles, o.CustomRoles, func(r CustomRole) string { return r.Name }, CustomRole.merge),
	}
}

// mergeBy joins two lists, and sorts the result by its keys.
func mergeBy[T any](a, b []T, key func(T) string, merge func(T, T) T) (merged []T) {
	all := slices.Concat(a, b)
	slices.SortStableFunc(all, func(x, y T) int { return cmp.Compare(key(x), key(y)) })
	for _, x := range all {
		if last := len(merged) - 1; last >= 0 && key(merged[last]) == key(x) {
			merged[last] = merge(merged[last], x)
		} else {
			merged = append(merged, x)
		}
	}
	return merged
}

// User returns the user with the given name, or nil. If two users were added
// concurrently under one name, it returns the later one.
func (d Directory) User(name string) (found *User) {
	for i := range d.Users {
		u := &d.Users[i]
		if u.Name == name && !u.Removed && (found == nil || u.Changed.Added > found.Changed.Added) {
			found = u
		}
	}
	return found
}

// Active returns the users that User can find. It leaves out removed and
// shadowed users.
func (d Directory) Active() (all []User) {
	for i := range d.Users {
		if u := &d.Users[i]; d.User(u.Name) == u {
			all = append(all, *u)
		}
	}
	return all
}

// Administrators returns the names of the administrators who are enabled and
// never expire. The oldest comes first, because nodes of an earlier version
// know only the users in their bundles.
func (d Directory) Administrators() (names []string) {
	all := d.Active()
	slices.SortStableFunc(all, func(a, b User) int { return cmp.Compare(a.Changed.Added, b.Changed.Added) })
	for _, u := range all {
		if u.Role == v1.RoleAdminister && !u.Disabled && u.Expires == 0 {
			names = append(names, u.Name)
		}
	}
	return names
}

// Removal returns the change that removes every user with the given name.
func (d Directory) Removal(name string) (change Directory) {
	for _, u := range d.Users {
		if u.Name == name {
			change.Users = append(change.Users, User{Name: name, ID: u.ID, Removed: true})
		}
	}
	return change
}

// MaxUnnamedTokens is how many tokens without a name are listed for a user. Older ones stay valid.
const MaxUnnamedTokens = 16

// supersedes reports whether the directory records that a token's user was
// removed, or has a newer password. Every node that merges the directory then
// refuses the token, even without the token's record.
func (d Directory) supersedes(t Token) bool {
	return slices.ContainsFunc(d.Users, func(u User) bool {
		return u.Name == t.User && u.ID == t.UserID && (u.Removed || u.Changed.Password > t.Password)
	})
}

// Pruned returns the directory without the tokens that have expired or are
// superseded, and without the memberships of removed users. Of each user's unnamed tokens it keeps only the newest.
// Revocations are kept a day longer than their tokens, in case clocks differ.
func (d Directory) Pruned(now time.Time) Directory {
	tokens := slices.Clone(d.Tokens)
	slices.SortStableFunc(tokens, func(a, b Token) int { return b.Created.Compare(a.Created) })
	unnamed := map[string]int{}
	tokens = slices.DeleteFunc(tokens, func(t Token) bool {
		if now.After(t.Expires.Add(slack)) || d.supersedes(t) {
			return true
		}
		if t.Name != "" || t.Revoked {
			return false
		}
		unnamed[t.User]++
		return unnamed[t.User] > MaxUnnamedTokens
	})
	slices.SortFunc(tokens, func(a, b Token) int { return cmp.Compare(a.ID, b.ID) })
	d.Tokens = nil
	if len(tokens) > 0 {
		d.Tokens = tokens
	}
	d.Groups = d.groupsWithoutRemovedUsers()
	return d
}

// forEarlierVersions returns the users that a version without a Directory may
// know. It leaves out users with tags, which such a version would not enforce,
// and users whose role or name it would refuse.
func (d Directory) forEarlierVersions() []User {
	all := []User{}
	for _, u := range d.Active() {
		if u.Role != v1.RoleMonitor && len(u.Tags) == 0 && !u.hasAddress() && !u.HasNoRole() && !u.IsNew() {
			all = append(all, User{Name: u.Name, Role: u.Role, Password: u.Password, ID: u.ID})
		}
	}
	return all
}

// newUsers returns the users that neither addressUsers nor groupUsers returns. It returns nil
// if forEarlierVersions already says everything about them.
func (d Directory) newUsers() []User {
	all := slices.DeleteFunc(slices.Clone(d.Users), func(u User) bool { return u.hasAddress() || u.HasNoRole() })
	if slices.ContainsFunc(all, User.isChange) {
		return all
	}
	return nil
}

// addressUsers returns the users whose names are mail addresses. Files store
// them under a key that earlier versions skip.
func (d Directory) addressUsers() []User {
	return slices.DeleteFunc(slices.Clone(d.Users), func(u User) bool { return !u.hasAddress() || u.HasNoRole() })
}

// groupUsers returns the users who have rights only through groups. Releases before 0.5 refuse a file with their
// role, so files store them under a key that those releases skip.
func (d Directory) groupUsers() []User {
	return slices.DeleteFunc(slices.Clone(d.Users), func(u User) bool { return !u.HasNoRole() })
}

// isChange reports whether a version with a Directory has added, changed or removed the user.
func (u User) isChange() bool { return u.Removed || u.Changed != Stamps{} }

// Exchange is the request and the answer of POST /v1/directory, by which two holders of a Directory
// merge their changes.
type Exchange struct {
	Changes Directory `json:"changes"`
	// Warnings name the nodes that lack the changes so far, or will lose them.
	Warnings []string `json:"warnings,omitempty"`
}

// Refusal returns the warning about a node that has refused an Exchange.
func Refusal(node string) string {
	return "node " + node + " refuses changes of users, and goes by its bundle: it has an earlier version, or its clock is a day ahead"
}
