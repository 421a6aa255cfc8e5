package i8042

import (
	"ringo/devices/ps2"
	"ringo/snapshot"
)

var (
	schema          = snapshot.Schema{Name: "i8042", Version: 1}
	connectedSchema = snapshot.Schema{Name: "i8042-ps2", Version: 1} // the same, then keyboard and mouse
)

// Schema names the saved state.
func (c *Controller) Schema() snapshot.Schema {
	if c.ports != nil {
		return connectedSchema
	}
	return schema
}

// Save writes the state.
func (c *Controller) Save(e *snapshot.Encoder) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &c.state
	e.Uint8("status", s.status)
	e.Uint8("output", s.output)
	e.Uint8("pending", s.pending)
	e.Bool("a20", s.a20)
	e.Bytes("ram", s.ram[:])
	if p := c.ports; p != nil {
		p.keyboard.Save(e)
		p.mouse.Save(e)
	}
	return e.Err()
}

// Restore takes back a state.
func (c *Controller) Restore(from snapshot.Schema, d *snapshot.Decoder) error {
	if err := from.Require(c.Schema()); err != nil {
		return err
	}
	s := state{status: d.Uint8("status"), output: d.Uint8("output"), pending: d.Uint8("pending"), a20: d.Bool("a20")}
	if n := copy(s.ram[:], d.Bytes("ram", len(s.ram))); d.Err() == nil && n != len(s.ram) {
		d.Refuse("ram", "%d bytes, want %d", n, len(s.ram))
	}
	var keyboard ps2.Keyboard
	var mouse ps2.Mouse
	if c.ports != nil {
		keyboard, mouse = ps2.LoadKeyboard(d), ps2.LoadMouse(d)
	}
	if err := d.Done(); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state = s
	if p := c.ports; p != nil {
		p.keyboard, p.mouse, p.reported = keyboard, mouse, 0
		p.interrupt(&s)
		p.schedule(&s)
	}
	return nil
}
