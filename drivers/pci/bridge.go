package pci

import "slices"

// Bridge is a bridge on the way to a device.
type Bridge struct {
	Address
	Behind uint8 // the bus behind it
	kind   bridgeKind
}

type bridgeKind uint8

// Kinds of bridges, by what their requests say of who sends them.
const (
	bridgePort    bridgeKind = iota // of PCI Express: it passes the sender on
	bridgeExpress                   // from PCI Express to PCI: it speaks for the bus behind it
	bridgeOld                       // of PCI: it speaks for itself
)

// kindOf reads a bridge's kind from its PCI Express capability. way lists the bridges above d.
func kindOf(d *Device, way []Bridge) bridgeKind {
	switch kind, express := d.expressType(); {
	case !express && hidesExpress(d) && len(way) > 0 && way[len(way)-1].kind == bridgePort:
		return bridgeExpress
	case !express || kind == typeFromPCI:
		return bridgeOld
	case kind == typeToPCI:
		return bridgeExpress
	}
	return bridgePort
}

// Requester is a function's number as its requests have it: bus, device and function.
func (a Address) Requester() uint16 {
	return uint16(a.Bus)<<8 | uint16(a.Device)<<3 | uint16(a.Function)
}

// AddressOf is the function that has a number.
func AddressOf(segment, requester uint16) Address {
	return Address{Segment: segment, Bus: uint8(requester >> 8), Device: uint8(requester >> 3 & 31), Function: uint8(requester & 7)}
}

// Requesters returns the IDs under which the device's requests may arrive at the host. The last belongs to the bridge
// nearest to the host that substitutes its own ID. Devices that share it cannot be told apart.
func (d *Device) Requesters() []uint16 {
	list := []uint16{d.Requester()}
	if d.Function != 1 && usesFunction1(d) {
		list = append(list, d.Requester()&^7|1)
	}
	if usesDevice1(d) {
		list = append(list, Address{Bus: d.Bus, Device: 1}.Requester())
	}
	for i := len(d.Bridges) - 1; i >= 0; i-- {
		switch b := &d.Bridges[i]; b.kind {
		case bridgeExpress:
			list = append(list, uint16(b.Behind)<<8)
		case bridgeOld:
			list = append(list, b.Requester())
		}
	}
	if d.Alias != 0 && !slices.Contains(list, d.Alias) {
		list = append(list, d.Alias)
	}
	return list
}
