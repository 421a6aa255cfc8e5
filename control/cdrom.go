package control

import (
	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/version"
)

// ChangeMedium puts a medium into a CD drive of a VM, or empties it for the zero value.
func (l *Local) ChangeMedium(name string, drive int, medium bundle.CDROM) error {
	defer l.lockVM(name)()
	return l.node.Editor.ChangeMedium(name, drive, medium)
}

// ChangeMedium is Local.ChangeMedium with a precondition.
func (s *VMs) ChangeMedium(name string, drive int, medium v1.DefinedCDROM, pre version.Precondition) (v1.VM, error) {
	defer s.local.lockVM(name)()
	x, err := s.Find(name)
	if err == nil {
		err = pre.Check(x.Version)
	}
	if err == nil {
		err = s.node.Editor.ChangeMedium(name, drive, bundle.CDROM(medium))
	}
	if err != nil {
		return v1.VM{}, err
	}
	return s.Find(name)
}
