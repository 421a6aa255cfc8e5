package state

import (
	"fmt"

	"ringo/storage/catalog"
)

func (s *State) define(v VM, epoch uint64) error {
	if v.Name == "" {
		return fmt.Errorf("%w: a VM without a name", ErrInvalid)
	}
	old := s.VMs[v.Name]
	if old == nil {
		old = &VM{}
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
	s.VMs[v.Name] = &v
	return nil
}

func (s *State) delete(d *Delete) error {
	v, err := s.vm(d.VM, d.Version)
	switch {
	case err != nil:
		return err
	case v.On || v.Owner != "":
		return fmt.Errorf("%w: VM %q is on; stop it first", ErrInUse, d.VM)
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
	s.setOwner(s.VMs[v.Name], node)
	s.Storage.SetHolderKind(node, catalog.Holder{Kind: catalog.LocalVM, Name: v.Name}, catalog.HAVM)
	return nil
}

// deleteRunning removes a running VM from the cluster. The node that owns it in that epoch keeps it as a local VM.
func (s *State) deleteRunning(d *Delete, node string, epoch uint64) error {
	v, err := s.vm(d.VM, d.Version)
	if err != nil {
		return err
	}
	if v.Owner != node || v.Epoch != epoch {
		return fmt.Errorf("%w: VM %q belongs to %q in epoch %d", ErrStale, d.VM, v.Owner, v.Epoch)
	}
	if err := s.remove(v); err != nil {
		return err
	}
	s.Storage.SetHolderKind(node, catalog.Holder{Kind: catalog.HAVM, Name: v.Name}, catalog.LocalVM)
	return nil
}

func (s *State) remove(v *VM) error {
	if err := s.deleteNVRAMVolume(v); err != nil {
		return err
	}
	delete(s.VMs, v.Name)
	for _, other := range s.VMs {
		if other.Replaces.VM == v.Name {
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
