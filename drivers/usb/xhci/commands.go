package xhci

import (
	"errors"
	"fmt"
	"time"

	"ringo/drivers/usb"
	"ringo/internal/usbdev"
)

// commandTime is how long the controller may take for a command. To give an address it waits
// for the device.
const commandTime = 5 * time.Second

// commands sends commands to the controller, one at a time.
type commands struct {
	usb.Turn
	ring
	ended chan trb
}

// codeError is how a command or a transfer has failed.
type codeError uint8

func (e codeError) Error() string {
	switch e {
	case codeWire, codeSplit:
		return "the device does not answer"
	case codeNoSlots:
		return "the controller has as many devices as it can"
	}
	return fmt.Sprintf("the controller reports completion code %d", uint8(e))
}

// failure is the error that a completion code stands for.
func failure(code uint8) error {
	switch code {
	case codeSuccess, codeShort:
		return nil
	case codeBabble:
		return usbdev.ErrBabble
	case codeStall:
		return usb.ErrStall
	}
	return codeError(code)
}

// errLate says that nothing came in time.
var errLate = errors.New("the device does not answer in time")

// command has the controller do something, for a slot if the command is about one. It gives
// the slot that the answer names.
func (c *Controller) command(t trb, slot uint8) (uint8, error) {
	c.commands.Lock()
	defer c.commands.Unlock()
	drop(c.commands.ended)
	t.control |= uint32(slot) << slotShift
	at := c.commands.put(t)
	c.regs.Store32(c.doorbells, 0)
	answer, err := c.answer(at, commandTime)
	if errors.Is(err, errLate) {
		err = c.abort()
	}
	if err != nil {
		return 0, err
	}
	return uint8(answer.control >> slotShift), failure(answer.code())
}

// answer waits for the end of the command at an address.
func (c *Controller) answer(at uint64, limit time.Duration) (trb, error) {
	late := time.After(limit)
	for {
		select {
		case t := <-c.commands.ended:
			if code := t.code(); t.parameter == at && code != codeAborted && code != codeStopped {
				return t, nil
			}
		case <-c.failed:
			return trb{}, usb.ErrGone
		case <-late:
			return trb{}, errLate
		}
	}
}

// abort ends a command and begins the ring anew. A controller that goes on with the command
// cannot be used.
func (c *Controller) abort() error {
	crcr := c.operational + regCRCR
	c.store64(crcr, crcrCA)
	if !c.until(crcr, crcrCRR, 0, commandTime) {
		c.fail(errors.New("the controller does not end a command"))
		return usb.ErrGone
	}
	c.commands.restart()
	c.store64(crcr, c.commands.addr|trbCycle)
	return errLate
}
