package nvmetcp

import (
	"errors"
	"fmt"
	"time"
)

// errStuck says that a path answers Keep Alive and does not carry I/O, as with a wrong MTU on one port.
var errStuck = errors.New("it answers Keep Alive, but")

// keepAlive restarts the controller's timer every tick, and gives the controller up when it is silent.
func (c *controller) keepAlive() {
	t := &c.config.timeouts
	for restarted := time.Now(); sleep(c.life, t.tick); {
		sent, done := time.Now(), make(waiter)
		ping := &command{entry: newEntry(opKeepAlive, 0), urgent: true, untimed: true, owner: done}
		if !c.admin.submit(ping) {
			return
		}
		if !done.within(t.silence) && !c.outwait(done, restarted) {
			c.fail(fmt.Errorf("no answer to Keep Alive within %v", time.Since(sent).Round(100*time.Millisecond)))
			return
		}
		if ping.err != nil {
			c.fail(ping.err)
			return
		}
		c.silentSince.Store(nil)
		restarted = sent
	}
}

// outwait takes a silent controller out of use, and reports whether its answer has come after all. It
// waits only for commands that are costly to lose, and only while the controller's timer runs.
func (c *controller) outwait(answer waiter, restarted time.Time) bool {
	if !c.running.Load() {
		return false
	}
	c.silentSince.Store(new(time.Now()))
	for end := restarted.Add(c.kato); ahead(end) && c.has(func(o *command) bool { return o.costly }); {
		if answer.within(min(heldPause, time.Until(end))) {
			return true
		}
	}
	return false
}

// watchCommands gives the controller up when it keeps a command for too long, or when TCP cannot
// deliver to one of its I/O queues.
func (c *controller) watchCommands() {
	t := &c.config.timeouts
	for sleep(c.life, t.tick) {
		ticks, stalled := c.admin.tick(), time.Duration(0)
		for q := range c.ioQueues() {
			ticks = max(ticks, q.tick())
			if tcp, ok := q.conn.(interface{ Stalled() time.Duration }); ok {
				stalled = max(stalled, tcp.Stalled())
			}
		}
		switch age := time.Duration(ticks) * t.tick; {
		case !c.alive():
		case age > t.command:
			c.fail(fmt.Errorf("%w a command has had no answer for %v", errStuck, t.command))
		case stalled > t.undelivered:
			c.fail(fmt.Errorf("%w TCP has delivered nothing to its I/O queue for %v", errStuck, t.undelivered))
		}
	}
}

// alive reports whether the controller is neither given up nor silent.
func (c *controller) alive() bool { return c.life.Err() == nil && c.silentSince.Load() == nil }

// quietAt returns the time from which a controller that is given up cannot execute commands.
func (c *controller) quietAt() time.Time {
	if since := c.silentSince.Load(); since != nil { // it was given no command after that
		return since.Add(c.quiesce)
	}
	return time.Now().Add(c.quiesce)
}
