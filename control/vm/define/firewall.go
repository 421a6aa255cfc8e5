package define

import (
	"slices"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
)

// firewallWarnings says what a definition does to a VM's firewall that its author may not expect. last is the VM's
// earlier definition, or the original of a clone. It may be nil.
func (s *Editor) firewallWarnings(last, next *bundle.VM) (warnings []v1.Problem) {
	networks := s.Node.Networks
	if last == nil {
		last = &bundle.VM{}
	}
	// What a change of the NICs takes away is plain to see.
	withLastTags := *next
	withLastTags.Tags = last.Tags
	kept := networks.GroupsOfVM(next)
	for _, group := range networks.GroupsOfVM(&withLastTags) {
		if !slices.Contains(kept, group) {
			warnings = append(warnings, v1.Problem{Field: "tags", Message: "with these tags, the firewall group " + group + " does not apply to " + next.Name})
		}
	}
	known := networks.OverridesOf(last)
	for _, o := range networks.OverridesOf(next) {
		if !slices.Contains(known, o) {
			warnings = append(warnings, v1.Problem{Field: "tags", Message: o.Describe(next.Name)})
		}
	}
	return warnings
}
