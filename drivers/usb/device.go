package usb

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"strings"
	"unicode"
)

// Device is one that has said what it is.
type Device struct {
	Link
	Where           string // the ports from the controller on, such as 3.1
	Vendor, Product uint16
	Interfaces      []Interface
	// Unplugged is closed when it is. The channel stays the same if the device is enumerated again
	// after a failure.
	Unplugged <-chan struct{}
	// Ready tells that its driver has started it. That counts for Host.Settled.
	Ready func()
	// Revoked is closed when the driver must give the device up, which it does by returning ErrReset. It may be nil.
	Revoked <-chan struct{}

	speed               Speed
	class, name, serial uint8
	configuration       uint8
}

// identify asks a device what it is.
func identify(l Link, where string, speed Speed) (*Device, error) {
	first, err := packetSize(l, speed)
	if err != nil {
		return nil, err
	}
	if err := l.SetPacketSize(first); err != nil {
		return nil, err
	}
	b, err := read(l, descriptor(kindDevice, 0, 0), deviceLength)
	if err != nil {
		return nil, err
	}
	id, err := parseDevice(b)
	if err != nil {
		return nil, err
	}
	d := &Device{Link: l, Where: where, Vendor: id.vendor, Product: id.product, speed: speed, class: id.class, name: id.name, serial: id.serial}
	d.configuration, d.Interfaces, err = configuration(l, 0)
	return d, err
}

// packetSize learns how much endpoint 0 takes at once. Until then no packet is longer than
// what every device can send.
func packetSize(l Link, speed Speed) (int, error) {
	const needed = 8
	b, err := read(l, descriptor(kindDevice, 0, 0), needed)
	if err != nil {
		return 0, err
	}
	if len(b) < needed || b[1] != kindDevice {
		return 0, fmt.Errorf("its device descriptor is not one: % x", b)
	}
	size := b[needed-1]
	switch {
	case speed >= Super && size == 9:
		return 1 << size, nil
	case speed == High && size == 64, speed == Low && size == 8,
		speed == Full && (size == 8 || size == 16 || size == 32 || size == 64):
		return int(size), nil
	}
	return 0, fmt.Errorf("its endpoint 0 has packets of %d bytes, which its speed does not allow", size)
}

// Speed returns the speed of the device's link.
func (d *Device) Speed() Speed { return d.speed }

// Configuration returns the interfaces of the configuration with the given number. Configuration 0 has none.
func (d *Device) Configuration(number uint8) ([]Interface, error) {
	const maxConfigurations = 8
	switch number {
	case d.configuration:
		return d.Interfaces, nil
	case 0:
		return nil, nil
	}
	for index := uint8(1); index < maxConfigurations; index++ {
		if n, all, err := configuration(d, index); err != nil || n == number {
			return all, err
		}
	}
	return nil, ErrStall
}

// configuration reads the configuration descriptor with the given index.
func configuration(l Link, index uint8) (number uint8, all []Interface, err error) {
	b, err := read(l, descriptor(kindConfiguration, index, 0), configurationLength)
	if err != nil {
		return 0, nil, err
	}
	if len(b) == configurationLength {
		length := int(binary.LittleEndian.Uint16(b[2:]))
		if b, err = read(l, descriptor(kindConfiguration, index, 0), min(max(length, configurationLength), maxConfiguration)); err != nil {
			return 0, nil, err
		}
	}
	return parseConfiguration(b)
}

// read sends a request for up to n bytes.
func read(l Link, r Request, n int) ([]byte, error) {
	b := make([]byte, n)
	n, err := l.Control(r, b)
	return b[:n], err
}

// Name is what the device calls itself, or its numbers.
func (d *Device) Name() string {
	return cmp.Or(d.text(d.name), fmt.Sprintf("%04x:%04x", d.Vendor, d.Product))
}

// Serial is the device's serial number, or "".
func (d *Device) Serial() string { return d.text(d.serial) }

// text reads a string descriptor. It is "" if there is none.
func (d *Device) text(index uint8) string {
	const american, longest = 0x409, 255
	if index == 0 {
		return ""
	}
	b, err := read(d, descriptor(kindString, index, american), longest)
	if err != nil {
		return ""
	}
	return strings.TrimFunc(parseString(b), func(r rune) bool { return !unicode.IsGraphic(r) || r == ' ' })
}

// Configure turns its interfaces on. Its endpoints are open already.
func (d *Device) Configure() error {
	_, err := d.Control(Request{Code: setConfiguration, Value: uint16(d.configuration)}, nil)
	return err
}
