package xhci

import "slices"

const vendorIntel = 0x8086

// shared are the controllers of Intel's chip sets from 2012 to 2015, C216, C226, C610 and
// their like: their ports belong to an EHCI controller until somebody takes them.
var shared = []uint16{0x1e31, 0x8c31, 0x8cb1, 0x8d31, 0x9c31, 0x9cb1}

// Intel's port routing registers in the configuration space. They select which controller gets the USB 2 wires, and
// which ports have USB 3 enabled. Each is followed by a mask of the ports that the firmware lets the OS change.
const (
	regXUSB2PR = 0xd0
	regPSSEN   = 0xd8
	toMask     = 4
)

// takePorts takes all ports that an EHCI controller may have.
func (c *Controller) takePorts() {
	if d := c.device; d.Vendor == vendorIntel && slices.Contains(shared, d.Product) {
		for _, r := range [...]uint32{regPSSEN, regXUSB2PR} {
			d.Config.Store32(r, d.Config.Load32(r+toMask))
		}
	}
}
