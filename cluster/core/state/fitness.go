package state

import (
	"cmp"
	"slices"
	"strings"

	"ringo/storage/catalog"
)

// A secondary is fit if its node could run the VM without the primary's node. An unfit one never asks to take over, since
// the primary may be sound. It is still promoted when the primary's lease ends.

// WhyUnfit returns why a secondary is unfit, or "".
func (s *State) WhyUnfit(v *VM, x Secondary) string {
	return cmp.Or(s.WhyNodeIsUnfit(x), s.whyBoundToOwner(v))
}

// WhyNoneIsFit returns why a VM's first protected secondary is unfit, unless another is fit. Maintenance mode does not
// count here: such a node can still run the VM, and its drain has warned of the restart that is to come.
func (s *State) WhyNoneIsFit(v *VM) (first string) {
	for _, x := range v.Secondaries {
		if !x.Protected {
			continue
		}
		unfit := cmp.Or(x.Unfit, s.whyBoundToOwner(v))
		if unfit == "" {
			return ""
		}
		first = cmp.Or(first, unfit)
	}
	return first
}

// WhyNodeIsUnfit returns the part of WhyUnfit that a secondary on another node may not have.
func (s *State) WhyNodeIsUnfit(x Secondary) string {
	switch m := s.Members[x.Node]; {
	case m == nil:
		return x.Node + " is no member"
	case m.Maintenance:
		return x.Node + " is in maintenance mode"
	}
	return x.Unfit
}

// whyBoundToOwner names a volume of a VM that has no current copy outside the VM's node.
func (s *State) whyBoundToOwner(v *VM) string {
	if s.Storage == nil {
		return ""
	}
	onOwner := func(id catalog.ID) bool { return s.Storage.LUNs[id] != nil && s.Storage.LUNs[id].Node == v.Owner }
	outlastsOwner := func(g catalog.Leg) bool { return g.State == catalog.Current && !slices.ContainsFunc(g.LUNs(), onOwner) }
	for _, full := range v.Volumes {
		pool, name, _ := strings.Cut(full, "/")
		volume := s.Storage.Find(pool, name)
		if volume != nil && len(volume.Legs) > 0 && !slices.ContainsFunc(volume.Legs, outlastsOwner) {
			return "the volume " + full + " has no current copy outside " + v.Owner
		}
	}
	return ""
}
