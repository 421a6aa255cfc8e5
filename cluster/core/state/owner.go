package state

import "fmt"

// setOwner is the only place where a VM changes its owner.
func (s *State) setOwner(v *VM, owner string) {
	s.LastEpoch++
	v.Owner, v.Previous, v.Epoch = owner, v.Epoch, s.LastEpoch
	v.Secondaries, v.Dropped, v.Promoted = nil, Dropped{}, 0
}

func (s *State) assign(a *Assign, term uint64) (names []string, err error) {
	if a.Term != term {
		return nil, fmt.Errorf("%w: decided in term %d, and it is term %d", ErrStale, a.Term, term)
	}
	moved := map[string]string{}
	for _, m := range a.Moves {
		v := s.VMs[m.VM]
		if v == nil || v.Epoch != m.Epoch || s.Suspension.Covers(v.Owner) || m.To != "" && (s.Members[m.To] == nil || !v.MayRunOn(m.To)) {
			continue
		}
		s.failOver(v, m.To)
		names, moved[m.VM] = append(names, m.VM), m.To
	}
	s.Storage.MoveVMs(moved, false)
	for _, node := range a.Lost {
		s.Storage.Lose(node)
	}
	return names, nil
}

func (s *State) handover(h *Handover) error {
	v := s.VMs[h.VM]
	if v == nil {
		return fmt.Errorf("%w: VM %q", ErrNotFound, h.VM)
	}
	if v.Epoch != h.Epoch || v.Owner != h.From {
		return fmt.Errorf("%w: VM %q belongs to %q in epoch %d", ErrStale, v.Name, v.Owner, v.Epoch)
	}
	if h.To != "" && s.Members[h.To] == nil {
		return fmt.Errorf("%w: node %q", ErrNotFound, h.To)
	}
	if h.To != "" && h.To != h.From && !v.MayRunOn(h.To) {
		return v.CheckNode(h.To)
	}
	s.setOwner(v, h.To)
	if h.To != h.From { // the source of a live migration has frozen the VM's volumes
		s.Storage.MoveVMs(map[string]string{h.VM: h.To}, h.To != "")
	}
	if h.Why != "" {
		v.setRefusal(h.From, h.Why)
	}
	if h.Off {
		v.On = false
	}
	return nil
}

// claim gives a VM that is off to a node, which has a snapshot to revert it to.
func (s *State) claim(m *Move) error {
	v, to := s.VMs[m.VM], s.Members[m.To]
	switch {
	case v == nil || to == nil:
		return fmt.Errorf("%w: VM %q or node %q", ErrNotFound, s.nameOf(m.VM), m.To)
	case v.On || v.Owner != "" || v.Epoch != m.Epoch:
		return fmt.Errorf("%w: VM %q was started", ErrStale, v.Name)
	case !v.MayRunOn(m.To):
		return v.CheckNode(m.To)
	case to.Maintenance:
		return fmt.Errorf("%w: node %q is in maintenance mode; ask another", ErrInUse, m.To)
	}
	v.On, v.Refused = true, nil
	v.Version++
	s.setOwner(v, m.To)
	return nil
}
