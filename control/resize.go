package control

import (
	"ringo/api/v1"
	"ringo/control/version"
)

// ResizeMemory asks the guest of a running VM to have so much RAM, by hot-add or unplugging.
func (l *Local) ResizeMemory(name string, size uint64) error {
	defer l.lockVM(name)()
	return l.resizeMemory(name, size)
}

func (l *Local) resizeMemory(name string, size uint64) error {
	v, err := l.node.VMs.Find(name)
	if err != nil {
		return err
	}
	return v.Memory().Resize(size)
}

// ResizeMemory is Local.ResizeMemory with a precondition.
func (s *VMs) ResizeMemory(name string, size uint64, pre version.Precondition) (v1.VM, error) {
	defer s.local.lockVM(name)()
	x, err := s.Find(name)
	if err == nil {
		err = pre.Check(x.Version)
	}
	if err == nil {
		err = s.local.resizeMemory(name, size)
	}
	if err != nil {
		return v1.VM{}, err
	}
	return s.Find(name)
}
