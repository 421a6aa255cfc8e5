package filevm

import (
	"cmp"
	"strings"
	"sync"

	"ringo/node/packlinux"
)

// console keeps the one line of a helper's serial output that best says why it has stopped.
type console struct {
	lines packlinux.Lines

	mu sync.Mutex
	// last is the last complete line, and fault the first in which the kernel reports a fault of its own. A trace follows it.
	last, fault string
}

func (c *console) write(p []byte) { c.lines.Split(p, c.note) }

func (c *console) note(line string) {
	if strings.HasSuffix(line, "reboot: Power down") {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = line
	if c.fault == "" && (strings.Contains(line, "BUG") || strings.Contains(line, "Kernel panic") || strings.Contains(line, "Out of memory")) {
		c.fault = line
	}
}

func (c *console) cause() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return cmp.Or(c.fault, c.last, "it has printed nothing")
}
