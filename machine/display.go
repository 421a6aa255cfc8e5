package machine

import (
	"ringo/boot/layout"
	"ringo/devices/vga"
)

const displaySlot = 29

// vgaBIOSFile is the fw_cfg file from which SeaBIOS loads the VGA's option ROM.
const vgaBIOSFile = "pci1234,1111.rom"

// addDisplay adds the VGA.
func (m *Machine) addDisplay() (err error) {
	c := &m.cfg
	if m.display, err = vga.New(c.Memory, layout.VideoHome); err != nil {
		return err
	}
	m.all = append(m.all, m.display)
	if err := m.pci.Add(displaySlot, m.display.Function()); err != nil {
		return err
	}
	return mapAll([]place{
		{c.PIO, "vga", vga.PortBase, vga.PortSize, m.display.Ports()},
		{c.PIO, "vbe", vga.VBEPortBase, vga.VBEPortSize, m.display.VBEPorts()},
		{c.MMIO, "vga", uint64(layout.VGABase), layout.VGASize, m.display.Window()},
	})
}

// Display returns the VGA; nil for a machine version without a Q35.
func (m *Machine) Display() *vga.VGA { return m.display }
