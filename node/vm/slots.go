package vm

import (
	"cmp"
	"reflect"
	"slices"

	"ringo/api/bundle"
	"ringo/config/settings"
	"ringo/node/network"
)

// device is a disk or a NIC of a definition, or its disk for cloud-init.
type device struct {
	list        string // disks, nics or cloud-init
	index, slot int
	id          string // its identity across changes: a disk's backend, a NIC's MAC address
	value       any    // its bundle.Disk or bundle.NIC without the slot, and with the MAC address
	scsiID      string // of a disk on a SCSI bus, whose slot is that of its controller
}

func (c device) place() int { return bundle.Place(c.slot, c.scsiID) }

func diskDevices(d *bundle.VM) (all []device) {
	for i, k := range d.Disks {
		k.Slot, k.SCSIID = 0, ""
		all = append(all, device{"disks", i, d.DiskSlot(i), k.Source(), k, d.Disks[i].SCSIID})
	}
	if d.CloudInit != nil {
		all = append(all, device{"cloud-init", len(all), d.SlotOfCloudInit(), "cloud-init", nil, ""})
	}
	return all
}

func nicDevices(d *bundle.VM) (all []device) {
	for i, n := range d.NICs {
		mac, _ := network.MACOf(d, i) // the definition was checked
		n.Slot, n.MAC = 0, mac.String()
		all = append(all, device{"nics", i, d.NICSlot(i), n.MAC, n, ""})
	}
	return all
}

func devicesOf(d *bundle.VM) []device { return append(diskDevices(d), nicDevices(d)...) }

func (c device) equal(other device) bool { return reflect.DeepEqual(c.value, other.value) }

// inSlot returns the index of the device in a slot; -1 if the slot is free.
func inSlot(all []device, slot int) int {
	return slices.IndexFunc(all, func(c device) bool { return c.slot == slot })
}

// inPlace returns the index of the device with a bundle.Place; -1 if there is none.
func inPlace(all []device, place int) int {
	return slices.IndexFunc(all, func(c device) bool { return c.place() == place })
}

// slotKey returns the entry and the key under which a definition names the device's slot.
func (c device) slotKey(definition settings.Entry) (settings.Entry, string) {
	if c.list == "cloud-init" {
		return definition, "cloud-init-slot"
	}
	return definition.In(c.list, c.index), "slot"
}

// keepSlots writes a slot into the disks and NICs of a changed ringo.yaml that would otherwise lose
// theirs, since others were added or removed. next is the parsed t, and the result reports whether t
// was changed.
func keepSlots(t *settings.Tree, last, next []bundle.VM) (changed bool) {
	before := map[string]*bundle.VM{}
	for i := range last {
		before[last[i].Name] = &last[i]
	}
	for i := range next {
		is := new(next[i])
		was := before[is.Name]
		if was == nil || !was.HasChipset() || !is.HasChipset() || was.Same(is) {
			continue
		}
		text := t.Definition("vms", is.Name)
		is.NICs = slices.Clone(is.NICs)
		for n := range is.NICs { // AssignMACs has written into t since it was parsed
			is.NICs[n].MAC = cmp.Or(is.NICs[n].MAC, text.In("nics", n).Text("mac"))
		}
		disks := pinDisks(text, diskDevices(was), diskDevices(is))
		nics := pinSlots(text, nicDevices(was), nicDevices(is), slotRange{first: bundle.FirstNICSlot, count: bundle.MaxNICs})
		changed = changed || disks || nics
	}
	return changed
}

// slotRange is the slots of one kind of devices.
type slotRange struct {
	first, count int
	// reserved are those of SCSI controllers. moved says that they differ from those of the parsed definition.
	reserved []int
	moved    bool
}

// pinSlots does the work of keepSlots for the devices that have slots of their own.
func pinSlots(text settings.Entry, last, next []device, in slotRange) (changed bool) {
	slots := make([]int, len(next))
	for i, c := range next {
		if e, key := c.slotKey(text); e.Has(key) {
			slots[i] = c.slot
		}
	}
	named := slices.Clone(slots)
	heritable := slices.DeleteFunc(slices.Clone(last), func(c device) bool { return slices.Contains(in.reserved, c.slot) })
	if len(next) == 0 || !inheritSlots(heritable, next, slots) {
		return false
	}
	for i := range slots {
		if slots[i] == 0 {
			slots[i] = freeSlot(last, slices.Concat(slots, in.reserved), in.first, in.count)
		}
	}
	if !in.moved && slices.EqualFunc(next, slots, func(c device, slot int) bool { return c.slot == slot }) {
		return false
	}
	for i, c := range next {
		e, key := c.slotKey(text)
		if named[i] == 0 && slots[i] != in.first+c.index {
			e.SetNumber(key, slots[i])
		}
	}
	return true
}

// inheritSlots fills in the slots of the devices that existed before. It matches an identical
// device, else a changed one, else the one at the same position. It returns false if the user has
// reordered the devices or put another disk first: then the guest should see the new order.
func inheritSlots(last, next []device, slots []int) bool {
	var order []int // positions in last
	from := make([]int, len(next))
	for _, same := range []func(a, b device) bool{
		device.equal,
		func(a, b device) bool { return a.id == b.id },
		func(a, b device) bool { return a.index == b.index && a.list == b.list },
	} {
		for i, c := range next {
			at := slices.IndexFunc(last, func(o device) bool { return same(o, c) && !slices.Contains(slots, o.slot) })
			if slots[i] == 0 && at >= 0 {
				slots[i], from[i] = last[at].slot, at+1
			}
		}
	}
	for _, at := range from {
		if at != 0 {
			order = append(order, at)
		}
	}
	newBootDisk := len(next) > 1 && next[0].list == "disks" && next[0].index == 0 && slots[0] == 0 && len(last) > 0 && last[0].list == "disks"
	return slices.IsSorted(order) && !newBootDisk
}

// freeSlot chooses the slot of a new device: after all others if there is room, so that their names
// in the guest stay, and if possible not the slot of a device that is being removed.
func freeSlot(last []device, taken []int, first, n int) int {
	highest := max(first-1, slices.Max(taken))
	for _, c := range last {
		highest = max(highest, c.slot)
	}
	if highest+1 < first+n {
		return highest + 1
	}
	found := 0
	for slot := first + n - 1; slot >= first; slot-- {
		if !slices.Contains(taken, slot) && (found == 0 || inSlot(last, slot) < 0) {
			found = slot
		}
	}
	return found
}
