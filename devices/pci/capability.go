package pci

import "fmt"

// Capabilities that this package makes itself.
const (
	capMSI     = 0x05
	capMSIX    = 0x11
	capExpress = 0x10
)

// buildCapabilities lays the list out from 40H on, each entry at a multiple of
// 4: PCI Express, MSI, MSI-X, and the device's own. It returns the end of the list.
func (f *Function) buildCapabilities() (int, error) {
	list := append(f.standardCapabilities(), f.Capabilities...)
	if len(list) > 0 {
		f.config[regStatus] |= statusCapabilities
	}
	link, next := regCapabilities, regFree
	for _, c := range list {
		at, err := f.placeCapability(&c, next)
		if err != nil {
			return 0, err
		}
		end := at + 2 + len(c.Body)
		if end > configSize || len(c.Writable) > len(c.Body) {
			return 0, fmt.Errorf("%w: capability %#x of %d bytes at %#x does not fit", ErrFunction, c.ID, 2+len(c.Body), at)
		}
		f.config[link] = uint8(at)
		f.config[at] = c.ID
		copy(f.config[at+2:], c.Body)
		copy(f.writable[at+2:], c.Writable)
		if c.Handler != nil {
			f.hooks = append(f.hooks, hook{at, at + 4, end, c.Handler})
		}
		switch c.ID {
		case capMSI:
			f.msi.at = at
		case capMSIX:
			f.msix.control = at + 2
		case capExpress:
			f.hooks = append(f.hooks, hook{at, at + expressDeviceControl, at + expressDeviceControl + 4, express{f, at}})
		}
		link, next = at+1, (end+3)&^3
	}
	return next, nil
}

func (f *Function) standardCapabilities() (list []Capability) {
	if f.Physical != nil {
		return nil
	}
	if !f.Conventional {
		list = append(list, ExpressCapability())
	}
	if f.MSI {
		list = append(list, msiCapability())
	}
	if f.Vectors > 0 {
		list = append(list, f.msix.capability(f.VectorBAR))
	}
	return list
}

// PowerManagement is a capability whose power state is kept and has no effect.
func PowerManagement() Capability {
	const id, version, noSoftReset, powerState = 1, 3, 8, 3
	return Capability{ID: id, Body: []byte{version, 0, noSoftReset, 0, 0, 0}, Writable: []byte{0, 0, powerState}}
}

// SerialNumber is an extended configuration space with the capability Device Serial Number alone. The number's lowest
// byte comes first.
func SerialNumber(number [8]byte) []byte {
	const id, version = 3, 1
	return append([]byte{id, 0, version, 0}, number[:]...)
}
