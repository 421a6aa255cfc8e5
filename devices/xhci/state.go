package xhci

import "ringo/snapshot"

var schema = snapshot.Schema{Name: "xhci", Version: 1}

// Schema names the saved state.
func (c *Controller) Schema() snapshot.Schema { return schema }

// Save writes the registers, the slots and the tablet. No transfer is ever in flight.
func (c *Controller) Save(e *snapshot.Encoder) error {
	if c.host != nil {
		return ErrAssigned
	}
	c.lock()
	defer c.unlock()
	c.state.fields(
		func(name string, v *uint64) { e.Uint64(name, *v) }, func(name string, v *uint32) { e.Uint32(name, *v) },
		func(name string, v *uint8) { e.Uint8(name, *v) }, func(name string, v *bool) { e.Bool(name, *v) })
	reports := c.tablet.last.encode()
	for _, r := range c.tablet.reports {
		reports = append(reports, r.encode()...)
	}
	e.Bytes("reports", reports)
	return e.Err()
}

// Restore takes back a state.
func (c *Controller) Restore(from snapshot.Schema, d *snapshot.Decoder) error {
	if c.host != nil {
		return ErrAssigned
	}
	if err := from.Require(schema); err != nil {
		return err
	}
	var s state
	s.fields(
		func(name string, v *uint64) { *v = d.Uint64(name) }, func(name string, v *uint32) { *v = d.Uint32(name) },
		func(name string, v *uint8) { *v = d.Uint8(name) }, func(name string, v *bool) { *v = d.Bool(name) })
	for i, p := 0, d.Bytes("reports", (1+maxReports)*reportSize); len(p) >= reportSize; i, p = i+1, p[reportSize:] {
		if i == 0 {
			s.tablet.last = decodeReport(p)
		} else {
			s.tablet.reports = append(s.tablet.reports, decodeReport(p))
		}
	}
	if err := d.Done(); err != nil {
		return err
	}
	c.lock()
	defer c.unlock()
	c.state = s
	c.timer.Reset(0)
	return nil
}

// fields visits the scalars of the saved state in their order. Any values are safe.
func (s *state) fields(u64 func(string, *uint64), u32 func(string, *uint32), u8 func(string, *uint8), flag func(string, *bool)) {
	u32("command", &s.command)
	u32("status", &s.status)
	u32("notify", &s.notify)
	u32("config", &s.config)
	u64("contexts", &s.contexts)
	u64("command-ring", &s.commands.at)
	flag("command-cycle", &s.commands.cycle)
	flag("commands-run", &s.commandsRun)
	for i := range tabletPorts {
		u32("port", &s.ports[i])
	}
	u32("management", &s.management)
	u32("moderation", &s.moderation)
	u32("table-size", &s.tableSize)
	u64("table", &s.table)
	u64("dequeue", &s.dequeue)
	u64("segment", &s.segment)
	u32("length", &s.length)
	u32("enqueue", &s.enqueue)
	flag("producer-cycle", &s.producerCycle)
	for i := range s.slots {
		slot := &s.slots[i]
		u8("slot", &slot.state)
		u64("context", &slot.context)
		for _, j := range [...]int{controlEndpoint, reportEndpoint} {
			e := &slot.endpoints[j]
			u8("endpoint", &e.state)
			flag("rung", &e.rung)
			u64("ring", &e.ring.at)
			flag("cycle", &e.ring.cycle)
			u64("setup", &e.setup)
		}
	}
	u8("configuration", &s.tablet.configuration)
	u8("idle", &s.tablet.idle)
}
