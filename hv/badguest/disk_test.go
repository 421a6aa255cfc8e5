package badguest

import (
	"sync"

	"ringo/drivers/diskio"
	"ringo/drivers/pci/pcitest"
	"ringo/storage/block"
)

// Units of the controller. Only the neighbour's keeps data.
const (
	badUnit, goodUnit = 0, 1
	slots             = 64
)

// controller is a device with one queue. Commands end when work is called, and aborts are as slow.
type controller struct {
	mem *pcitest.Memory

	mu       sync.Mutex
	worked   sync.Cond
	rounds   int
	commands [slots]diskio.Command
	sent     []int
	ended    []int
	data     [64 << 10]byte
}

func (c *controller) Fill(slot int, command *diskio.Command) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.commands[slot] = diskio.Command{}
	if command.Unit == goodUnit {
		c.commands[slot] = *command
		c.commands[slot].Segments = append([]diskio.Segment(nil), command.Segments...)
	}
}

func (c *controller) Send(slot int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sent = append(c.sent, slot)
}

func (c *controller) Next() (slot int, err error, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.ended) == 0 {
		return 0, nil, false
	}
	slot, c.ended = c.ended[0], c.ended[1:]
	return slot, nil, true
}

func (c *controller) Clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sent, c.ended = nil, nil
}

// work carries out all commands, and with aborts lets those end too.
func (c *controller) work(aborts bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, slot := range c.sent {
		command := &c.commands[slot]
		at := command.Offset
		for _, s := range command.Segments {
			p := c.mem.At(s.Addr, int(s.Bytes))
			if command.Op == block.Read {
				copy(p, c.data[at:])
			} else {
				copy(c.data[at:], p)
			}
			at += s.Bytes
		}
	}
	c.ended, c.sent = append(c.ended, c.sent...), nil
	if aborts {
		c.rounds++
		c.worked.Broadcast()
	}
}

func (c *controller) AbortCommand(int, int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for round := c.rounds; round == c.rounds; {
		c.worked.Wait()
	}
	return nil
}

func (c *controller) Tell()        {}
func (c *controller) Gone() bool   { return false }
func (c *controller) Failed() bool { return false }
func (c *controller) Stop() error  { return nil }
func (c *controller) Start() error { return nil }
func (c *controller) Isolate()     {}
