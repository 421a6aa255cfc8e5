package catalog

import (
	"fmt"
	"slices"
)

// LocalNode is the only node in the catalog of a local pool, which no cluster shares. No real node has that
// name, so the disks can move to any.
const LocalNode = "."

func (v *Volume) localUser() string {
	switch {
	case v.Holder.Kind == LocalVM:
		return "VM " + v.Holder.Name
	case v.Holder.Kind == Task:
		return "a task"
	case len(v.Readers) > 0:
		return "readers"
	}
	return ""
}

// RenameDisks gives disks of a local pool other names, and with them their domains. Afterwards no two may have
// the same.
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

// RenamePool gives a local pool another name, while none of its volumes is open.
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

// RaiseCopies raises the number of copies of a local pool, and of the volumes that have the pool's number.
func (s *State) RaiseCopies(pool string, copies int) error {
	p := *s.Pools[pool]
	if err := s.checkCopies(pool, copies); err != nil {
		return err
	}
	if copies < p.Copies {
		return fmt.Errorf("%w: copies: pool %s has %d; lower those of a volume with ringoctl volume copies", ErrInvalid, pool, p.Copies)
	}
	s.Clock++
	s.each(func(v *Volume) bool { return v.Pool == pool && v.Listed() && v.Copies == p.Copies }, func(v *Volume) {
		v.Copies = copies
		s.raiseBase(v)
	})
	p.Copies = copies
	s.Pools[pool] = &p
	return nil
}
