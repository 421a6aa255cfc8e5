package vm

import (
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/config/settings"
	"ringo/node/errdefs"
)

// withPresentNetworks returns a definition as b would parse it, whose networks may have been renamed since. It returns
// d itself if none was.
func withPresentNetworks(b *bundle.Bundle, d *bundle.VM) *bundle.VM {
	if !slices.ContainsFunc(d.NICs, func(n bundle.NIC) bool { return b.PresentNetworkName(n.Network) != n.Network }) {
		return d
	}
	now := *d // with the same Disks, by whose addresses RAM disks are found
	now.NICs = slices.Clone(d.NICs)
	for i := range now.NICs {
		now.NICs[i].Network = b.PresentNetworkName(now.NICs[i].Network)
	}
	return &now
}

// PresentNetworkNames maps the former names of a bundle's networks to the present ones.
func PresentNetworkNames(b *bundle.Bundle) map[string]string {
	present := map[string]string{}
	for _, n := range b.Networks {
		for _, name := range n.FormerNames {
			present[name] = n.Name
		}
		delete(present, n.Name)
	}
	return present
}

// followNetworkRenames gives all VMs the names that their networks have in b. A rename is no change of a VM: nothing
// is plugged, nothing stays pending, and a migration or a secondary goes on. The caller holds the config store's lock.
func (m *Manager) followNetworkRenames(b *bundle.Bundle) {
	present := PresentNetworkNames(b)
	if len(present) == 0 {
		return
	}
	for _, v := range m.List() {
		if withPresentNetworks(b, v.Definition()) == v.Definition() && withPresentNetworks(b, v.Latest()) == v.Latest() {
			continue
		}
		_ = v.operate(func() error {
			v.instances.current.Store(v.renamedInstance(b, present, v.instances.current.Load()))
			if next := v.instances.next.Load(); next != nil {
				v.instances.next.Store(v.renamedInstance(b, present, next))
			}
			return nil
		})
	}
}

// renamedInstance returns a copy of an instance. The text of an HA VM stays as the cluster has it, since another node
// may not know the new name yet.
func (v *VM) renamedInstance(b *bundle.Bundle, present map[string]string, last *instance) *instance {
	now := *last
	now.def = withPresentNetworks(b, last.def)
	if last.text != nil && v.keeper().staysHere() {
		now.text, _ = settings.WithNetworkNames(last.text, present) // it was parsed before
	}
	return &now
}

// Amend changes the definition of an HA VM, wherever that is. key is a VM.Key.
func (h *HA) Amend(key string, change func(definition []byte) ([]byte, error)) error {
	c := h.member()
	if c == nil {
		return fmt.Errorf("%w: %q", errdefs.ErrNoVM, key)
	}
	return c.Amend(key, change)
}
