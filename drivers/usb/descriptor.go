package usb

import (
	"encoding/binary"
	"fmt"
	"slices"
	"unicode/utf16"
)

// Kinds of descriptors.
const (
	kindDevice        = 1
	kindConfiguration = 2
	kindString        = 3
	kindInterface     = 4
	kindEndpoint      = 5
	kindHub           = 0x29
	kindSuperHub      = 0x2a
	kindCompanion     = 0x30 // of a SuperSpeed endpoint
)

// Lengths of descriptors.
const (
	deviceLength        = 18
	configurationLength = 9
	interfaceLength     = 9
	endpointLength      = 7
	hubLength           = 7 // without the ports
	maxHub              = 15
	// maxConfiguration is more than any keyboard or hub has.
	maxConfiguration = 4096
)

// Interface is a function of a device.
type Interface struct {
	Number, Alternate         uint8
	Class, Subclass, Protocol uint8
	Endpoints                 []Endpoint
}

// Endpoint is where an interface sends or receives.
type Endpoint struct {
	Address    uint8 // with ToHost if it sends
	Attributes uint8
	MaxPacket  uint16
	Interval   uint8
	MaxBurst   uint8 // at SuperSpeed: packets in a burst, less one
}

// Transfer types, in an endpoint's attributes.
const (
	transferType        = 3 // Linux: USB_ENDPOINT_XFERTYPE_MASK
	transferIsochronous = 1 // Linux: USB_ENDPOINT_XFER_ISOC
	transferBulk        = 2 // Linux: USB_ENDPOINT_XFER_BULK
	transferInterrupt   = 3 // Linux: USB_ENDPOINT_XFER_INT
)

// IsInterrupt reports whether e is an interrupt endpoint.
func (e Endpoint) IsInterrupt() bool { return e.Attributes&transferType == transferInterrupt }

// IsIsochronous reports whether e is an isochronous endpoint.
func (e Endpoint) IsIsochronous() bool { return e.Attributes&transferType == transferIsochronous }

// Sanitized returns a copy of a bulk or interrupt endpoint whose values are within the limits of a speed. It reports
// false for any other endpoint. Some low-speed devices have bulk endpoints, which USB forbids; these become interrupt
// endpoints.
func (e Endpoint) Sanitized(speed Speed) (Endpoint, bool) {
	ok := e.Address&0xf != 0 && e.PacketSize() > 0 && e.Attributes&transferType >= transferBulk
	limit := 1024
	switch speed {
	case Low:
		limit, e.Attributes = 8, transferInterrupt
	case Full:
		limit = 64
	}
	if speed < Super {
		e.MaxBurst = 0
	}
	e.Address, e.MaxPacket = e.Address&(ToHost|0xf), uint16(min(e.PacketSize(), limit))
	return e, ok
}

// Listening finds the interrupt endpoint that sends.
func (i *Interface) Listening() (Endpoint, bool) {
	for _, e := range i.Endpoints {
		if e.Address&ToHost != 0 && e.Address&0xf != 0 && e.IsInterrupt() && e.PacketSize() > 0 {
			return e, true
		}
	}
	return Endpoint{}, false
}

// BulkPair finds the first bulk endpoint of each direction.
func (i *Interface) BulkPair() (in, out Endpoint, ok bool) {
	for _, e := range slices.Backward(i.Endpoints) {
		switch {
		case e.Address&0xf == 0 || e.Attributes&transferType != transferBulk || e.PacketSize() == 0:
		case e.Address&ToHost != 0:
			in = e
		default:
			out = e
		}
	}
	return in, out, in.Address != 0 && out.Address != 0
}

// PacketSize is how long a packet can be; the bits above say how many follow each other.
func (e Endpoint) PacketSize() int { return int(e.MaxPacket & 0x7ff) }

// identity is what a device's first descriptor says.
type identity struct {
	class           uint8
	vendor, product uint16
	name, serial    uint8 // numbers of the strings, 0: none
}

func parseDevice(b []byte) (d identity, err error) {
	if len(b) < deviceLength || b[0] < deviceLength || b[1] != kindDevice {
		return d, fmt.Errorf("its device descriptor is not one: % x", b)
	}
	return identity{b[4], binary.LittleEndian.Uint16(b[8:]), binary.LittleEndian.Uint16(b[10:]), b[15], b[16]}, nil
}

// parseConfiguration gives the number of a configuration, and its interfaces with all their
// alternate settings. What it does not know, it skips. Some devices work that have rubbish
// behind their endpoints.
func parseConfiguration(b []byte) (number uint8, all []Interface, err error) {
	if len(b) < configurationLength || b[1] != kindConfiguration {
		return 0, nil, fmt.Errorf("its configuration descriptor is not one: % x", b[:min(len(b), configurationLength)])
	}
	for at := 0; at < len(b); at += int(b[at]) {
		d := b[at:]
		if len(d) < 2 || d[0] < 2 || int(d[0]) > len(d) {
			if len(all) > 0 && all[len(all)-1].Endpoints != nil {
				break
			}
			return 0, nil, fmt.Errorf("the descriptor at byte %d of its configuration has a wrong length", at)
		}
		d = d[:d[0]]
		switch {
		case d[1] == kindInterface && len(d) >= interfaceLength:
			all = append(all, Interface{Number: d[2], Alternate: d[3], Class: d[5], Subclass: d[6], Protocol: d[7]})
		case d[1] == kindEndpoint && len(d) >= endpointLength && len(all) > 0:
			i := &all[len(all)-1]
			i.Endpoints = append(i.Endpoints, Endpoint{d[2], d[3], binary.LittleEndian.Uint16(d[4:]), d[6], 0})
		case d[1] == kindCompanion && len(d) > 2 && len(all) > 0:
			if e := all[len(all)-1].Endpoints; len(e) > 0 {
				e[len(e)-1].MaxBurst = min(d[2], 15)
			}
		}
	}
	return b[5], all, nil
}

// parseString gives the text of a string descriptor, "" if it is none.
func parseString(b []byte) string {
	if len(b) < 2 || b[1] != kindString {
		return ""
	}
	var text []uint16
	for at := 2; at+1 < min(len(b), int(b[0])); at += 2 {
		text = append(text, binary.LittleEndian.Uint16(b[at:]))
	}
	return string(utf16.Decode(text))
}

// hubDescriptor is what a hub says of itself.
type hubDescriptor struct {
	ports, think int
	powerGood    int // 2 ms each
}

func parseHub(b []byte) (h hubDescriptor, err error) {
	if len(b) < hubLength || b[1] != kindHub && b[1] != kindSuperHub || b[2] == 0 {
		return h, fmt.Errorf("its hub descriptor is not one: % x", b)
	}
	return hubDescriptor{ports: int(b[2]), think: int(b[3] >> 5 & 3), powerGood: int(b[5])}, nil
}
