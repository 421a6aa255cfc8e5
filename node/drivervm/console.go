package drivervm

import (
	"time"

	"ringo/node/packlinux"
)

// A VM may log consoleBurst lines at once, enough for a panic, and then one for each consoleGap.
const (
	consoleBurst = 100
	consoleGap   = time.Second
)

// console prints the lines of a VM's serial output, at a limited rate.
type console struct {
	print func(line string)

	lines packlinux.Lines
	paid  time.Time // until when the lines so far have used up the rate; only printIfPaid uses it
}

func (c *console) write(p []byte) { c.lines.Split(p, c.printIfPaid) }

func (c *console) printIfPaid(line string) {
	now := time.Now()
	if c.paid.Before(now) {
		c.paid = now
	}
	if c.paid.Sub(now) < consoleBurst*consoleGap {
		c.paid = c.paid.Add(consoleGap)
		c.print("Linux: " + line)
	}
}
