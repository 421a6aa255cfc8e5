package ahci

import (
	"errors"
	"fmt"
	"time"

	"ringo/drivers/pci"
)

// Enclosure management, by which an adapter drives the LEDs of a backplane (AHCI 1.3.1, chapter 12).
const (
	regEMLocation = 0x1c // Linux: HOST_EM_LOC
	regEMControl  = 0x20 // Linux: HOST_EM_CTL

	capEnclosure = 1 << 6  // Linux: HOST_CAP_EMS
	emTransmit   = 1 << 8  // Linux: EM_CTL_TM
	emHasLEDs    = 1 << 16 // Linux: EM_CTL_LED

	// ledHeader begins an LED message, which has four more bytes. ledLocate is the state "on" of its second LED.
	ledHeader = 4 << 8
	ledLocate = 1 << 19
	// emTime is how long the adapter may take to send a message.
	emTime = time.Second
)

// HasLights reports whether Locate works.
func (a *Adapter) HasLights() bool { return a.ledBuffer != 0 }

// findLEDBuffer returns where the adapter takes LED messages, or 0. size is the size of its registers.
func (a *Adapter) findLEDBuffer(size uint64) uint32 {
	if a.caps&capEnclosure == 0 || a.regs.Load32(regEMControl)&emHasLEDs == 0 {
		return 0
	}
	location := a.regs.Load32(regEMLocation)
	at, words := location>>16*4, location&0xffff
	if words < 2 || at < portBase || uint64(at)+8 > size {
		return 0
	}
	return at
}

// Locate switches the locate LED of a port. Any goroutine may call it.
func (a *Adapter) Locate(port int, on bool) error {
	if !a.HasLights() {
		return fmt.Errorf("%v: LEDs: %w", a.dev, pci.ErrAbsent)
	}
	a.signalling.Lock()
	defer a.signalling.Unlock()
	for end := time.Now().Add(emTime); a.regs.Load32(regEMControl)&emTransmit != 0; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			return errors.New("the SATA adapter does not take a message for its backplane")
		}
	}
	if a.closing() {
		return errors.New("the SATA adapter is out of use")
	}
	message := uint32(port)
	if on {
		message |= ledLocate
	}
	a.regs.Store32(a.ledBuffer, ledHeader)
	a.regs.Store32(a.ledBuffer+4, message)
	a.regs.Store32(regEMControl, emTransmit)
	return nil
}
