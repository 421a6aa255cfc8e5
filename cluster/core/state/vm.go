package state

import (
	"cmp"
	"fmt"

	"ringo/storage/catalog"
)

// CheckDefine returns why the state would refuse a definition. epoch is that of Change.InEpoch.
func (s *State) CheckDefine(v *VM, epoch uint64) error {
	if v.Name == "" {
		return fmt.Errorf("%w: a VM without a name", ErrInvalid)
	}
	old := cmp.Or(s.VMs[v.Key()], &VM{})
	if err := s.checkUnique(v, old); err != nil {
		return err
	}
	if err := checkVersion(fmt.Sprintf("VM %q", v.Name), v.Version, old.Version); err != nil {
		return err
	}
	if epoch != 0 && old.Epoch != epoch {
		return fmt.Errorf("%w: VM %q has epoch %d, not %d", ErrStale, v.Name, old.Epoch, epoch)
	}
	if old.Version == 0 && v.NVRAM.Volume != 0 && s.volume(v.NVRAM.Volume) == nil {
		return fmt.Errorf("%w: the NVRAM of VM %q has moved", ErrStale, v.Name)
	}
	if old.Owner != "" && !v.MayRunOn(old.Owner) {
		return fmt.Errorf("%w: VM %q runs on %s; migrate it to one of its nodes first, or stop it", ErrInUse, v.Name, old.Owner)
	}
	return nil
}

func (s *State) define(v VM, epoch uint64) error {
	if err := s.CheckDefine(&v, epoch); err != nil {
		return err
	}
	old := cmp.Or(s.VMs[v.Key()], &VM{})
	v.Version++
	if old.Version > 0 {
		v.On, v.NVRAM, v.Replaces = old.On, old.NVRAM, old.Replaces
	}
	v.Owner = old.Owner
	v.Epoch = old.Epoch
	v.Previous = old.Previous
	v.Refused = nil
	v.Secondaries, v.Dropped, v.Promoted = old.Secondaries, old.Dropped, old.Promoted
	v.dropSecondaries("", func(x Secondary) bool { return !v.FaultTolerant || !v.MayRunOn(x.Node) })
	if old.FixedKey != "" && v.FixedKey == "" { // it was proposed before the VM got its ID
		v.FixedKey, v.Identity = old.FixedKey, old.Identity
	}
	s.removeFromIndex(old)
	s.VMs[v.Key()] = &v
	s.addToIndex(&v)
	if old.Version > 0 && old.Name != v.Name {
		s.Storage.Relabel(catalog.VMHolder(catalog.HAVM, v.Key(), v.Name))
	}
	return nil
}

// checkUnique refuses a VM whose name or ID another VM has. old is the record that it replaces.
func (s *State) checkUnique(v, old *VM) error {
	switch other := s.Named(v.Name); {
	case other == nil || other == old:
	case v.Version == 0: // as for a VM without an ID, whose name is its key
		return checkVersion(fmt.Sprintf("VM %q", v.Name), 0, other.Version)
	default:
		return fmt.Errorf("%w: VM %q", ErrExists, v.Name)
	}
	if id := v.Identity.ID(); id != "" {
		if other := s.Named(id.Selector()); other != nil && other != old {
			return fmt.Errorf("%w: VM %q has the ID of VM %q", ErrExists, v.Name, other.Name)
		}
	}
	return nil
}

func (s *State) delete(d *Delete) error {
	v, err := s.vm(d.VM, d.Version)
	switch {
	case err != nil:
		return err
	case v.On || v.Owner != "":
		return fmt.Errorf("%w: VM %q is on; stop it first", ErrInUse, v.Name)
	}
	return s.remove(v)
}

// defineRunning adds a VM that is running on a node without HA, and makes that node its owner.
func (s *State) defineRunning(v VM, node string) error {
	if v.Version != 0 || s.Members[node] == nil {
		return fmt.Errorf("%w: VM %q on node %q", ErrStale, v.Name, node)
	}
	if err := v.CheckNode(node); err != nil {
		return err
	}
	v.On = true
	if err := s.define(v, 0); err != nil {
		return err
	}
	s.setOwner(s.VMs[v.Key()], node)
	s.Storage.SetHolderKind(node, catalog.Holder{Kind: catalog.LocalVM, Name: v.Key()}, catalog.HAVM)
	return nil
}

// deleteRunning removes a running VM from the cluster. The node that owns it in that epoch keeps it as a local VM.
func (s *State) deleteRunning(d *Delete, node string, epoch uint64) error {
	v, err := s.vm(d.VM, d.Version)
	if err != nil {
		return err
	}
	if v.Owner != node || v.Epoch != epoch {
		return fmt.Errorf("%w: VM %q belongs to %q in epoch %d", ErrStale, v.Name, v.Owner, v.Epoch)
	}
	if err := s.remove(v); err != nil {
		return err
	}
	s.Storage.SetHolderKind(node, catalog.Holder{Kind: catalog.HAVM, Name: v.Key()}, catalog.LocalVM)
	return nil
}

func (s *State) remove(v *VM) error {
	if err := s.deleteNVRAMVolume(v); err != nil {
		return err
	}
	delete(s.VMs, v.Key())
	s.removeFromIndex(v)
	for _, other := range s.VMs {
		if other.Replaces.VM == v.Key() {
			other.Replaces = Delete{}
		}
	}
	return nil
}

func (s *State) setPower(t *SetPower) error {
	v, err := s.vm(t.VM, t.Version)
	if err == nil {
		v.On, v.Refused = t.On, nil
		v.dropSecondaries("", func(Secondary) bool { return !t.On })
		v.Version++
	}
	return err
}
