package state

import "fmt"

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
	v.Owner, v.Epoch, v.Previous, v.Refused = old.Owner, old.Epoch, old.Previous, nil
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
	if err := s.deleteNVRAMVolume(v); err != nil {
		return err
	}
	delete(s.VMs, d.VM)
	for _, other := range s.VMs {
		if other.Replaces.VM == d.VM {
			other.Replaces = Delete{}
		}
	}
	return nil
}

func (s *State) setPower(t *SetPower) error {
	v, err := s.vm(t.VM, t.Version)
	if err == nil {
		v.On, v.Refused = t.On, nil
		v.Version++
	}
	return err
}
