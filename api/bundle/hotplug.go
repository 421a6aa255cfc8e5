package bundle

import (
	"cmp"
	"fmt"
	"slices"
)

// FirstDiskSlot and FirstNICSlot are the lowest PCI slots for disks and for
// NICs.
const (
	FirstDiskSlot = 1
	FirstNICSlot  = FirstDiskSlot + MaxDisks
)

// DiskSlot is the PCI slot of disk i.
func (v *VM) DiskSlot(i int) int { return cmp.Or(v.Disks[i].Slot, FirstDiskSlot+i) }

// NICSlot is the PCI slot of NIC i.
func (v *VM) NICSlot(i int) int { return cmp.Or(v.NICs[i].Slot, FirstNICSlot+i) }

// SlotOfCloudInit is the PCI slot of the disk for cloud-init, which follows the other disks.
func (v *VM) SlotOfCloudInit() int { return cmp.Or(v.CloudInitSlot, FirstDiskSlot+len(v.Disks)) }

// slotFields returns pointers to the slot fields of the disks and of the NICs.
// The cloud-init disk counts as the last disk.
func (v *VM) slotFields() (disks, nics []*int) {
	for i := range v.Disks {
		disks = append(disks, &v.Disks[i].Slot)
	}
	if v.CloudInit != nil {
		disks = append(disks, &v.CloudInitSlot)
	}
	for i := range v.NICs {
		nics = append(nics, &v.NICs[i].Slot)
	}
	return disks, nics
}

func (v *VM) namesSlots() bool {
	disks, nics := v.slotFields()
	return slices.ContainsFunc(slices.Concat(disks, nics), func(slot *int) bool { return *slot != 0 })
}

// checkHotplug finds a vcpus-max that is too small, and slots that are named twice.
func (v *VM) checkHotplug(complain func(key string, err error, format string, args ...any)) {
	if v.VCPUsMax != 0 && v.VCPUsMax < v.VCPUs {
		complain("vcpus-max", ErrValue, "found %d, expected at least vcpus, which is %d", v.VCPUsMax, v.VCPUs)
	}
	if v.CloudInit == nil {
		v.CloudInitSlot = 0
	}
	taken := map[int]string{}
	claim := func(slot int, key string) {
		if other := taken[slot]; other != "" && slot != 0 {
			complain(key, ErrDuplicate, "%s has slot %d too", other, slot)
		}
		taken[slot] = key
	}
	for i, d := range v.Disks {
		if v.controllerOf(i) == i {
			claim(d.Slot, fmt.Sprintf("disks[%d]", i))
		}
	}
	claim(v.CloudInitSlot, "cloud-init-slot")
	for i, n := range v.NICs {
		claim(n.Slot, fmt.Sprintf("nics[%d]", i))
	}
}

// resolveSlots assigns a slot to each device that has none. The device gets the default slot for its position in the list,
// or the lowest free slot if the default is taken. A default slot is then stored as 0, so that equal machines have equal
// definitions. A SCSI disk always keeps the slot of its controller.
func (v *VM) resolveSlots() {
	disks, nics := v.slotFields()
	controllers := make([]int, len(v.Disks))
	for i := range v.Disks {
		if controllers[i] = v.controllerOf(i); controllers[i] != i {
			disks[i] = nil
		}
	}
	fillSlots(disks, FirstDiskSlot, MaxDisks)
	v.reserveSlotsOfBridgedNICs()
	fillSlots(nics, FirstNICSlot, MaxNICs)
	for i := range v.Disks {
		if d := &v.Disks[i]; d.Bus.IsSCSI() {
			d.Slot = v.DiskSlot(controllers[i])
		}
	}
	v.resolveSCSIIDs()
}

// fillSlots does that for one kind of devices, which has so many slots. A device that needs no slot of its own is nil.
func fillSlots(slots []*int, first, count int) {
	taken := func(n int) bool { return slices.ContainsFunc(slots, func(s *int) bool { return s != nil && *s == n }) }
	for i, s := range slots {
		if s != nil && *s == 0 && i < count && !taken(first+i) {
			*s = first + i
		}
	}
	for _, s := range slots {
		for n := first; s != nil && *s == 0; n++ {
			if !taken(n) {
				*s = n
			}
		}
	}
	for i, s := range slots {
		if s != nil && *s == first+i {
			*s = 0
		}
	}
}
