package e1000

import "ringo/drivers/pci"

// makesFragments reports whether a card may be the 82574L of QEMU 7.2, which makes IP fragments
// instead of TCP segments. QEMU gives its 82574L no subsystem ID.
func makesFragments(d *pci.Device) bool { return is82574(d) && d.SubProduct == 0 }
