package vsock

import "time"

// deadline is when a connection stops to wait for something.
type deadline struct {
	at    time.Time
	timer *time.Timer
}

func (d *deadline) passed() bool { return !d.at.IsZero() && !time.Now().Before(d.at) }

// set changes the deadline, and wakes the waiters when it passes. The model's mu is held.
func (d *deadline) set(c *Conn, at time.Time) {
	if d.timer != nil {
		d.timer.Stop()
		d.timer = nil
	}
	d.at = at
	if !at.IsZero() {
		d.timer = time.AfterFunc(time.Until(at), func() {
			c.model.mu.Lock()
			defer c.model.mu.Unlock()
			c.change.Broadcast()
		})
	}
	c.change.Broadcast()
}

// SetDeadline is both of the next ones.
func (c *Conn) SetDeadline(t time.Time) error {
	_ = c.SetReadDeadline(t)
	return c.SetWriteDeadline(t)
}

// SetReadDeadline sets the deadline of Read; a zero time is for ever.
func (c *Conn) SetReadDeadline(t time.Time) error {
	c.model.mu.Lock()
	defer c.model.mu.Unlock()
	c.readBy.set(c, t)
	return nil
}

// SetWriteDeadline sets the deadline for Write.
func (c *Conn) SetWriteDeadline(t time.Time) error {
	c.model.mu.Lock()
	defer c.model.mu.Unlock()
	c.writeBy.set(c, t)
	return nil
}
