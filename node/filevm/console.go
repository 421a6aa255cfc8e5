package filevm

import (
	"cmp"
	"strings"
	"sync"
)

const maxLine = 200

// console keeps the one line of a helper's serial output that best says why it has stopped, as printable ASCII.
type console struct {
	mu   sync.Mutex
	line []byte
	// last is the last complete line, and fault the first in which the kernel reports a fault of its own. A trace follows it.
	last, fault string
}

func (c *console) write(p []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, b := range p {
		switch {
		case b == '\n':
			c.endLine()
		case b == '\r' || len(c.line) == maxLine:
		case b < ' ' || b > '~':
			c.line = append(c.line, '?')
		default:
			c.line = append(c.line, b)
		}
	}
}

func (c *console) endLine() {
	line := string(c.line)
	c.line = c.line[:0]
	if line == "" || strings.HasSuffix(line, "reboot: Power down") {
		return
	}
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
