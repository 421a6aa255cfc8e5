package keys

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"ringo/api/v1"
)

// Group gives a built-in or a custom role to its members.
type Group struct {
	Name string `json:"name"`
	// ID is random, and distinguishes the group from removed groups of the same name.
	ID    string `json:"id"`
	Added Stamp  `json:"added,omitempty"`

	Role    string   `json:"role,omitempty"`
	Tags    []string `json:"tags,omitempty"`
	Comment string   `json:"comment,omitempty"`
	Changed Stamp    `json:"changed,omitempty"` // of Role, Tags and Comment

	Members []Member `json:"members,omitempty"`
	// Removed is final, as for a user.
	Removed bool `json:"removed,omitempty"`
}

// Member says that a user has joined or left a group. Each has its own stamp, so that adding one user on one node
// does not undo the removal of another on a second node.
type Member struct {
	Name    string `json:"name"`
	ID      string `json:"id,omitempty"`
	Left    bool   `json:"left,omitempty"`
	Changed Stamp  `json:"changed"`
}

func (m Member) key() string { return m.Name + " " + m.ID }

func (m Member) is(u *User) bool { return m.Name == u.Name && m.ID == u.ID }

func (m Member) merge(o Member) Member {
	if o.Changed > m.Changed || o.Changed == m.Changed && o.Left {
		return o
	}
	return m
}

// NewGroup makes a group with a new ID, and without a role or members.
func NewGroup(name string) Group { return Group{Name: name, ID: rand.Text(), Added: Stamp(0).next()} }

// Set replaces the role, the tags that limit it, and the comment.
func (g *Group) Set(role string, tags []string, comment string) {
	if role == g.Role && slices.Equal(tags, g.Tags) && comment == g.Comment {
		return
	}
	g.Role = role
	g.Tags = append([]string(nil), tags...) // nil for none, as after a way through JSON
	g.Comment = comment
	g.Changed = g.Changed.next()
}

// SetMember lets a user join or leave. Copies of the group stay as they are.
func (g *Group) SetMember(u *User, in bool) {
	m := Member{Name: u.Name, ID: u.ID, Left: !in}
	if i := slices.IndexFunc(g.Members, func(o Member) bool { return o.is(u) }); i >= 0 {
		m.Changed = g.Members[i].Changed
	}
	m.Changed = m.Changed.next()
	g.Members = mergeBy(g.Members, []Member{m}, Member.key, Member.merge)
}

// Has reports whether a user is a member.
func (g *Group) Has(u *User) bool {
	return slices.ContainsFunc(g.Members, func(m Member) bool { return m.is(u) && !m.Left })
}

func (g Group) merge(o Group) Group {
	if g.Removed || o.Removed {
		return Group{Name: g.Name, ID: g.ID, Removed: true}
	}
	members := mergeBy(g.Members, o.Members, Member.key, Member.merge)
	if newer(o.Changed, g.Changed, fmt.Sprint(o.Role, o.Tags, o.Comment), fmt.Sprint(g.Role, g.Tags, g.Comment)) {
		g = o
	}
	g.Members = members
	return g
}

// Group returns the group with a name, or nil. Of two that were added concurrently, it returns the later one.
func (d Directory) Group(name string) (found *Group) {
	for i := range d.Groups {
		g := &d.Groups[i]
		if g.Name == name && !g.Removed && (found == nil || g.Added > found.Added) {
			found = g
		}
	}
	return found
}

// ActiveGroups returns the groups that Group can find.
func (d Directory) ActiveGroups() (all []*Group) {
	for i := range d.Groups {
		if g := &d.Groups[i]; d.Group(g.Name) == g {
			all = append(all, g)
		}
	}
	return all
}

// GroupsOf returns the groups of which a user is a member.
func (d Directory) GroupsOf(u *User) (all []*Group) {
	for i := range d.Groups {
		if g := &d.Groups[i]; g.Has(u) && d.Group(g.Name) == g {
			all = append(all, g)
		}
	}
	return all
}

// GroupNames returns the names of a user's groups.
func (d Directory) GroupNames(u *User) v1.Names {
	var names []string
	for _, g := range d.GroupsOf(u) {
		names = append(names, g.Name)
	}
	return v1.NamesOf(names...)
}

// GroupRemoval returns the change that removes every group with a name.
func (d Directory) GroupRemoval(name string) (change Directory) {
	for _, g := range d.Groups {
		if g.Name == name {
			change.Groups = append(change.Groups, Group{Name: name, ID: g.ID, Removed: true})
		}
	}
	return change
}

// GrantOf returns what a group gives its members. That is nothing if its role has been deleted.
func (d Directory) GrantOf(g *Group) Grant {
	rights, _ := d.RoleRights(g.Role)
	return newGrant(rights, g.Tags)
}

// DescribeGroup returns a group with the members that still exist.
func (d Directory) DescribeGroup(g *Group) v1.Group {
	var members []string
	for _, m := range g.Members {
		if u := d.User(m.Name); u != nil && m.is(u) && !m.Left {
			members = append(members, m.Name)
		}
	}
	return v1.Group{Name: g.Name, Role: g.Role, Tags: v1.NamesOf(g.Tags...), Members: v1.NamesOf(members...), Comment: g.Comment}
}

// CheckScope returns an error unless the group's role, which must exist, can have the group's tags.
func (d Directory) CheckScope(g *Group) error {
	if d.CustomRole(g.Role) == nil {
		return (&User{Role: g.Role, Tags: g.Tags}).checkTags()
	}
	rights, _ := d.RoleRights(g.Role)
	if some := rights & needingTags(); some != 0 && len(g.Tags) == 0 {
		return fmt.Errorf("the role %s has the right %s, which needs the tag of the VMs that the members own", g.Role, some.Names()[0])
	}
	if some := rights & refusingTags(); some != 0 && len(g.Tags) > 0 {
		return fmt.Errorf("the role %s has the right %s, which cannot be limited to some VMs", g.Role, some.Names()[0])
	}
	return CheckTags(g.Tags)
}

// CheckComment returns an error unless a text is one line.
func CheckComment(text string) error {
	if strings.ContainsFunc(text, unicode.IsControl) {
		return errors.New("expected one line without control characters")
	}
	return nil
}

// groupsWithoutRemovedUsers returns the groups without the entries of users who can never come back.
func (d Directory) groupsWithoutRemovedUsers() []Group {
	removed := map[string]bool{}
	for _, u := range d.Users {
		if u.Removed {
			removed[Member{Name: u.Name, ID: u.ID}.key()] = true
		}
	}
	groups := slices.Clone(d.Groups)
	for i, g := range d.Groups {
		groups[i].Members = nil
		for _, m := range g.Members {
			if !removed[m.key()] {
				groups[i].Members = append(groups[i].Members, m)
			}
		}
	}
	return groups
}
