package ahci

import (
	"ringo/devices"
	"ringo/devices/scsi/mmc"
	"ringo/snapshot"
)

var schema = snapshot.Schema{Name: "ahci", Version: 1}

// Schema names the saved state.
func (c *Controller) Schema() snapshot.Schema { return schema }

// portState is a port's saved state besides its commands. Any values are safe.
type portState struct {
	portRegisters
	settings
	isCD bool
	cd   mmc.State
}

func (s *portState) fields(f devices.Fields) {
	f.Visit("command-list", &s.commandList)
	f.Visit("fis-area", &s.fisArea)
	f.Visit("causes", &s.causes)
	f.Visit("enabled", &s.enabled)
	f.Visit("command", &s.command)
	f.Visit("link", &s.link)
	f.Visit("active", &s.active)
	f.Visit("issued", &s.issued)
	f.Visit("task-file", &s.taskFile)
	f.Visit("slot", &s.slot)
	f.Visit("executing", &s.executing)
	f.Visit("halted", &s.halted)
	f.Visit("unannounced", &s.unannounced)
	f.Visit("write-through", &s.writeThrough)
	f.Visit("multiple", &s.multiple)
	f.Visit("transfer-mode", &s.transferMode)
	f.Visit("failed-tag", &s.failedTag)
	f.Visit("failed-task-file", &s.failedTaskFile)
	f.Visit("failed-lba", &s.failedLBA)
	f.Visit("cdrom", &s.isCD)
	if s.isCD {
		s.cd.Visit(f)
	}
}

// Save writes the registers, the drives, and the commands that are unfinished.
func (c *Controller) Save(e *snapshot.Encoder) error {
	c.mu.Lock()
	e.Uint32("control", c.control)
	e.Bool("intx", c.intx)
	e.Uint8("ports", uint8(len(c.ports)))
	for _, p := range c.ports {
		s := portState{portRegisters: p.portRegisters, settings: p.settings}
		if p.cd != nil {
			s.isCD, s.cd = true, p.cd.State
		}
		s.fields(devices.Fields{Encoder: e})
	}
	c.mu.Unlock()
	for _, p := range c.ports {
		p.queue.Save(e)
	}
	return e.Err()
}

// Restore takes back the state of a controller with the same drives. If a CD drive has a medium of
// another size here, or none, the guest is told of the change.
func (c *Controller) Restore(from snapshot.Schema, d *snapshot.Decoder) error {
	if err := from.Require(schema); err != nil {
		return err
	}
	control, intx := d.Uint32("control"), d.Bool("intx")
	if n := d.Uint8("ports"); int(n) != len(c.ports) {
		d.Refuse("ports", "%d, and this VM has %d SATA disks and CD drives", n, len(c.ports))
	}
	states := make([]portState, len(c.ports))
	for i, p := range c.ports {
		states[i].fields(devices.Fields{Decoder: d})
		if states[i].isCD != (p.cd != nil) {
			d.Refuse("cdrom", "port %d has another kind of drive in this VM", i)
		}
	}
	var commands []func()
	for _, p := range c.ports {
		commands = append(commands, p.queue.Restore(d))
	}
	if err := d.Done(); err != nil {
		return err
	}
	for _, apply := range commands {
		apply()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.control = control
	c.intx = intx
	c.pending = 0
	c.resetting = false
	for i, p := range c.ports {
		s := &states[i]
		p.portRegisters, p.settings = s.portRegisters, s.settings
		if p.causes&p.enabled != 0 {
			c.pending |= 1 << i
		}
		if p.cd != nil {
			p.cd.Restore(s.cd)
		}
	}
	return nil
}
