package vm

import (
	"fmt"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/internal/vmid"
)

// RemoteVM is a VM without HA of another member, as that member has last reported it.
type RemoteVM struct {
	Node, Name string
	ID         vmid.ID
	Identity   vmid.Identity
	Volumes    []string // of cluster pools, as POOL/NAME
}

// Remote returns the VMs without HA of the other members, also of those that are down. It asks none of them. Below
// level 0.5 it returns nothing.
func (m *Manager) Remote() []RemoteVM {
	if c := m.ha.member(); c != nil {
		return c.Remote()
	}
	return nil
}

// TakenBy returns the node that has taken the VM with an ID over while this node was lost, or "".
func (m *Manager) TakenBy(id vmid.ID) string {
	if c := m.ha.member(); c != nil && id != "" {
		return c.TakenBy(id)
	}
	return ""
}

// GuardArrival returns the check that precedes the first run of a local VM which is migrating to this node.
func (v *VM) GuardArrival(from string) (check func() error) {
	if c := v.manager.ha.member(); c != nil && v.ID() != "" {
		return c.GuardArrival(v.ID(), from)
	}
	return func() error { return nil }
}

// hasLostCopy reports whether the VM was recovered from a node that may still run it.
func (v *VM) hasLostCopy() bool {
	c := v.manager.ha.member()
	return c != nil && c.HasLostCopy(v.ID())
}

// CheckPortable returns why another node cannot run a VM with the disks and devices of a definition, or nil.
func (m *Manager) CheckPortable(d *bundle.VM) error {
	bound := func(format string, args ...any) error {
		return errcode.Conflict.Errorf("%s, which only its own node reaches", fmt.Sprintf(format, args...))
	}
	for i, k := range d.Disks {
		if k.Device != "" || k.Volume != "" && !m.InClusterPool(k) {
			return bound("its disk %d is %s", i, k.Source())
		}
	}
	for i, c := range d.CDROMs {
		if c.Device != "" {
			return bound("its CD drive %d has %s", i, c.Device)
		}
	}
	for _, volume := range d.BootVolumes() {
		if !m.InClusterPool(bundle.Disk{Volume: volume}) {
			return bound("it boots from %s", volume)
		}
	}
	if len(d.PCI) > 0 {
		return bound("it has the PCI device %s", d.PCI[0].Device)
	}
	if len(d.USB) > 0 {
		return bound("it has the USB device %v", d.USB[0])
	}
	return nil
}
