package devtest_test

import (
	"ringo/devices/vga"
	"ringo/devices/vga/vgatest"
	"ringo/memory"
	"ringo/memory/memorytest"
)

func init() { subjects["vga"] = newVGA }

// newVGA leaves out the window: video memory is no part of the device's state.
func newVGA() *subject {
	s := newSubject()
	space, err := memory.NewSpace(memorytest.NewArenaOver(make([]byte, memory.Page2M)), nil, []memory.Slot{{Name: "ram", Size: 4096}}, 0)
	if err != nil {
		panic(err)
	}
	d, err := vga.New(space, 1<<30)
	if err != nil {
		panic(err)
	}
	s.device = d
	s.region(d.Ports(), vga.PortSize)
	s.region(d.VBEPorts(), vga.VBEPortSize)
	for _, port := range []uint64{0x3B4, 0x3C4, 0x3C8, 0x3CE, 0x3D4} {
		s.indexed(d.Ports(), port-vga.PortBase, port+1-vga.PortBase, 1)
	}
	for index := range uint16(vgatest.Memory) {
		s.act(func(v uint64) uint64 {
			driver := vgatest.Driver{VGA: d}
			driver.SetVBE(index, uint16(v))
			return uint64(driver.VBE(index))
		})
	}
	return s
}
