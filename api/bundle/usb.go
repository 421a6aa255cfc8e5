package bundle

import (
	"cmp"
	"slices"
	"strings"

	"ringo/internal/lazyregexp"
)

// AssignedUSB is an entry of a VM's usb. It selects one USB device of the node.
type AssignedUSB struct {
	ID   string // vendor and product, such as 0403:6001; "": any
	Port string // such as 0000:00:14.0/3.1; "": any
}

const (
	// MaxAssignedUSB limits the entries of a VM's usb.
	MaxAssignedUSB = 8
	// USBSlot is the PCI slot of the controller for these devices: the last one of the NICs.
	USBSlot = FirstNICSlot + MaxNICs - 1
)

// Matches reports whether the entry selects a device.
func (a AssignedUSB) Matches(id, port string) bool {
	return cmp.Or(a.ID, id) == id && cmp.Or(a.Port, port) == port
}

// String follows "the USB device" in messages.
func (a AssignedUSB) String() string {
	if a.Port == "" {
		return a.ID
	}
	return strings.TrimSpace(a.ID + " at " + a.Port)
}

var assignedUSBKeys = []key[AssignedUSB]{
	// Its vendor and product. Default: any device at `port`.
	{"id", func(f field, a *AssignedUSB) { a.ID = f.pciID() }},
	// Where it is plugged in, as `ringoctl usb list` shows it. Default: any port.
	{"port", func(f field, a *AssignedUSB) { a.Port = f.usbPort() }},
}

// usbPathForm is a root port, and the ports of up to five hubs.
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

// assignedUSB reads a VM's usb.
func (f field) assignedUSB() (all []AssignedUSB) {
	for _, e := range f.entries(MaxAssignedUSB) {
		var a AssignedUSB
		lines := mapping(e, assignedUSBKeys, &a)
		switch {
		case a == AssignedUSB{}:
			if lines != nil && lines["id"]+lines["port"] == 0 { // else its value has been reported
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

// checkUSB finds a NIC in the slot of the USB controller.
func (v *VM) checkUSB(complain func(key string, err error, format string, args ...any)) {
	for i := range v.NICs {
		if len(v.USB) > 0 && v.NICSlot(i) == USBSlot {
			complain("usb", ErrTooMuch, "the controller for USB devices needs slot %d, which nics[%d] has", USBSlot, i)
		}
	}
}
