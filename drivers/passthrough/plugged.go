package passthrough

import (
	"fmt"
	"slices"

	"ringo/drivers/pci"
)

// AddPlugged lists the functions of a card that was plugged in, and marks them as used by the host. It refuses a card
// that a VM's device could reach past the IOMMU.
func (h *Host) AddPlugged(functions []*pci.Device) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := slices.DeleteFunc(slices.Clone(h.devices), func(d *device) bool { return d.virtual != nil })
	known := len(all)
	for _, d := range functions {
		all = append(all, &device{Device: d, group: -1, messages: d.Capability(pci.CapMSI)|d.Capability(pci.CapMSIX) != 0})
	}
	groups := groupsOfNew(all, known)
	for _, members := range groups {
		if i := slices.IndexFunc(members, func(d *device) bool { return d.claimed && d.guests }); i >= 0 {
			return fmt.Errorf("it is in the isolation group of %v, which %s has; try another slot", members[i].Address, h.owners[members[i].group])
		}
	}
	for _, members := range groups {
		h.merge(members)
	}
	h.devices = slices.SortedFunc(slices.Values(slices.Concat(h.devices, all[known:])), func(a, b *device) int { return byAddress(a.Device, b.Device) })
	for _, d := range all[known:] {
		d.SetDriver("hot-plug") // until its driver starts
		h.chooseReset(d)
	}
	return nil
}

// groupsOfNew returns the members of the isolation groups that have one of the devices from all[known] on.
func groupsOfNew(all []*device, known int) map[int][]*device {
	var functions []*pci.Device
	for _, d := range all {
		functions = append(functions, d.Device)
	}
	numbers, groups := pci.Groups(functions), map[int][]*device{}
	for i, d := range all {
		if slices.Contains(numbers[known:], numbers[i]) {
			groups[numbers[i]] = append(groups[numbers[i]], d)
		}
	}
	return groups
}

// merge puts devices into one group. Groups that driver VMs own keep their numbers. Host.mu is held.
func (h *Host) merge(members []*device) {
	group := members[0].group
	if i := slices.IndexFunc(members, func(d *device) bool { return h.owners[d.group] != "" }); i >= 0 {
		group = members[i].group
	}
	if group < 0 {
		group = h.groups
		h.groups++
	}
	for _, d := range members {
		if h.owners[d.group] == "" {
			d.group = group
		}
	}
}

// Untouched reports whether no VM has had any of some functions, and none has virtual functions.
func (h *Host) Untouched(functions []*pci.Device) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.untouched(functions)
}

func (h *Host) untouched(functions []*pci.Device) bool {
	return !slices.ContainsFunc(h.devices, func(d *device) bool {
		return slices.Contains(functions, d.Device) && (d.assigned || d.SRIOV != nil && d.SRIOV.Planned())
	})
}

// RemovePlugged forgets the functions of a card that leaves its slot, if they are Untouched. It reports whether they are.
func (h *Host) RemovePlugged(functions []*pci.Device) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.untouched(functions) {
		return false
	}
	h.devices = slices.DeleteFunc(slices.Clone(h.devices), func(d *device) bool { return slices.Contains(functions, d.Device) })
	return true
}
