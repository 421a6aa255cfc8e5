package vm

import (
	"cmp"
	"slices"

	"ringo/api/bundle"
	"ringo/config/settings"
)

func (c device) isOnSCSI() bool { return c.scsiID != "" }

func (c device) bus() bundle.DiskBus {
	disk, _ := c.value.(bundle.Disk)
	return disk.Bus
}

func split(all []device) (onSCSI, others []device) {
	for _, c := range all {
		if c.isOnSCSI() {
			onSCSI = append(onSCSI, c)
		} else {
			others = append(others, c)
		}
	}
	return onSCSI, others
}

// pinDisks does the work of keepSlots for the disks. A SCSI disk keeps its controller and its address, whatever its position
// in the list becomes.
func pinDisks(text settings.Entry, last, next []device) (changed bool) {
	_, lastOthers := split(last)
	parsed, others := split(next)
	wanted := placeSCSI(text, last, next)
	in := slotRange{first: bundle.FirstDiskSlot, count: bundle.MaxDisks}
	in.moved = !slices.EqualFunc(parsed, wanted, func(a, b device) bool { return a.place() == b.place() })
	for _, c := range wanted {
		in.reserved = append(in.reserved, c.slot)
		if in.moved {
			e := text.In("disks", c.index)
			e.SetNumber("slot", c.slot)
			e.Set("scsi-id", c.scsiID)
		}
	}
	return pinSlots(text, lastOthers, others, in) || in.moved
}

// placeSCSI returns the SCSI disks of next in their places. The keys of the text come first, then the places that disks
// had before. A new disk gets a free target on the first controller of its bus.
func placeSCSI(text settings.Entry, last, next []device) []device {
	disks, others := split(next)
	var named []int // the slots that the text gives to other devices
	for _, c := range others {
		if e, key := c.slotKey(text); e.Has(key) {
			named = append(named, c.slot)
		}
	}
	for i := range disks {
		c := &disks[i]
		if e := text.In("disks", c.index); !e.Has("slot") {
			c.slot = 0
		}
		if e := text.In("disks", c.index); !e.Has("scsi-id") {
			c.scsiID = ""
		}
	}
	isGone := func(old device) bool { return count(next, old.id) == 0 }
	for i := range disks {
		c := &disks[i]
		inheritPlace(c, last, disks, named, func(old device) bool { return old.id == c.id })
	}
	for i := range disks { // a disk on another backend, as after a rename or a restore of its volume
		if c := &disks[i]; count(last, c.id) == 0 {
			inheritPlace(c, last, disks, named, func(old device) bool { return old.index == c.index && isGone(old) })
		}
	}
	for i := range disks {
		c := &disks[i]
		if c.slot == 0 {
			c.slot = controllerFor(*c, last, disks, named)
		}
		if c.scsiID == "" {
			c.scsiID = bundle.FreeSCSIID(idsInSlot(c.slot, disks, last)).String()
		}
	}
	return disks
}

// inheritPlace fills in what the text leaves out of a disk's place, if its predecessor was on the same bus and that place is
// free.
func inheritPlace(c *device, last, disks []device, named []int, isPredecessor func(device) bool) {
	for _, old := range last {
		if !isPredecessor(old) || old.bus() != c.bus() || c.slot != 0 && c.slot != old.slot || slices.Contains(named, old.slot) {
			continue
		}
		id := cmp.Or(c.scsiID, old.scsiID)
		conflicts := func(other device) bool {
			return other.index != c.index && other.slot == old.slot && (other.bus() != c.bus() || other.scsiID == id)
		}
		if !slices.ContainsFunc(disks, conflicts) {
			c.slot, c.scsiID = old.slot, id
			return
		}
	}
}

// controllerFor returns the slot for a disk that is new on its bus. A new controller replaces the disk's former device.
func controllerFor(c device, last, disks []device, named []int) int {
	taken := slices.Clone(named)
	for _, other := range disks {
		if other.bus() == c.bus() && other.slot != 0 {
			return other.slot
		}
		taken = append(taken, other.slot)
	}
	if i := slices.IndexFunc(last, func(old device) bool { return old.id == c.id }); i >= 0 && !slices.Contains(taken, last[i].slot) {
		return last[i].slot
	}
	return freeSlot(last, taken, bundle.FirstDiskSlot, bundle.MaxDisks)
}

// idsInSlot returns the addresses on a controller. It includes those of the disks that are being removed, unless too few
// would be left.
func idsInSlot(slot int, disks, last []device) (ids []bundle.SCSIID) {
	for _, c := range slices.Concat(disks, last) {
		id, ok := bundle.ParseSCSIID(c.scsiID)
		if ok && c.slot == slot && !slices.Contains(ids, id) && len(ids) < bundle.MaxAllDisks-1 {
			ids = append(ids, id)
		}
	}
	return ids
}
