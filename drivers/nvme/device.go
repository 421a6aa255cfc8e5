package nvme

import (
	"errors"
	"fmt"
	"time"

	"ringo/drivers/diskio"
)

var _ diskio.Device = (*Controller)(nil)

// Gone implements diskio.Device.
func (c *Controller) Gone() bool { return c.wasReset.Load() || c.dev.Gone() }

// Failed implements diskio.Device.
func (c *Controller) Failed() bool {
	return c.regs.Load32(regCSTS)&(cstsReady|cstsFatal) != cstsReady
}

// AbortCommand implements diskio.Device.
func (c *Controller) AbortCommand(queue, slot int) error {
	_, err := c.admin.do(command{op: adminAbort, dword: [6]uint32{uint32(slot)<<16 | uint32(queue+1)}})
	if errors.Is(err, errSilent) {
		return err
	}
	return nil // it has ended, or the controller cannot find it
}

// Stop implements diskio.Device.
func (c *Controller) Stop() error {
	// Only the driver clears CC.EN. Anything else is a reset from outside, after which firmware may have restored the
	// BARs, and the write cache may be lost.
	if c.enabled && c.regs.Load32(regCC)&ccEnable == 0 {
		c.wasReset.Store(true)
	}
	c.enabled = false
	c.regs.Store32(regCC, 0)
	if needsDisableDelay(c.dev) {
		time.Sleep(disableDelay)
	}
	return c.await(cstsReady, 0, c.patience)
}

// Isolate implements diskio.Device.
func (c *Controller) Isolate() { c.dev.Isolate() }

// Start implements diskio.Device.
func (c *Controller) Start() error {
	if c.wasReset.Load() {
		return errors.New("the controller has reset itself, and may have lost power")
	}
	usable, err := c.startAdmin(len(c.rings))
	if err != nil {
		return err
	}
	if usable < len(c.rings) {
		return fmt.Errorf("it has %d queues instead of %d", usable, len(c.rings))
	}
	if err := c.create(); err != nil {
		return err
	}
	c.virtual.restart()
	return nil
}
