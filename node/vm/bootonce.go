package vm

import (
	"cmp"
	"slices"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	hw "ringo/machine"
)

// CheckBootOnce converts one of v1's boot targets for the VM's firmware. It fails if the VM cannot boot from that
// target.
func CheckBootOnce(d *bundle.VM, target string) (hw.BootOnce, error) {
	first, lacks := hw.BootOnce(target), ""
	switch {
	case !slices.Contains(v1.BootTargets(), target):
		return "", errcode.Invalid.Errorf("from: found %q, expected one of %v", target, v1.BootTargets())
	case d.Firmware == "":
		lacks = "firmware"
	case (target == v1.BootSetup || target == v1.BootNetwork) && d.Firmware != bundle.FirmwareUEFI:
		lacks = "UEFI"
	case target == v1.BootDisk && len(d.Disks) == 0:
		lacks = "disk"
	case target == v1.BootCDROM && len(d.DisksAndMedia()) == len(d.Disks):
		lacks = "medium in a CD drive"
	case target == v1.BootNetwork:
		first = "nic"
		if !slices.ContainsFunc(d.NICs, func(n bundle.NIC) bool { return cmp.Or(n.Model, bundle.ModelVirtio) == bundle.ModelVirtio }) {
			lacks = "virtio NIC"
		}
	}
	if lacks != "" {
		return "", errcode.Conflict.Errorf("the VM %s cannot boot from %s: it has no %s", d.Name, target, lacks)
	}
	return first, nil
}

// StartFrom starts the VM from one of v1's boot targets, which holds until the guest's first reset.
func (v *VM) StartFrom(target string) error {
	first, err := CheckBootOnce(v.Latest(), target)
	if err = cmp.Or(err, v.manager.ha.admitLocal(v)); err != nil {
		return err
	}
	return v.request("start", func() error {
		if v.IsHibernated() || v.state().resuming != nil {
			return ErrHibernated(v.Name(), "boot from "+target)
		}
		v.fire(restartCanceled)
		err := v.checkStart()
		if err == nil {
			err = v.bootBy(func(m machine) error { return m.StartFrom(first) })
		}
		v.noteStart(err)
		return err
	})
}
