package vm

import (
	"fmt"
	"slices"
	"strconv"

	"ringo/api/bundle"
	"ringo/config/settings"
	"ringo/node/network"
)

// CPUSlot is the pseudo PCI slot of the vCPUs.
const CPUSlot = 0

// step is one live change of a powered-on VM towards its next definition.
type step struct {
	slot    int // a bundle.Place
	removes bool
	tunes   bool   // it changes only limits, which a secondary gets after its takeover
	about   string // for the log; may be empty
	// text returns the definition after the step, and apply makes the change in the VM.
	text  func() ([]byte, error)
	apply func(v *VM, now *bundle.VM) error
}

// stepsTo lists the changes that are possible while the VM is on. A device is removed only if its
// slot becomes free, and added only to a free slot: a disk that is replaced or moved may be in use,
// and waits for a restart.
func stepsTo(last, next *instance) (all []step) {
	if s, ok := cpuStep(last, next); ok {
		all = append(all, s)
	}
	if s, ok := usbStep(last, next); ok {
		all = append(all, s)
	}
	if last.def.Machine != next.def.Machine || last.def.OS != next.def.OS { // defaults of devices depend on these
		return all
	}
	was, is := devicesOf(last.def), devicesOf(next.def)
	for _, c := range was {
		if at := inPlace(is, c.place()); at >= 0 {
			if s, ok := changeStep(last, next, c, is[at]); ok {
				all = append(all, s)
			}
		} else if c.hotplugs(last.def) && count(is, c.id) < count(was, c.id) {
			all = append(all, removeStep(last, c))
		}
	}
	for _, c := range is {
		if inPlace(was, c.place()) < 0 && c.hotplugs(last.def) && count(was, c.id) < count(is, c.id) {
			all = append(all, addStep(last, next, c))
		}
	}
	return all
}

// hotplugs reports whether the device can be added and removed while a VM is on. A NIC's name is in the ACPI tables, which
// the guest reads only when it boots.
func (c device) hotplugs(d *bundle.VM) bool {
	disk, _ := c.value.(bundle.Disk)
	nic, _ := c.value.(bundle.NIC)
	return d.HasChipset() && c.list != "cloud-init" && disk.Bus != bundle.BusSATA && nic.Name == ""
}

func (c device) String() string {
	if n, ok := c.value.(bundle.NIC); ok {
		return fmt.Sprintf("the NIC %s on network %s in slot %d", n.MAC, n.Network, c.slot)
	}
	if c.isOnSCSI() {
		return fmt.Sprintf("the disk %s at %s of the controller in slot %d", c.id, c.scsiID, c.slot)
	}
	return fmt.Sprintf("the disk %s in slot %d", c.id, c.slot)
}

func count(all []device, id string) (n int) {
	for _, c := range all {
		if c.id == id {
			n++
		}
	}
	return n
}

// cpuStep adds vCPUs, and changes their share of the node's CPUs. A secondary must be admitted for another
// reservation or other pins, so it is replaced then.
func cpuStep(last, next *instance) (step, bool) {
	was, is := last.def, next.def
	keys, about := []string{"cpu-weight", "cpu-cap", "cpu-reservation", "cpu-pins"}, ""
	if is.VCPUs > was.VCPUs && is.VCPUs <= was.VCPUsMax {
		keys, about = append(keys, "vcpus"), fmt.Sprintf("has %d vCPUs now", is.VCPUs)
	}
	needsRoom := about != "" || is.CPUReservation != was.CPUReservation || is.CPUPins != was.CPUPins
	return step{
		slot: CPUSlot, about: about, tunes: !needsRoom,
		text:  func() ([]byte, error) { return settings.CopyKeys(last.text, next.text, keys...) },
		apply: (*VM).setCPUs,
	}, needsRoom || is.CPUWeight != was.CPUWeight || is.CPUCap != was.CPUCap
}

func removeStep(last *instance, c device) step {
	return step{
		slot: c.place(), removes: true, about: c.String() + " was removed",
		text: func() ([]byte, error) {
			text, err := withSlots(last)
			if err != nil {
				return nil, err
			}
			return settings.RemoveEntry(text, c.list, c.index)
		},
		apply: func(v *VM, _ *bundle.VM) error { return v.backends.unplug(c) },
	}
}

// addStep inserts the device after those that precede it in the next definition.
func addStep(last, next *instance, c device) step {
	was, added := devicesOf(last.def), c
	added.index = 0
	for _, o := range devicesOf(next.def) {
		if at := inPlace(was, o.place()); o.list == c.list && o.index < c.index && at >= 0 && was[at].list == c.list {
			added.index = max(added.index, was[at].index+1)
		}
	}
	return step{
		slot: c.place(), about: c.String() + " was added",
		text: func() ([]byte, error) {
			text, err := withSlots(last)
			if err != nil {
				return nil, err
			}
			return withDevice(text, next, c, added.index)
		},
		apply: func(v *VM, now *bundle.VM) error { return v.backends.plug(now, added) },
	}
}

// changeStep is for a device that stays in its slot: a disk with other limits, or a NIC whose port has
// other settings or whose MAC address is now written out.
func changeStep(last, next *instance, was, is device) (step, bool) {
	s := step{slot: is.place(), apply: func(*VM, *bundle.VM) error { return nil }, text: func() ([]byte, error) {
		text, err := withSlots(last)
		if err == nil {
			text, err = settings.RemoveEntry(text, was.list, was.index)
		}
		if err != nil {
			return nil, err
		}
		return withDevice(text, next, is, was.index)
	}}
	if nic, ok := is.value.(bundle.NIC); ok {
		old, _ := was.value.(bundle.NIC)
		if was.equal(is) {
			return s, last.def.NICs[was.index].MAC != next.def.NICs[is.index].MAC
		}
		s.about = is.String() + " has its new settings"
		if old.Disconnected != nic.Disconnected {
			s.about = is.String() + map[bool]string{false: " was connected", true: " was disconnected"}[nic.Disconnected]
		}
		s.apply = func(v *VM, now *bundle.VM) error { return v.manager.env.Networks.Reconfigure(now, was.index) }
		return s, network.SameHardware(&old, &nic)
	}
	old, ok := was.value.(bundle.Disk)
	disk, _ := is.value.(bundle.Disk)
	s.tunes = true
	s.apply = func(v *VM, _ *bundle.VM) error {
		v.backends.setLimits(is.place(), &disk)
		return nil
	}
	old.IOPS = disk.IOPS
	old.Rate = disk.Rate
	old.Burst = disk.Burst
	old.NoSnapshot = disk.NoSnapshot
	return s, ok && old == disk && !was.equal(is)
}

// withSlots returns the text of a definition with its machine version and all slots explicit, so
// that they stay when devices are added or removed.
func withSlots(i *instance) (text []byte, err error) {
	if !i.def.HasChipset() {
		return i.text, nil
	}
	text, keys := i.text, [][2]string{{"machine", i.def.Machine}}
	for _, c := range devicesOf(i.def) {
		if c.list == "cloud-init" {
			keys = append(keys, [2]string{"cloud-init-slot", strconv.Itoa(c.slot)})
		} else if text, err = withSlot(text, c, c.index); err != nil {
			return nil, err
		}
	}
	return settings.SetKeys(text, keys)
}

func withSlot(definition []byte, c device, at int) ([]byte, error) {
	keys := [][2]string{{"slot", strconv.Itoa(c.slot)}}
	if c.isOnSCSI() {
		keys = append(keys, [2]string{"scsi-id", c.scsiID})
	}
	text, ok, err := settings.EditEntry(definition, c.list, at, keys)
	if err == nil && !ok {
		err = fmt.Errorf("%w: it has no %s[%d]", settings.ErrText, c.list, at)
	}
	return text, err
}

// withDevice inserts a device of the next definition into a text.
func withDevice(definition []byte, next *instance, c device, at int) ([]byte, error) {
	text, err := settings.CopyEntry(definition, next.text, c.list, c.index, at)
	if err != nil || !next.def.HasChipset() {
		return text, err
	}
	return withSlot(text, c, at)
}

// SameDevices reports whether two definitions have the same disks, NICs, USB devices and vCPUs.
func SameDevices(a, b *bundle.VM) bool {
	return a.VCPUs == b.VCPUs && slices.Equal(a.USB, b.USB) && slices.EqualFunc(devicesOf(a), devicesOf(b), func(x, y device) bool { return x.place() == y.place() && x.id == y.id })
}
