package diskio

// Lost returns a channel that is closed when the disk has gone for good: it was unplugged, may have lost power, or
// did not come back from a reset. Close does not close it.
func (d *Disk) Lost() <-chan struct{} { return d.c.lost }

// CheckPresence fails all requests if the device has gone. The watch does the same, but only once a second, and only
// while requests are under way.
func (d *Disk) CheckPresence() { d.c.endIfGone() }

// endIfGone fails all requests if the device has gone, and reports whether the controller is out of service.
func (c *Controller) endIfGone() bool {
	c.resetting.Lock()
	defer c.resetting.Unlock()
	if c.dead.Load() {
		return true
	}
	if !c.dev.Gone() {
		return false
	}
	for _, q := range c.queues {
		q.pause(true)
	}
	c.dev.Isolate() // a device that does not answer may still write to memory
	c.die()
	return true
}
