package vms

import (
	v1 "ringo/api/v1"
	"ringo/control/backup"
	"ringo/internal/vmid"
)

// Identify sets the ID and the former names of a VM's description.
func Identify(x *v1.VM, identity vmid.Identity) {
	x.ID, x.FormerNames = string(identity.ID()), identity.Former()
	x.Claim = backup.IdentityOf(identity).Claim
}

// Resolve returns the ID and the present name of the VM with a name or a selector: a VM of this node, or an HA VM.
func (l *Local) Resolve(name string) (vmid.Ref, error) {
	v, err := l.Node.VMs.Find(name)
	if err == nil {
		return v.Ref(), nil
	}
	if x, ok := l.Node.HA.Lookup(name); ok {
		return vmid.Ref{ID: x.Identity.ID(), Name: x.Name}, nil
	}
	return vmid.Ref{}, err
}
