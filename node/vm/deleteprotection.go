package vm

import (
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
)

// ErrDeleteProtected returns the error for an operation that the delete-protection of a VM forbids.
func ErrDeleteProtected(vm, operation string) error {
	return errcode.Conflict.Suggest(fmt.Sprintf("cannot %s: the VM %s has delete protection", operation, vm),
		remedy.EndDeleteProtection.For(vm))
}

// CheckKeepsDisks refuses a change that removes a persistent disk, if the VM has delete-protection both before and
// after it.
func CheckKeepsDisks(was, is *bundle.VM) error {
	if !was.DeleteProtection || !is.DeleteProtection {
		return nil
	}
	for _, k := range was.Disks {
		kept := slices.ContainsFunc(is.Disks, func(o bundle.Disk) bool { return o.Source() == k.Source() })
		if !kept && k.Volume+k.SAN+k.Device != "" && !k.ReadOnly {
			return ErrDeleteProtected(was.Name, "remove its "+k.Source())
		}
	}
	return nil
}

// checkProtectedKept refuses a new ringo.yaml that lacks a VM with delete-protection, or one of its disks.
func checkProtectedKept(last, next *bundle.Bundle) error {
	for i := range last.VMs {
		was := &last.VMs[i]
		if !was.DeleteProtection {
			continue
		}
		at := next.VMIndex(was.Name)
		if at < 0 {
			return ErrDeleteProtected(was.Name, "delete it")
		}
		if err := CheckKeepsDisks(was, &next.VMs[at]); err != nil {
			return err
		}
	}
	return nil
}

// CheckDeletable refuses an operation that deletes or replaces a VM with delete-protection.
func (m *Manager) CheckDeletable(name, operation string) error {
	if d := m.Stored(name); d != nil && d.DeleteProtection {
		return ErrDeleteProtected(name, operation)
	}
	return nil
}
