package catalog

import (
	"fmt"
	"slices"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
)

// LocalNode is the name of the only node in a local pool's catalog. No real node can have this name, so the catalog
// stays valid when the disks move to another server.
const LocalNode = "."

func (v *Volume) localUser() string {
	switch {
	case v.Holder.Kind == LocalVM:
		return "VM " + v.Holder.VM()
	case v.Holder.Kind == Task:
		return "a task"
	case len(v.Readers) > 0:
		return "readers"
	}
	return ""
}

// domainKinds says for a user what the failure domains of a pool are.
func (s *State) domainKinds(pool string) string {
	if slices.ContainsFunc(s.LUNsOf(pool), func(l *LUN) bool { return l.Node == LocalNode }) {
		return "disks"
	}
	return "SANs or nodes with disks"
}

// RenameDisks renames disks of a local pool, and with them the domains of their legs. The caller ensures that the names
// stay unique.
func (s *State) RenameDisks(names map[ID]string) {
	s.Clock++
	domains := map[string]string{}
	for id, name := range names {
		l := s.editLUN(id)
		was := l.Domain()
		l.Name = name
		domains[was] = l.Domain()
	}
	renamed := func(g Leg) bool { return domains[g.Domain] != "" }
	s.each(func(v *Volume) bool { return slices.ContainsFunc(v.Legs, renamed) }, func(v *Volume) {
		for i, g := range v.Legs {
			if renamed(g) {
				v.Legs[i].Domain = domains[g.Domain]
			}
		}
	})
}

// RenamePool renames a local pool. None of its volumes may be open.
func (s *State) RenamePool(from, to string) {
	s.Clock++
	for _, l := range s.LUNsOf(from) {
		s.editLUN(l.ID).Pool = to
	}
	s.each(func(v *Volume) bool { return v.Pool == from }, func(v *Volume) { v.Pool = to })
	p := *s.Pools[from]
	p.Name = to
	delete(s.Pools, from)
	s.Pools[to] = &p
}

// RaiseCopies raises a local pool's number of copies. Volumes that had the pool's old number get the new one.
func (s *State) RaiseCopies(pool string, copies int) error {
	p := *s.Pools[pool]
	if err := s.checkCopies(pool, copies); err != nil {
		return err
	}
	if copies < p.Copies {
		return errcode.WithRemedy(fmt.Errorf("%w: copies: pool %s has %d, and cannot have fewer", ErrInvalid, pool, p.Copies), remedy.ChangeVolumeCopies)
	}
	s.Clock++
	s.each(func(v *Volume) bool { return v.Pool == pool && !v.Deleting && v.Copies == p.Copies }, func(v *Volume) {
		v.Copies = copies
		s.raiseBase(v)
	})
	p.Copies = copies
	s.Pools[pool] = &p
	return nil
}
