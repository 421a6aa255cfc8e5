package net

import (
	"fmt"

	"ringo/drivers/dma"
	"ringo/drivers/nicio"
	"ringo/drivers/pci"
	"ringo/drivers/virtio"
	"ringo/network/ether"
)

// Match says whether a device is a network device, of this or of the transitional
// kind.
var Match = pci.ByID(virtio.Vendor, 0x1041, 0x1000)

// Features of network devices.
const (
	featureChecksum      = 1 << 0 // the device does what a frame leaves undone
	featureGuestChecksum = 1 << 1 // the driver takes such frames
	featureMTU           = 1 << 3
	featureMAC           = 1 << 5
	featureGuestTSO4     = 1 << 7
	featureGuestTSO6     = 1 << 8
	featureHostTSO4      = 1 << 11
	featureHostTSO6      = 1 << 12
	featureMerge         = 1 << 15 // a received frame may have several buffers
	featureStatus        = 1 << 16
	featureControl       = 1 << 17
	featureMQ            = 1 << 22
	featureRSS           = 1 << 60

	largeReceive = featureGuestTSO4 | featureGuestTSO6
	multiqueue   = featureControl | featureMQ | featureRSS
	wanted       = featureChecksum | featureGuestChecksum | featureMTU | featureMAC | featureStatus |
		featureHostTSO4 | featureHostTSO6 | featureMerge | largeReceive | multiqueue
)

// Configuration registers.
const (
	cfgMAC       = 0x00
	cfgStatus    = 0x06 // bit 0: the link is up
	cfgPairs     = 0x08
	cfgMTU       = 0x0a
	cfgKeySize   = 0x11
	cfgTableSize = 0x12
	cfgHashTypes = 0x14
)

// maxSlots is the longest ring that is used.
const maxSlots = 1024

// card is the nicio.Hardware.
type card struct {
	v       *virtio.Device
	in      []*receiver
	out     []*sender
	control *control // nil with one pair of queues
	blocks  []dma.Block
}

// Open starts a network device with up to so many pairs of queues.
func Open(d *pci.Device, pairs int) (*nicio.Card, error) {
	v, err := virtio.Open(d)
	if err != nil {
		return nil, err
	}
	c := &card{v: v}
	mac, err := c.prepare(pairs)
	if err != nil {
		c.Silence()
		c.Free()
		return nil, err
	}
	var queues []nicio.Queue
	for i := range c.in {
		queues = append(queues, nicio.Queue{Receiver: c.in[i], Sender: c.out[i]})
	}
	return nicio.New(c, queues, mac, c.features()), nil
}

func (c *card) prepare(pairs int) (mac ether.MAC, err error) {
	v := c.v
	if err := v.Agree(wanted); err != nil {
		return mac, err
	}
	if !c.has(featureMAC) {
		return mac, fmt.Errorf("%v: the device has no address", v.PCI)
	}
	for i := range mac {
		mac[i] = v.Read8(cfgMAC + uint32(i))
	}
	irqs, err := v.Interrupts(min(pairs, c.maxPairs()))
	if err != nil {
		return mac, err
	}
	var unused uint64
	if len(irqs) == 1 {
		unused |= multiqueue
	}
	if !c.has(featureMerge) { // each buffer would need 64 KiB
		unused |= largeReceive
	}
	if v.Features&unused != 0 {
		if err := v.Agree(wanted &^ unused); err != nil {
			return mac, err
		}
	}
	if err := c.makeQueues(irqs); err != nil {
		return mac, err
	}
	if err := v.Ready(); err != nil {
		return mac, err
	}
	if c.start() != nil { // the device goes on with its first pair
		c.in, c.out, c.control = c.in[:1], c.out[:1], nil
	}
	return mac, nil
}

func (c *card) has(features uint64) bool { return c.v.Features&features == features }

// maxPairs is how many pairs of queues the device has.
func (c *card) maxPairs() int {
	if !c.has(featureControl|featureMQ) && !c.has(featureControl|featureRSS) {
		return 1
	}
	return max(1, int(c.v.Read16(cfgPairs)))
}

func (c *card) features() ether.Features {
	f := ether.Features{
		Checksum: c.has(featureChecksum),
		TCP4:     c.has(featureChecksum | featureHostTSO4),
		TCP6:     c.has(featureChecksum | featureHostTSO6),
		MTU:      1500,
	}
	if c.has(featureMTU) {
		f.MTU = min(nicio.MaxMTU, int(c.v.Read16(cfgMTU)))
	} else if c.has(featureMerge) {
		f.MTU = nicio.MaxMTU
	}
	return f
}

// makeQueues makes a pair for each interrupt. The receive queues are first, so each gets its own.
func (c *card) makeQueues(irqs []pci.Interrupt) (err error) {
	budget := 1 << 20 // bytes of a ring's buffers, at most
	if len(irqs) <= 2 {
		budget *= 2
	}
	for i, irq := range irqs {
		r, err := c.newReceiver(2*i, irq, budget)
		if err != nil {
			return err
		}
		c.in = append(c.in, r)
	}
	for i := range irqs {
		s, err := c.newSender(2*i+1, budget)
		if err != nil {
			return err
		}
		c.out = append(c.out, s)
	}
	if len(irqs) > 1 {
		c.control, err = c.newControl(len(irqs))
	}
	return err
}

func (c *card) alloc(n int) (dma.Block, error) {
	b, err := c.v.PCI.DMA().Alloc(n, 0)
	if err != nil {
		return b, fmt.Errorf("%v: %w", c.v.PCI, err)
	}
	c.blocks = append(c.blocks, b)
	return b, nil
}

// start fills the receive queues of a device that begins, and has it use all pairs.
func (c *card) start() error {
	for _, r := range c.in {
		r.fill()
	}
	if c.control == nil {
		return nil
	}
	return c.control.spread()
}

// AttendLink implements nicio.Hardware: the link has no interrupt.
func (c *card) AttendLink(func()) {}

// Up implements nicio.Hardware.
func (c *card) Up() bool {
	return !c.v.PCI.Gone() && (!c.has(featureStatus) || c.v.Read16(cfgStatus)&1 != 0)
}

// Failed implements nicio.Hardware.
func (c *card) Failed() bool { return c.v.Failed() || c.v.PCI.DMA().Strayed() }

// Restart implements nicio.Hardware.
func (c *card) Restart() error {
	if err := c.v.Reset(); err != nil {
		return err
	}
	c.v.Clear()
	for _, s := range c.out {
		s.forget()
	}
	if err := c.v.Restart(); err != nil {
		return err
	}
	return c.start()
}

// Silence implements nicio.Hardware.
func (c *card) Silence() { c.v.Silence() }

// Free implements nicio.Hardware.
func (c *card) Free() { c.v.Free(c.blocks...) }
