package server

import (
	"slices"
	"strings"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/user/users"
	"ringo/internal/lazyregexp"
)

// namedVMs matches the way in which the node's texts name VMs: "VM web", or "VMs web, db".
var namedVMs = lazyregexp.New(`\b(VMs? )([\w.-]*\w(?:, [\w.-]*\w)*)`)

// hideVMs replaces the names of the VMs that a user does not see in a text of the node.
func (s *Server) hideVMs(u users.User, text string) string {
	if len(u.Tags) == 0 {
		return text
	}
	var out strings.Builder
	end := 0
	for _, at := range namedVMs.FindAllStringSubmatchIndex(text, -1) {
		names := strings.Split(text[at[4]:at[5]], ", ")
		for i, name := range names {
			if s.isHidden(u, name) {
				names[i] = "(hidden)"
			}
		}
		out.WriteString(text[end:at[4]] + strings.Join(names, ", "))
		end = at[5]
	}
	return out.String() + text[end:]
}

// isHidden reports whether the cluster has a VM of a name, and the user sees none.
func (s *Server) isHidden(u users.User, name string) bool {
	var tags [][]string
	if _, absent := s.cfg.Node.VMs.Identity(name); absent == nil {
		tags = append(tags, s.control.VMs.Tags(name))
	}
	for _, r := range s.control.Locator.Remote(name) {
		tags = append(tags, r.Tags)
	}
	return len(tags) > 0 && !slices.ContainsFunc(tags, u.Sees)
}

// taskFor is a task without the names of the VMs that a user does not see.
func (s *Server) taskFor(u users.User, t v1.Task) v1.Task {
	t.Result = s.hideVMs(u, t.Result)
	if t.Error != nil {
		t.Error = new(*t.Error)
		s.hideInError(u, t.Error)
	}
	return t
}

func (s *Server) hideInError(u users.User, e *v1.Error) {
	if e.Code == errcode.NoVM { // it repeats the request, and a change would show that there is such a VM
		return
	}
	e.Found = s.hideVMs(u, e.Found)
	if e.Problems != nil {
		problems := slices.Clone(*e.Problems)
		for i := range problems {
			problems[i].Message = s.hideVMs(u, problems[i].Message)
		}
		e.Problems = &problems
	}
}
