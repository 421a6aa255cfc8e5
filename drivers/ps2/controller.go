package ps2

import (
	"errors"
	"fmt"
	"time"

	"ringo/nucleus/reg"
)

// Ports of the controller.
const (
	dataPort    = 0x60
	commandPort = 0x64 // status, if read
)

// Bits of the status.
const (
	statusFull   = 1 << 0 // there is a byte to read
	statusBusy   = 1 << 1 // the last byte written was not taken yet
	statusMouse  = 1 << 5 // the byte to read is a mouse's
	statusLate   = 1 << 6 // the device has not answered, or not to the end
	statusParity = 1 << 7
	nobody       = 0xff // what no device drives reads as all ones
)

// Commands of the controller, and the bits of its configuration.
const (
	readConfig   = 0x20
	writeConfig  = 0x60
	mouseOff     = 0xa7
	keyboardOff  = 0xad
	configIRQ    = 1 << 0
	configIRQ12  = 1 << 1
	configNoKeys = 1 << 4
	configNoAux  = 1 << 5
	configSet1   = 1 << 6 // scan codes are translated to set 1
)

// How long the controller may take, and a keyboard that tests itself.
const (
	answerTime = 100 * time.Millisecond
	testTime   = time.Second
	// maxLeft is more than controller and devices can keep.
	maxLeft = 64
)

// ErrAbsent says that there is no such keyboard.
var ErrAbsent = errors.New("no PS/2 keyboard")

var (
	errSilent = errors.New("it does not answer")
	errFull   = errors.New("it shows bytes without end")
)

// registers are the two ports.
type registers interface {
	in(port uint16) uint8
	out(port uint16, v uint8)
}

type ports struct{}

func (ports) in(port uint16) uint8     { return reg.In8(port) }
func (ports) out(port uint16, v uint8) { reg.Out8(port, v) }

// controller is an 8042.
type controller struct{ registers }

// until waits for a bit of the status to be as wanted.
func (c controller) until(bit, want uint8, limit time.Duration) error {
	const often = 100 // before it is worth to sleep
	for i, start := 0, time.Now(); c.in(commandPort)&bit != want; i++ {
		if i < often {
			continue
		}
		if time.Since(start) >= limit {
			return errSilent
		}
		time.Sleep(time.Millisecond)
	}
	return nil
}

// write sends a byte to a port, when the last one was taken.
func (c controller) write(port uint16, b uint8) error {
	if err := c.until(statusBusy, 0, answerTime); err != nil {
		return err
	}
	c.out(port, b)
	return nil
}

// read waits for a byte that is not a mouse's.
func (c controller) read(limit time.Duration) (uint8, error) {
	for range maxLeft {
		if err := c.until(statusFull, statusFull, limit); err != nil {
			return 0, err
		}
		status := c.in(commandPort)
		b := c.in(dataPort)
		if status&statusMouse == 0 {
			return b, nil
		}
	}
	return 0, errFull
}

// empty drops what was sent before anybody listened.
func (c controller) empty() error {
	for range maxLeft {
		if c.in(commandPort)&statusFull == 0 {
			return nil
		}
		c.in(dataPort)
	}
	return errFull
}

// config reads the configuration.
func (c controller) config() (uint8, error) {
	if err := c.write(commandPort, readConfig); err != nil {
		return 0, err
	}
	return c.read(answerTime)
}

// configure writes it.
func (c controller) configure(v uint8) error {
	if err := c.write(commandPort, writeConfig); err != nil {
		return err
	}
	return c.write(dataPort, v)
}

// find looks for controller and keyboard, resets the keyboard and gives the
// configuration, in which interrupts are off. Not every controller translates scan codes.
func (c controller) find() (config uint8, err error) {
	if c.in(commandPort) == nobody {
		return 0, fmt.Errorf("%w: there is no controller", ErrAbsent)
	}
	for _, command := range []uint8{keyboardOff, mouseOff} {
		if err := c.write(commandPort, command); err != nil {
			return 0, fmt.Errorf("the keyboard's controller: %w", err)
		}
	}
	if err := c.empty(); err != nil {
		return 0, fmt.Errorf("the keyboard's controller: %w", err)
	}
	config, err = c.config()
	if err != nil { // a bus that reads as zeroes comes to here
		return 0, fmt.Errorf("%w: the controller does not say how it is configured", ErrAbsent)
	}
	err = c.configure(config&^(configIRQ|configIRQ12) | configNoKeys | configNoAux | configSet1)
	if err == nil {
		config, err = c.config()
	}
	if err == nil {
		config &^= configNoKeys
		err = c.configure(config)
	}
	if err != nil {
		return 0, fmt.Errorf("the keyboard's controller: %w", err)
	}
	return config, c.reset()
}

// Commands and answers of a keyboard.
const (
	keyLamps  = 0xed
	keyScan   = 0xf4
	keyAgain  = 0xfe // both ways: send the last byte again
	keyReset  = 0xff
	keyTaken  = 0xfa
	keyFailed = 0xfc
	maxAgain  = 3
)

// reset starts the keyboard anew and waits for its test of itself.
func (c controller) reset() error {
	if err := c.tell(keyReset); err != nil {
		return fmt.Errorf("%w: nothing is connected to the controller", ErrAbsent)
	}
	if b, err := c.read(testTime); err == nil && b == keyFailed {
		return errors.New("the keyboard reports that it is broken")
	} // firmware that has a USB keyboard pose as one may say nothing
	if err := c.tell(keyScan); err != nil {
		return fmt.Errorf("the keyboard cannot be turned on: %w", err)
	}
	return nil
}

// tell sends a command to the keyboard, again if it was not understood.
func (c controller) tell(command uint8) error {
	for range maxAgain {
		if err := c.write(dataPort, command); err != nil {
			return err
		}
		b, err := c.read(answerTime)
		if err != nil {
			return err
		}
		if b == keyTaken {
			return nil
		}
	}
	return fmt.Errorf("it does not take command %#x", command)
}
