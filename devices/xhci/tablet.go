package xhci

import "slices"

// Extent is the largest coordinate of the tablet.
const Extent = 0x7FFF

// maxReports is how many reports wait at most. Positions between two changes of the buttons are
// merged.
const maxReports = 16

// tablet is the USB device.
type tablet struct {
	configuration, idle uint8
	last                report // that was taken
	reports             []report
}

type report struct {
	buttons uint8
	x, y    uint16
	wheel   int8
}

const reportSize = 6

func (r report) encode() []byte {
	return append(le.AppendUint16(le.AppendUint16([]byte{r.buttons}, r.x), r.y), uint8(r.wheel))
}

func decodeReport(p []byte) report {
	return report{p[0], le.Uint16(p[1:]), le.Uint16(p[3:]), int8(p[5])}
}

func (t *tablet) queue(r report) {
	n, before := len(t.reports), t.last
	if n > 1 {
		before = t.reports[n-2]
	}
	// A report that only moves the pointer is replaced; a click keeps its place.
	if n == maxReports || n > 0 && t.reports[n-1].wheel == 0 && t.reports[n-1].buttons == before.buttons && r.buttons == before.buttons {
		t.reports = t.reports[:n-1]
	}
	t.reports = append(t.reports, r)
}

func (t *tablet) take() []byte {
	t.last, t.reports = t.reports[0], t.reports[1:]
	return t.last.encode()
}

// Types of descriptors.
const (
	descriptorDevice        = 1
	descriptorConfiguration = 2
	descriptorString        = 3
	descriptorInterface     = 4
	descriptorEndpoint      = 5
	descriptorHID           = 0x21
	descriptorReport        = 0x22
)

// deviceDescriptor is of USB 1.1, with the IDs by which systems know a tablet of a VM.
var deviceDescriptor = []byte{18, descriptorDevice, 0x10, 0x01, 0, 0, 0, 8, 0x27, 0x06, 0x01, 0x00, 0, 0, 1, 2, 0, 1}

var names = []string{"\u0409", "Ringo", "Tablet"} // the first is the list of languages

var reportDescriptor = []byte{
	0x05, 0x01, 0x09, 0x02, 0xA1, 0x01, // generic desktop: a mouse
	0x09, 0x01, 0xA1, 0x00, // with a pointer
	0x05, 0x09, 0x19, 0x01, 0x29, 0x03, 0x15, 0x00, 0x25, 0x01, 0x75, 0x01, 0x95, 0x03, 0x81, 0x02, // three buttons
	0x75, 0x05, 0x95, 0x01, 0x81, 0x01, // padding
	0x05, 0x01, 0x09, 0x30, 0x09, 0x31, 0x26, 0xFF, 0x7F, 0x75, 0x10, 0x95, 0x02, 0x81, 0x02, // absolute X and Y
	0x09, 0x38, 0x15, 0x81, 0x25, 0x7F, 0x75, 0x08, 0x95, 0x01, 0x81, 0x06, // a relative wheel
	0xC0, 0xC0,
}

var hidDescriptor = []byte{9, descriptorHID, 0x11, 0x01, 0, 1, descriptorReport, uint8(len(reportDescriptor)), 0}

// configurationDescriptor has no remote wake-up, so that no system suspends the tablet.
var configurationDescriptor = slices.Concat(
	[]byte{9, descriptorConfiguration, 34, 0, 1, 1, 0, 0x80, 50},
	[]byte{9, descriptorInterface, 0, 0, 1, 3, 0, 0, 0},
	hidDescriptor,
	[]byte{7, descriptorEndpoint, 0x81, 3, 8, 0, 4},
)

// request is a setup packet. kind is bmRequestType without the recipient, and bRequest.
type request struct{ kind, value, length uint16 }

func requestOf(setup uint64) request {
	return request{uint16(setup&0xE0)<<8 | uint16(setup>>8&0xFF), uint16(setup >> 16), uint16(setup >> 48)}
}

// Kinds of requests.
const (
	clearFeature     = 0x0001
	setConfiguration = 0x0009
	setInterface     = 0x000B
	setIdle          = 0x200A
	getStatus        = 0x8000
	getDescriptor    = 0x8006
	getConfiguration = 0x8008
	getInterface     = 0x800A
	getReport        = 0xA001
	getIdle          = 0xA002
	toHost           = 0x8000
)

// get answers the data stage of a request; false is a stall.
func (t *tablet) get(r request) (data []byte, ok bool) {
	switch r.kind {
	case getStatus:
		data = []byte{0, 0}
	case getDescriptor:
		data = descriptor(uint8(r.value>>8), uint8(r.value))
	case getConfiguration:
		data = []byte{t.configuration}
	case getInterface:
		data = []byte{0}
	case getReport:
		data = report{buttons: t.last.buttons, x: t.last.x, y: t.last.y}.encode()
	case getIdle:
		data = []byte{t.idle}
	}
	return data[:min(len(data), int(r.length))], data != nil
}

func descriptor(kind, index uint8) []byte {
	switch {
	case kind == descriptorString && int(index) < len(names):
		p := []byte{0, descriptorString}
		for _, r := range names[index] {
			p = le.AppendUint16(p, uint16(r))
		}
		p[0] = uint8(len(p))
		return p
	case index != 0:
		return nil
	}
	return map[uint8][]byte{
		descriptorDevice: deviceDescriptor, descriptorConfiguration: configurationDescriptor,
		descriptorHID: hidDescriptor, descriptorReport: reportDescriptor,
	}[kind]
}

// set carries a request out in its status stage; false is a stall. Reports come only on a
// change, whatever the idle rate is.
func (t *tablet) set(r request) bool {
	switch {
	case r.kind == setConfiguration && r.value <= 1:
		t.configuration = uint8(r.value)
	case r.kind == setIdle:
		t.idle = uint8(r.value >> 8)
	default:
		return r.kind&toHost != 0 || r.kind == clearFeature || r.kind == setInterface && r.value == 0
	}
	return true
}
