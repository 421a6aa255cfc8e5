package virtio

import (
	"fmt"
	"strconv"

	"ringo/memory"
	"ringo/snapshot"
)

// Schema names the saved state: the transport's registers and queues, then what
// the type adds.
func (d *Device) Schema() snapshot.Schema { return d.kind.Schema }

// Save writes the state of a paused device.
func (d *Device) Save(e *snapshot.Encoder) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	r, w := &d.regs, d.access.get()
	e.Uint32("device-feature-select", r.deviceSelect)
	e.Uint32("driver-feature-select", r.driverSelect)
	e.Uint64("driver-features", r.driverFeatures)
	e.Uint8("status", d.status())
	e.Uint8("generation", uint8(d.generation.Load()))
	e.Bool("changed", d.changed.Load())
	e.Uint16("vector", uint16(d.vector.Load()))
	e.Uint16("queue-select", r.queue)
	d.isrMu.Lock()
	e.Uint8("isr", d.isr)
	d.isrMu.Unlock()
	e.Uint8("access-bar", w.bar)
	e.Uint32("access-offset", w.offset)
	e.Uint32("access-length", w.length)
	for i := range d.queues {
		e.Begin("queue" + strconv.Itoa(i))
		d.queues[i].save(e)
		e.End()
	}
	e.Begin("type")
	d.model.Save(e)
	e.End()
	return e.Err()
}

func (q *Queue) save(e *snapshot.Encoder) {
	g := &q.regs
	e.Uint16("size", g.size)
	e.Uint16("vector", uint16(q.vector.Load()))
	e.Bool("enabled", g.enabled)
	e.Uint64("desc", g.desc)
	e.Uint64("driver", g.driver)
	e.Uint64("device", g.used)
	q.serving.Lock()
	defer q.serving.Unlock()
	q.mu.Lock()
	defer q.mu.Unlock()
	e.Bool("live", q.live)
	if !q.live {
		return
	}
	q.ring.save(e)
	e.Uint16("unfinished", uint16(len(q.frozen)+len(q.again)+len(q.kept)))
	for _, c := range q.frozen {
		c.save(e)
	}
	for i := len(q.again); i > 0; i-- {
		q.again[i-1].save(e)
	}
	for _, c := range q.kept {
		c.save(e)
	}
}

func (c *Chain) save(e *snapshot.Encoder) {
	e.Uint16("id", c.id)
	e.Uint16("slots", c.slots)
	for _, part := range []struct {
		name string
		list []Buffer
	}{{"out", c.Out}, {"in", c.In}} {
		e.Uint16(part.name+"-buffers", uint16(len(part.list)))
		words := make([]uint64, 0, 2*len(part.list))
		for _, b := range part.list {
			words = append(words, uint64(b.GPA), b.Len)
		}
		e.Uint64s(part.name, words)
	}
}

// saved is a device's state while it is read.
type saved struct {
	regs       registers
	status     uint8
	generation uint8
	changed    bool
	vector     uint16
	isr        uint8
	access     window
	queues     []savedQueue
}

type savedQueue struct {
	regs    queueRegisters
	vector  uint16
	live    bool
	ring    ring
	in, out *memory.Windows
	chains  []*Chain
}

// Restore takes back a state. The device touches no guest memory until Resume.
func (d *Device) Restore(from snapshot.Schema, dec *snapshot.Decoder) error {
	if err := from.Require(d.kind.Schema); err != nil {
		return err
	}
	s := saved{regs: registers{
		deviceSelect: dec.Uint32("device-feature-select"), driverSelect: dec.Uint32("driver-feature-select"),
		driverFeatures: dec.Uint64("driver-features"),
	}}
	s.status = dec.Uint8("status")
	s.generation = dec.Uint8("generation")
	s.changed = dec.Bool("changed")
	s.vector = dec.Uint16("vector")
	s.regs.queue = dec.Uint16("queue-select")
	s.isr = dec.Uint8("isr") & (isrQueue | isrConfig)
	s.access = window{dec.Uint8("access-bar"), dec.Uint32("access-offset"), dec.Uint32("access-length")}
	s.regs.status = s.status & statusDrivers
	if s.regs.status&StatusFeaturesOK != 0 && s.regs.driverFeatures&^d.offered != 0 {
		dec.Refuse("driver-features", "%#x has bits that the device here does not offer (%#x)", s.regs.driverFeatures, d.offered)
	}
	s.queues = make([]savedQueue, len(d.queues))
	for i := range d.queues {
		dec.Begin(fmt.Sprintf("queue%d", i))
		d.queues[i].load(dec, &s, &s.queues[i])
		dec.End()
	}
	dec.Begin("type")
	apply := d.model.Restore(dec)
	dec.End()
	if err := dec.Done(); err != nil {
		return err
	}
	d.take(&s)
	if s.regs.status&StatusDriverOK != 0 {
		d.model.Ready()
	}
	apply()
	return nil
}

// accepted are the features that a saved driver has taken.
func (s *saved) accepted() uint64 {
	if s.regs.status&StatusFeaturesOK == 0 {
		return 0
	}
	return s.regs.driverFeatures
}

// load reads a queue's state and finds its rings.
func (q *Queue) load(dec *snapshot.Decoder, s *saved, to *savedQueue) {
	g := &to.regs
	g.size = dec.Uint16("size")
	to.vector = uint16(q.device.checkVector(uint64(dec.Uint16("vector"))))
	g.enabled = dec.Bool("enabled")
	g.desc = dec.Uint64("desc")
	g.driver = dec.Uint64("driver")
	g.used = dec.Uint64("device")
	if dec.Err() == nil && !q.validSize(g.size, s.accepted()) {
		dec.Refuse("size", "%d descriptors, at most %d", g.size, q.max)
	}
	to.live = dec.Bool("live")
	if !to.live || dec.Err() != nil {
		return
	}
	var err error
	if to.ring, to.in, to.out, err = q.open(g, s.accepted()); err != nil {
		dec.Refuse("desc", "%v", err)
		return
	}
	to.ring.load(dec)
	n := dec.Uint16("unfinished")
	if n > g.size {
		dec.Refuse("unfinished", "%d chains in a queue of %d", n, g.size)
	}
	for i := uint16(0); i < n && dec.Err() == nil; i++ {
		to.chains = append(to.chains, q.loadChain(dec, g.size))
	}
}

func (q *Queue) loadChain(dec *snapshot.Decoder, size uint16) *Chain {
	c := &Chain{queue: q, id: dec.Uint16("id"), slots: dec.Uint16("slots")}
	if c.slots > size {
		dec.Refuse("slots", "%d descriptors in a queue of %d", c.slots, size)
	}
	for _, part := range []struct {
		name string
		list *[]Buffer
	}{{"out", &c.Out}, {"in", &c.In}} {
		n := int(dec.Uint16(part.name + "-buffers"))
		if n > q.device.kind.Chain {
			dec.Refuse(part.name+"-buffers", "%d buffers, at most %d", n, q.device.kind.Chain)
			return c
		}
		words := make([]uint64, 2*n)
		dec.Uint64s(part.name, words)
		for i := range n {
			*part.list = append(*part.list, Buffer{memory.GPA(words[2*i]), words[2*i+1]})
		}
	}
	c.room = Len(c.In)
	return c
}

// take makes a state the device's own.
func (d *Device) take(s *saved) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.running.Store(false)
	d.regs = s.regs
	d.features.Store(s.accepted())
	d.broken.Store(s.status&StatusNeedsReset != 0)
	d.generation.Store(uint32(s.generation))
	d.changed.Store(s.changed)
	d.vector.Store(d.checkVector(uint64(s.vector)))
	d.access.set(s.access)
	d.isrMu.Lock()
	d.isr = s.isr // the pin is part of the PCI function's state
	d.isrMu.Unlock()
	for i := range d.queues {
		q, from := &d.queues[i], &s.queues[i]
		q.detach()
		q.regs = from.regs
		q.vector.Store(uint32(from.vector))
		if from.live {
			q.attach(from.ring, from.in, from.out)
			q.kept = append(q.kept, from.chains...)
			for _, c := range from.chains {
				c.chargeLists()
			}
			q.waiting.Store(int32(len(q.kept)))
			q.room -= len(q.kept)
		}
	}
}
