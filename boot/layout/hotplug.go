package layout

import "ringo/memory"

// hotplugAlign is the alignment of the start and the size of Layout.Hotplug. It is the largest
// memory block of Linux, which uses only blocks that lie wholly in the region.
const hotplugAlign = 2 << 30

// ReserveHotplug makes room above the RAM to hot-add n bytes.
func (l *Layout) ReserveHotplug(n uint64) {
	align := func(v uint64) uint64 { return (v + hotplugAlign - 1) &^ (hotplugAlign - 1) }
	l.Hotplug = Range{memory.GPA(align(uint64(l.Top()))), align(n)}
}

// Top is the first address, from 4 GiB on, above all that is or may become RAM.
func (l *Layout) Top() memory.GPA { return max(l.RAM[len(l.RAM)-1].End(), l.Hotplug.End(), HoleEnd) }
