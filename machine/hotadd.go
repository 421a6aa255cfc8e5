package machine

import (
	"fmt"

	"ringo/boot/layout"
	"ringo/devices/virtio"
	"ringo/devices/virtio/mem"
	"ringo/memory"
)

// memFunction is the PCI function of virtio-mem in the balloon's slot, since a Q35 has no free slot.
const memFunction = 1

// uefiWindow is the size and alignment of the window for 64-bit BARs that UEFI puts above all RAM.
const uefiWindow = 32 << 30

// LayoutWith returns the address map of a machine to whose RAM hotAdd bytes can be added. It fails
// if the map exceeds the physical address width.
func (v Version) LayoutWith(ram, hotAdd uint64, firmware FirmwareKind, addressBits uint) (*layout.Layout, error) {
	l, err := v.Layout(ram)
	if err != nil || hotAdd == 0 {
		return l, err
	}
	room := uint64(1) << addressBits
	if firmware == UEFI {
		room -= uefiWindow
	}
	l.ReserveHotplug(min(hotAdd, room))
	if uint64(l.Top()) > room {
		most := ram + room - min(room, uint64(l.Hotplug.Start))
		return nil, fmt.Errorf("%w: memory-max is %d MiB, and the guest's %d address bits allow at most %d MiB",
			layout.ErrSize, (ram+hotAdd)>>20, addressBits, most>>20)
	}
	return l, nil
}

// addMem adds virtio-mem, if memory can be hot-added.
func (m *Machine) addMem(h virtio.Host) (err error) {
	c := &m.cfg
	if c.HotAdd == 0 {
		return nil
	}
	region := memory.Range{GPA: c.Layout.Hotplug.Start, Size: c.Layout.Hotplug.Size}
	if m.mem, err = mem.New(h, mem.Config{Name: "mem", Region: region, Limit: c.HotAdd}); err != nil {
		return err
	}
	m.all = append(m.all, m.mem.Device)
	return m.pci.AddFunction(balloonSlot, memFunction, m.mem.Function())
}

// Mem returns the virtio-mem device; nil unless memory can be hot-added.
func (m *Machine) Mem() *mem.Mem { return m.mem }
