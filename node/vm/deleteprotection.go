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

// Stored returns the latest definition of a VM of this node or of an HA VM; nil if there is none that this node can read.
func (m *Manager) Stored(name string) *bundle.VM {
	v, b := m.lookup(name), m.env.Config.Bundle()
	switch {
	case b == nil:
		return nil
	case v != nil && !v.IsHA():
		return v.Latest()
	case b.VMIndex(name) >= 0: // it could not be loaded
		return &b.VMs[b.VMIndex(name)]
	}
	x, ok := m.ha.Lookup(name)
	if !ok {
		return nil
	}
	d, _ := b.ParseVM(x.Definition)
	return d
}

// CheckDeletable refuses an operation that deletes or replaces a VM with delete-protection.
func (m *Manager) CheckDeletable(name, operation string) error {
	if d := m.Stored(name); d != nil && d.DeleteProtection {
		return ErrDeleteProtected(name, operation)
	}
	return nil
}
