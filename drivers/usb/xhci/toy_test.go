package xhci

import (
	"encoding/binary"
	"time"

	"ringo/drivers/usb"
)

// toy is a fake device.
type toy struct {
	speed         usb.Speed
	about         []byte // device descriptor
	configuration []byte
	reports       [][]byte
	lamps         []byte   // as they were set
	cleared       []uint16 // what it does not translate any more

	children []*toy // a hub's
	status   []uint32
	depth    int // as a SuperSpeed hub was told
	stick    *stick
	gadget   *gadget

	reset   time.Time     // it listens to address 0 since then
	slow    time.Duration // or so much later
	out     bool          // it was pulled
	lazy    bool          // it does not answer when it gets an address
	silent  bool          // it answers no requests
	refuses bool          // it stalls all
	noisy   int           // so many transfers of its interrupt endpoint fail
	denied  int           // a port that the hub has in its descriptor only
}

// newToy is a device with one interface and its interrupt endpoint.
func newToy(speed usb.Speed, class, subclass, protocol byte) *toy {
	t := &toy{speed: speed}
	t.about = []byte{18, 1, 0, 2, 0, 0, 0, 8, 0x27, 6, 1, 0, 0, 0, 0, 2, 0, 1}
	switch speed {
	case usb.High:
		t.about[7] = 64
	case usb.Super:
		t.about[7] = 9 // a power of two
	}
	t.configuration = []byte{9, 2, 34, 0, 1, 1, 0, 0xa0, 50, 9, 4, 0, 0, 1, class, subclass, protocol, 0, 9, 0x21, 0x11, 1, 0, 1, 0x22, 63, 0, 7, 5, 0x81, 3, 8, 0, 10}
	return t
}

func newKeyboard(speed usb.Speed) *toy { return newToy(speed, 3, 1, 1) }

func newHub(speed usb.Speed, children ...*toy) *toy {
	t := newToy(speed, 9, 0, 0)
	t.about[4] = 9
	t.children = children
	for _, c := range children {
		t.status = append(t.status, 0)
		if c != nil {
			t.status[len(t.status)-1] = 1 | 1<<16
		}
	}
	return t
}

// pull takes a device out, with all that hangs there.
func (t *toy) pull() {
	if t != nil {
		t.out = true
		for _, c := range t.children {
			c.pull()
		}
	}
}

func (t *toy) packet() int {
	if t.speed == usb.Super {
		return 1 << t.about[7]
	}
	return int(t.about[7])
}

// control answers a request: with data, or with a completion code.
func (t *toy) control(setup [8]byte, data []byte) (answer []byte, code uint32) {
	value, index := binary.LittleEndian.Uint16(setup[2:]), binary.LittleEndian.Uint16(setup[4:])
	switch {
	case t.refuses:
		return nil, codeStall
	case setup[1] == 6:
		return t.describe(value)
	case t.gadget != nil:
		return t.gadget.control(setup)
	case t.stick != nil:
		return t.stick.control(setup)
	case t.status != nil && setup[1] == 12:
		t.depth = int(value)
	case t.status != nil && setup[0]&0x1f == 3 && t.speed == usb.Super:
		return t.superPort(setup, value, &t.status[index-1], t.children[index-1])
	case t.denied != 0 && setup[0]&0x1f == 3 && int(index) == t.denied:
		return nil, codeStall
	case t.status != nil && setup[1] == 8:
		t.cleared = append(t.cleared, value, index)
	case t.status != nil && setup[0]&0x1f == 3:
		return t.port(setup, value, &t.status[index-1], t.children[index-1])
	case setup[1] == 9 && setup[0] == 0x21:
		t.lamps = append(t.lamps, data...)
	}
	return nil, codeSuccess
}

func (t *toy) describe(value uint16) ([]byte, uint32) {
	switch value >> 8 {
	case 1:
		return t.about, codeSuccess
	case 2:
		return t.configuration, codeSuccess
	case 3:
		return []byte{12, 3, 'K', 0, 'e', 0, 'y', 0, 's', 0, 0, 0}, codeSuccess
	case 0x2a:
		return []byte{12, 0x2a, byte(len(t.status)), 0, 0, 50, 11: 0}, codeSuccess
	case 0x29:
		if t.speed == usb.Super {
			break
		}
		return []byte{9, 0x29, byte(len(t.status)), 0x20, 0, 50, 100, 0, 0xff}, codeSuccess
	}
	return nil, codeStall
}

// port answers requests to a hub's port.
func (t *toy) port(setup [8]byte, value uint16, status *uint32, child *toy) ([]byte, uint32) {
	switch setup[1] {
	case 0:
		return binary.LittleEndian.AppendUint32(nil, *status), codeSuccess
	case 1:
		*status &^= 1 << value
	case 3:
		*status |= 1 << value
		if value == 4 && child != nil {
			child.reset = time.Now()
			*status = *status&^(1<<4) | 1<<1 | 1<<20
			*status |= map[usb.Speed]uint32{usb.Low: 1 << 9, usb.High: 1 << 10}[child.speed]
		}
	}
	return nil, codeSuccess
}

// report is what the interrupt endpoint sends now, if there is something.
func (t *toy) report() []byte {
	if len(t.reports) > 0 {
		b := t.reports[0]
		t.reports = t.reports[1:]
		return b
	}
	changes := byte(0)
	for i, s := range t.status {
		if s>>16 != 0 {
			changes |= 2 << i
		}
	}
	if changes != 0 {
		return []byte{changes}
	}
	return nil
}
