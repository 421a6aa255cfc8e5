package e1000

import (
	"encoding/binary"
	"fmt"
	"sync/atomic"
	"time"

	"ringo/drivers/dma"
	"ringo/drivers/nicio"
	"ringo/drivers/pci"
	"ringo/network/ether"
)

// card is the nicio.Hardware.
type card struct {
	*family
	device *pci.Device
	regs   pci.Registers
	blocks []dma.Block

	in      []*receiver
	out     []*sender
	vectors int
	link    vector
	// sharesContext: the 82574L keeps one context for both its queues.
	sharesContext bool
	shortest      int // see shortestFrame
	// slow: an 82574L's link is below 1 Gb/s, where its segmentation can hang.
	slow atomic.Bool
}

// Open takes a card into use with up to so many pairs of queues.
func Open(d *pci.Device, pairs int) (*nicio.Card, error) {
	regs, err := d.Registers(0)
	if err != nil {
		return nil, err
	}
	d.Reach()
	c := &card{family: &older, device: d, regs: regs}
	if MatchIGB(d) {
		c.family = &igb
	}
	mac, err := c.prepare(min(pairs, maxPairs(d)))
	if err != nil {
		c.Silence()
		c.Free()
		return nil, err
	}
	var queues []nicio.Queue
	for i := range c.in {
		queues = append(queues, nicio.Queue{Receiver: c.in[i], Sender: c.out[i]})
	}
	return nicio.New(c, queues, mac, features(d)), nil
}

func (c *card) prepare(pairs int) (mac ether.MAC, err error) {
	c.reset()
	c.device.Enable()
	if mac, err = c.address(); err == nil {
		err = c.repairPLL()
	}
	if err != nil {
		return mac, fmt.Errorf("%v: %w", c.device, err)
	}
	irqs, err := c.device.Interrupts(pairs + 1) // its error names the device
	if err != nil {
		return mac, err
	}
	if err := c.makeQueues(irqs); err != nil {
		return mac, fmt.Errorf("%v: %w", c.device, err)
	}
	c.start()
	return mac, nil
}

// makeQueues makes a pair for each interrupt but the link's.
func (c *card) makeQueues(irqs []pci.Interrupt) error {
	c.vectors = len(irqs)
	c.link = vector{c, irqs[c.vectors-1], c.causes(c, c.vectors-1)}
	pairs, size := max(1, c.vectors-1), uint32(longRing)
	if pairs > 2 {
		size /= 2
	}
	c.shortest = shortestFrame(c.device)
	c.sharesContext = is82574(c.device) && pairs > 1
	for i := range pairs {
		in, err := c.newRing(regRDBAL+uint32(i)*queueStride, size)
		if err != nil {
			return err
		}
		out, err := c.newRing(regTDBAL+uint32(i)*queueStride, size)
		if err != nil {
			return err
		}
		c.in = append(c.in, &receiver{ring: in, vector: vector{c, irqs[i], c.causes(c, i)}, format: writeBackOf(c.device)})
		c.out = append(c.out, &sender{ring: out, card: c, buffer: nicio.SendBuffer{Bytes: out.buffers.Bytes}, frames: make([]sent, size)})
	}
	return nil
}

// reset leaves a card that neither interrupts nor uses memory.
func (c *card) reset() {
	c.regs.Store32(regIMC, ^uint32(0))
	c.regs.Store32(regRCTL, 0)
	c.regs.Store32(regTCTL, tctlPSP)
	time.Sleep(10 * time.Millisecond) // for frames on their way
	c.quiet(c)
	c.regs.Store32(regCTRL, c.regs.Load32(regCTRL)|ctrlRST)
	time.Sleep(20 * time.Millisecond) // 10 for the reset, and 10 for reading the EEPROM
	c.regs.Store32(regIMC, ^uint32(0))
	c.regs.Load32(regICR)
}

// start sets up a card that was reset.
func (c *card) start() {
	r := c.regs
	r.Store32(regCTRL, r.Load32(regCTRL)&^(ctrlFRCSPD|ctrlFRCDPX)|ctrlSLU)
	for i := range uint32(128) {
		r.Store32(regMTA+4*i, 0)
	}
	r.Store32(regRXCSUM, rxcsumIPOFL|rxcsumTUOFL)
	c.settle(c)
	if len(c.in) > 1 {
		c.spread()
	}
	for i, in := range c.in {
		in.fill()
		c.out[i].empty()
		for _, ring := range []*ring{&in.ring, &c.out[i].ring} {
			ring.show()
			c.enable(c, ring)
		}
	}
	r.Store32(regRCTL, rctlEN|rctlUPE|rctlMPE|rctlLPE|rctlBAM|rctlSECRC)
	r.Store32(regTCTL, r.Load32(regTCTL)|tctlEN|tctlPSP|tctlCT|tctlCOLD)
	for _, in := range c.in {
		in.offer()
		in.listen()
	}
	c.link.listen()
}

// spread turns RSS on. The ports of UDP are left out: fragments have none, and would overtake
// the others.
func (c *card) spread() {
	r := c.regs
	for i, key := 0, nicio.RSSKey(); i < len(key); i += 4 {
		r.Store32(regRSSRK+uint32(i), binary.LittleEndian.Uint32(key[i:]))
	}
	for i := 0; i < retaEntries; i += 4 {
		var four uint32
		for k := range 4 {
			four |= uint32((i+k)%len(c.in)) << c.retaShift << (8 * k)
		}
		r.Store32(regRETA+uint32(i), four)
	}
	r.Store32(regRXCSUM, r.Load32(regRXCSUM)|rxcsumPCSD)
	r.Store32(regMRQC, c.mrqc|mrqcIPv4|mrqcTCP4|mrqcIPv6)
}

// Up implements nicio.Hardware.
func (c *card) Up() bool {
	status := c.regs.Load32(regSTATUS)
	c.slow.Store(is82574(c.device) && status&status1000 == 0)
	return status&statusLU != 0 && !c.device.Gone()
}

// Speed implements ether.Rated.
func (c *card) Speed() int {
	switch status := c.regs.Load32(regSTATUS); {
	case status&status1000 != 0:
		return 1000
	case status&status100 != 0:
		return 100
	}
	return 10
}

// Failed implements nicio.Hardware: such a card just stops.
func (c *card) Failed() bool { return c.device.DMA().Strayed() }

// Restart implements nicio.Hardware.
func (c *card) Restart() error {
	c.reset()
	c.start()
	return nil
}

// Silence implements nicio.Hardware.
func (c *card) Silence() {
	c.reset()
	c.device.Disable()
	c.device.CloseInterrupts()
}

// Free implements nicio.Hardware.
func (c *card) Free() {
	for _, b := range c.blocks {
		c.device.DMA().Free(b)
	}
	c.blocks = nil
}
