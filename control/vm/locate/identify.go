package locate

import (
	"cmp"

	"ringo/internal/vmid"
)

// Identify returns the present name and the identity of the cluster's VM with a name or a selector. It asks no member.
// A VM of this node or an HA VM comes first. It does not choose between namesakes on other nodes.
func (l *Locator) Identify(name string) (present string, identity vmid.Identity, ok bool) {
	if ref, absent := l.VMs.Resolve(name); absent == nil {
		identity, absent = l.Node.VMs.Identity(name)
		return ref.Name, identity, absent == nil
	}
	remote := l.Remote(name)
	for _, r := range remote {
		if r.Identity.ID() != remote[0].Identity.ID() { // else two nodes report one VM that migrates
			return "", "", false
		}
	}
	if len(remote) == 0 {
		return "", "", false
	}
	return remote[0].Name, remote[0].Identity, true
}

// Resolve is Identify for a caller that needs only the ID.
func (l *Locator) Resolve(name string) (vmid.Ref, bool) {
	present, identity, ok := l.Identify(name)
	return vmid.Ref{ID: identity.ID(), Name: present}, ok
}

// Namer returns a function that gives the present name of the VM in a record. That is the recorded name if the VM is
// deleted, or had no ID. The function looks up each VM once, so it serves one request.
func (l *Locator) Namer() func(id, recorded string) string {
	names := map[string]string{} // by ID; "" for a deleted VM
	return func(id, recorded string) string {
		if id == "" {
			return recorded
		}
		if _, known := names[id]; !known {
			names[id], _, _ = l.Identify(vmid.ID(id).Selector())
		}
		return cmp.Or(names[id], recorded)
	}
}
