package hid

import (
	"bytes"
	"errors"
	"time"

	"ringo/drivers/keys"
	"ringo/drivers/usb"
)

// What an interface says that has a keyboard with the boot protocol.
const (
	classHID      = 3
	subclassBoot  = 1
	protocolKeys  = 1
	setReport     = 0x09
	setIdle       = 0x0a
	setProtocol   = 0x0b
	outputReport  = 2 << 8
	lampNum       = 1 << 0
	lampCaps      = 1 << 1
	bootProtocol  = 0
	onlyOnChanges = 0
)

// A key that is held repeats itself after repeatDelay, every repeatTime.
const (
	repeatDelay = 500 * time.Millisecond
	repeatTime  = 33 * time.Millisecond
)

// ErrNone says that a device is no keyboard, or none with the boot protocol.
var ErrNone = errors.New("no keyboard")

// Keyboard is a device that types.
type Keyboard struct {
	device *usb.Device
	number uint8 // of the interface
	pipe   usb.Pipe
	board  board
	dark   bool // it has no lamps
}

// find returns a device's keyboard interface and its endpoint.
func find(d *usb.Device) (number uint8, e usb.Endpoint, ok bool) {
	for _, f := range d.Interfaces {
		if f.Class == classHID && f.Subclass == subclassBoot && f.Protocol == protocolKeys && f.Alternate == 0 {
			if e, ok = f.Listening(); ok {
				return f.Number, e, true
			}
		}
	}
	return 0, e, false
}

// Match reports whether Open accepts a device.
func Match(d *usb.Device) bool {
	_, _, ok := find(d)
	return ok
}

// Open finds and starts the keyboard of a device. Others give ErrNone, and are not touched.
func Open(d *usb.Device) (*Keyboard, error) {
	number, e, ok := find(d)
	if !ok {
		return nil, ErrNone
	}
	k := &Keyboard{device: d, number: number}
	k.board.Locks.Num = true
	return k, k.start(e)
}

func (k *Keyboard) start(e usb.Endpoint) (err error) {
	if k.pipe, err = k.device.Listen(e); err != nil {
		return err
	}
	if err := k.device.Configure(); err != nil {
		return err
	}
	// Those that refuse this know nothing else than the boot protocol, or repeat reports.
	_ = k.tell(setProtocol, bootProtocol, nil)
	_ = k.tell(setIdle, onlyOnChanges, nil)
	k.light()
	return nil
}

func (k *Keyboard) tell(code uint8, value uint16, data []byte) error {
	_, err := k.device.Control(usb.Request{Type: usb.Class | usb.ToInterface, Code: code, Value: value, Index: uint16(k.number)}, data)
	return err
}

// light shows the locks.
func (k *Keyboard) light() {
	lamps := byte(0)
	if k.board.Locks.Num {
		lamps |= lampNum
	}
	if k.board.Locks.Caps {
		lamps |= lampCaps
	}
	if !k.dark {
		k.dark = k.tell(setReport, outputReport, []byte{lamps}) != nil
	}
}

// Serve gives what each key types, as a terminal sends it, until the keyboard is gone or has
// failed.
func (k *Keyboard) Serve(typed func(string)) error {
	reports, failed := make(chan []byte, 16), make(chan error, 1)
	go func() {
		failed <- usb.Guard(func() error {
			for {
				b, err := k.pipe.Next()
				if err != nil {
					return err
				}
				reports <- bytes.Clone(b)
			}
		})
	}()
	again := time.NewTimer(repeatDelay)
	again.Stop()
	for {
		select {
		case b := <-reports:
			k.take(b, typed, again)
		case <-again.C:
			if len(reports) > 0 {
				again.Reset(0) // the key may be up
				continue
			}
			typed(k.board.Press(k.board.repeating))
			again.Reset(repeatTime)
		case err := <-failed:
			return err
		}
	}
}

// take takes a report, and sets the time at which its key repeats itself.
func (k *Keyboard) take(report []byte, typed func(string), again *time.Timer) {
	locks, repeating := k.board.Locks, k.board.repeating
	for _, s := range k.board.take(report) {
		typed(s)
	}
	switch {
	case k.board.repeating == keys.None:
		again.Stop()
	case k.board.repeating != repeating:
		again.Reset(repeatDelay)
	}
	if k.board.Locks != locks {
		k.light()
	}
}
