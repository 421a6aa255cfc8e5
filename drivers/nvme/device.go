package nvme

import (
	"errors"
	"fmt"
	"time"

	"ringo/drivers/diskio"
)

var _ diskio.Device = (*Controller)(nil)

// Gone implements diskio.Device.
func (c *Controller) Gone() bool { return c.dev.Gone() }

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
	c.regs.Store32(regCC, 0)
	if needsDisableDelay(c.dev) {
		time.Sleep(disableDelay)
	}
	return c.await(cstsReady, 0, c.patience)
}

// Isolate implements diskio.Device.
func (c *Controller) Isolate() { c.dev.Disable() }

// Start implements diskio.Device.
func (c *Controller) Start() error {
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
