package network

import (
	"fmt"
	"strings"

	"ringo/api/errcode"
	vswitch "ringo/network/switch"
)

// Cable is a VM's port, or an uplink.
type Cable interface {
	AddTap(vswitch.Tap) (remove func())
}

// CableOfVM returns the port of a VM's NIC, by the number in the port's name.
func (m *Manager) CableOfVM(vm string, nic int) (Cable, error) {
	if port, _ := m.guests.find(fmt.Sprintf("%s/%d", vm, nic)); port != nil {
		return port, nil
	}
	if len(m.guests.portsOf(vm)) == 0 {
		return nil, errcode.Conflict.New(fmt.Sprintf("the VM %s is off, or has no NIC", vm), "")
	}
	return nil, errcode.NotFound.New(fmt.Sprintf("the VM %s has no NIC %d", vm, nic), "")
}

// CableOfUplink returns the uplink of a name.
func (m *Manager) CableOfUplink(name string) (Cable, error) {
	var names []string
	for _, w := range m.List() {
		for _, u := range w.links {
			if u.nic.Name == name {
				return u, nil
			}
			names = append(names, u.nic.Name)
		}
	}
	if names == nil {
		names = []string{"none"}
	}
	return nil, errcode.NotFound.New(fmt.Sprintf("%q is no uplink of this node; its uplinks are: %s", name, strings.Join(names, ", ")), "")
}
