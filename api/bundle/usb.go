package bundle

import (
	"cmp"
	"slices"
	"strings"

	"ringo/internal/lazyregexp"
)

// AssignedUSB is an entry in a VM's list usb. It selects one USB device of the
// node.
type AssignedUSB struct {
	ID   string // vendor and product, such as 0403:6001; "": any
	Port string // such as 0000:00:14.0/3.1; "": any
}

const (
	// MaxAssignedUSB is the most USB devices that a VM can have.
	MaxAssignedUSB = 8
	// USBSlot is the PCI slot of the USB controller for assigned devices. It is
	// the last of the slots for NICs.
	USBSlot = FirstNICSlot + MaxNICs - 1
)

// Matches reports whether the entry selects a device.
func (a AssignedUSB) Matches(id, port string) bool {
	return cmp.Or(a.ID, id) == id && cmp.Or(a.Port, port) == port
}

// String describes the device for messages, where it follows the words "the USB
// device".
func (a AssignedUSB) String() string {
	if a.Port == "" {
		return a.ID
	}
	return strings.TrimSpace(a.ID + " at " + a.Port)
}

var assignedUSBKeys = table[AssignedUSB]{
	// Its vendor and product. Default: any device at `port`.
	// API: vendor and product, such as 0403:6001. Default: any device at the port
	{name: "id", read: func(f field, a *AssignedUSB) { a.ID = f.pciID() }},
	// Where it is plugged in, as `ringoctl usb list` shows it. Default: any port.
	// API: such as 0000:00:14.0/3.1. Default: any port
	{name: "port", read: func(f field, a *AssignedUSB) { a.Port = f.usbPort() }},
}

// usbPathForm matches a root port, followed by the ports of up to five hubs.
var usbPathForm = lazyregexp.New(`^[1-9][0-9]{0,2}(\.[1-9][0-9]?){0,5}$`)

func (f field) usbPort() string {
	const what = "a controller's PCI address and a port, such as 0000:00:14.0/3 or 00:14.0/3.1"
	s, given := f.scalar(what)
	controller, path, _ := strings.Cut(s, "/")
	if address, ok := ParsePCIAddress(controller); ok && usbPathForm.MatchString(path) {
		return address + "/" + path
	}
	if given {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
	}
	return ""
}

// assignedUSB parses the value of a VM's key usb.
func (f field) assignedUSB() (all []AssignedUSB) {
	for _, e := range f.entries(MaxAssignedUSB) {
		var a AssignedUSB
		lines := mapping(e, assignedUSBKeys, &a)
		switch {
		case a == AssignedUSB{}:
			if lines != nil && lines["id"]+lines["port"] == 0 { // otherwise the bad value has been reported already
				e.problem(ErrMissing, "it needs id or port")
			}
		case slices.Contains(all, a):
			e.problem(ErrDuplicate, "the VM has the USB device %s already; select equal devices by port", a)
		default:
			all = append(all, a)
		}
	}
	return all
}

// checkUSB reports a NIC that occupies the slot of the USB controller.
func (v *VM) checkUSB(complain func(key string, err error, format string, args ...any)) {
	for i := range v.NICs {
		if len(v.USB) > 0 && v.NICSlot(i) == USBSlot {
			complain("usb", ErrTooMuch, "the controller for USB devices needs slot %d, which nics[%d] has", USBSlot, i)
		}
	}
}
