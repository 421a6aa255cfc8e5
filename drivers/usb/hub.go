package usb

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"
)

const classHub = 9

// Features of a hub's port, and the bits of its status with the same numbers.
const (
	portConnection = 0
	portEnable     = 1
	portOver       = 3 // too much current
	portReset      = 4
	portPower      = 8
	portLow        = 9
	portHigh       = 10
	portChanges    = 16 // what has changed, from here on
	lastChange     = 20
)

// What is different at the ports of a SuperSpeed hub.
const (
	setHubDepth    = 12 // Linux: HUB_SET_DEPTH
	portWarmReset  = 28 // Linux: USB_PORT_FEAT_BH_PORT_RESET
	linkShift      = 5  // of the link state in the status
	linkInactive   = 6
	linkCompliance = 10
)

// superChanges are the features that clear the changes after lastChange: warm reset, link state
// and configuration error.
var superChanges = [...]int{29, 25, 26}

const (
	// resetTime is how long a port may take to enable a device.
	resetTime = time.Second
	resetLook = 10 * time.Millisecond
	// connectTime is how long a device may take to connect once it has power, and trainTime how
	// long if it trains a SuperSpeed link.
	connectTime = 100 * time.Millisecond
	trainTime   = 500 * time.Millisecond
)

// hubPorts controls the ports of an external hub.
type hubPorts struct {
	*Device
	count int
	pipe  Pipe
}

// behind uses a hub, and what hangs there.
func (h *hub) behind(d *Device) error {
	if h.depth == maxDepth {
		return unfit(fmt.Sprintf("it is a hub behind %d others, and USB allows no more", maxDepth))
	}
	if len(d.Interfaces) == 0 {
		return unfit("it is a hub without an interface")
	}
	e, ok := d.Interfaces[0].Listening()
	if !ok {
		return unfit("it is a hub that does not tell of changes")
	}
	pipe, err := d.Listen(e)
	if err != nil {
		return err
	}
	if err := d.Configure(); err != nil {
		return err
	}
	ports := &hubPorts{Device: d, pipe: pipe}
	if err := ports.start(h.depth); err != nil {
		return err
	}
	below := &hub{tree: h.tree, ports: ports, link: d.Link, where: d.Where + ".", depth: h.depth + 1}
	return below.serve(d.Ready)
}

// start reads what the hub has, and gives its ports power.
func (d *hubPorts) start(depth int) error {
	r, connect := descriptor(kindHub, 0, 0), connectTime
	if d.speed >= Super {
		r, connect = descriptor(kindSuperHub, 0, 0), trainTime
		if _, err := d.Control(Request{Type: Class, Code: setHubDepth, Value: uint16(depth)}, nil); err != nil {
			return err
		}
	}
	r.Type |= Class
	b, err := read(d, r, maxHub)
	if err != nil {
		return err
	}
	about, err := parseHub(b)
	if err != nil {
		return err
	}
	d.count = min(about.ports, maxPorts)
	if err := d.BecomeHub(d.count, about.think); err != nil {
		return err
	}
	for port := 1; port <= d.count; port++ {
		if err := d.feature(setFeature, portPower, port); err != nil {
			return err
		}
	}
	time.Sleep(time.Duration(about.powerGood)*2*time.Millisecond + connect)
	return nil
}

// feature sets or clears one of a port. Hubs refuse what they do not have.
func (d *hubPorts) feature(code uint8, feature, port int) error {
	return d.tell(Request{Type: Class | toOther, Code: code, Value: uint16(feature), Index: uint16(port)})
}

func (d *hubPorts) tell(r Request) error {
	if _, err := d.Control(r, nil); !errors.Is(err, ErrStall) {
		return err
	}
	return nil
}

// status reads a port's status, and clears the change bits that it reports, starting at bit from. A port that the hub
// rejects counts as empty.
func (d *hubPorts) status(port, from int) (uint32, error) {
	var b [4]byte
	n, err := d.Control(Request{Type: ToHost | Class | toOther, Code: getStatus, Index: uint16(port)}, b[:])
	if errors.Is(err, ErrStall) {
		return 0, nil
	}
	if err == nil && n < len(b) {
		err = fmt.Errorf("the status of its port %d has %d bytes", port, n)
	}
	if err != nil {
		return 0, err
	}
	s := binary.LittleEndian.Uint32(b[:])
	last := lastChange
	if d.speed >= Super {
		last += len(superChanges)
	}
	for change := from; change <= last; change++ {
		feature := change
		if change > lastChange {
			feature = superChanges[change-lastChange-1]
		}
		if s>>change&1 != 0 {
			if err := d.feature(ClearFeature, feature, port); err != nil {
				return 0, err
			}
		}
	}
	return s, nil
}

// Count implements Ports.
func (d *hubPorts) Count() int { return d.count }

// Look implements Ports. Too much current turns a port off, and this turns it on again.
func (d *hubPorts) Look(port int) (connected, changed bool, err error) {
	s, err := d.status(port, portChanges+portConnection)
	if err == nil && s>>(portChanges+portOver)&1 != 0 && s>>portOver&1 == 0 {
		err = d.feature(setFeature, portPower, port)
	}
	return s>>portConnection&1 != 0, s>>(portChanges+portConnection)&1 != 0, err
}

// Reset implements Ports. A SuperSpeed link that has failed needs the warm reset.
func (d *hubPorts) Reset(port int) (Speed, error) {
	kind := portReset
	if d.speed >= Super {
		s, err := d.status(port, portChanges+portEnable)
		if err != nil {
			return 0, err
		}
		if link := s >> linkShift & 0xf; link == linkInactive || link == linkCompliance {
			kind = portWarmReset
		}
	}
	if err := d.feature(setFeature, kind, port); err != nil {
		return 0, err
	}
	for start := time.Now(); time.Since(start) < resetTime; {
		time.Sleep(resetLook)
		s, err := d.status(port, portChanges+portEnable) // Look is told if it was pulled
		if err != nil {
			return 0, err
		}
		if s>>portReset&1 != 0 || s>>portEnable&1 == 0 {
			continue
		}
		switch {
		case d.speed >= Super:
			return Super, nil
		case s>>portLow&1 != 0:
			return Low, nil
		case s>>portHigh&1 != 0:
			return High, nil
		}
		return Full, nil
	}
	return 0, errors.New("its port cannot be enabled")
}

// Wait implements Ports. A hub repeats what has changed until that was taken back, also of
// itself: its power and its current.
func (d *hubPorts) Wait() error {
	b, err := d.pipe.Next()
	if err != nil || len(b) == 0 || b[0]&1 == 0 {
		return err
	}
	for feature := range uint16(2) {
		if err := d.tell(Request{Type: Class, Code: ClearFeature, Value: feature}); err != nil {
			return err
		}
	}
	return nil
}
