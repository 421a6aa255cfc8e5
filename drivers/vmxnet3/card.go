package vmxnet3

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"sync"
	"sync/atomic"

	"ringo/drivers/dma"
	"ringo/drivers/nicio"
	"ringo/drivers/pci"
	"ringo/network/ether"
)

// Match reports whether a device is such a NIC.
var Match = pci.ByID(0x15ad, 0x07b0)

// knownRevisions has a bit for each revision that works with the layouts of revision 1: up to 6.
const knownRevisions = 1<<6 - 1

// card is the nicio.Hardware.
type card struct {
	device     *pci.Device
	data, regs pci.Registers // BAR 0 and 1
	mac        ether.MAC
	blocks     []dma.Block
	config     dma.Block
	shared     *shared

	in  []*receiver
	out []*sender

	interrupts int // in use; with one, it serves everything
	event      vector
	messages   bool // they are MSI-X or MSI
	autoMask   bool // the device masks an interrupt when it sends its message

	commands sync.Mutex // from a command to its result
	failed   atomic.Bool
}

// Open starts a NIC with up to so many pairs of queues.
func Open(d *pci.Device, pairs int) (*nicio.Card, error) {
	data, err := d.Registers(0)
	if err != nil {
		return nil, err
	}
	regs, err := d.Registers(1)
	if err != nil {
		return nil, err
	}
	d.Reach()
	c := &card{device: d, data: data, regs: regs}
	revisions, err := c.negotiate()
	if err == nil {
		err = c.prepare(pairs)
	}
	if err != nil {
		c.Silence()
		c.Free()
		return nil, fmt.Errorf("%v: %w", d, err)
	}
	var queues []nicio.Queue
	for i := range c.in {
		queues = append(queues, nicio.Queue{Receiver: c.in[i], Sender: c.out[i]})
	}
	tso := !makesFragments(revisions)
	return nicio.New(c, queues, c.mac, ether.Features{Checksum: true, TCP4: tso, TCP6: tso, MTU: nicio.MaxMTU}), nil
}

// negotiate selects the lowest revision, and returns a bit for each that the device offers.
func (c *card) negotiate() (revisions uint32, err error) {
	revisions, upt := c.regs.Load32(regVRRS), c.regs.Load32(regUVRS)
	if revisions&knownRevisions == 0 || upt&1 == 0 {
		return 0, fmt.Errorf("it offers no revision that the driver knows: VRRS %#x, UVRS %#x", revisions, upt)
	}
	c.regs.Store32(regVRRS, revisions&-revisions)
	c.regs.Store32(regUVRS, 1)
	return revisions, nil
}

func (c *card) prepare(pairs int) (err error) {
	binary.LittleEndian.PutUint32(c.mac[:], c.regs.Load32(regMACL))
	binary.LittleEndian.PutUint16(c.mac[4:], uint16(c.regs.Load32(regMACH)))
	c.reset() // the firmware may have used it
	c.device.Enable()
	if c.config, err = c.alloc(configSize); err != nil {
		return err
	}
	c.shared = &dma.View[shared](c.config.Bytes)[0]
	irqs, err := c.device.Interrupts(powerOfTwo(pairs) + 2)
	if err != nil {
		return err
	}
	c.messages = c.device.Messages()
	c.autoMask = c.command(cmdGetInterruptConf)>>2&3 == maskModeAuto
	if err := c.makeQueues(irqs); err != nil {
		return err
	}
	return c.activate()
}

// powerOfTwo rounds down. Revisions before 6 take no other number of queues.
func powerOfTwo(n int) int { return 1 << (bits.Len(uint(max(n, 1))) - 1) }

// makeQueues gives each receive queue an interrupt. The next one is for events, and the last for
// all transmit queues, which stays masked. If there are too few for that, the first serves all.
func (c *card) makeQueues(irqs []pci.Interrupt) error {
	pairs := powerOfTwo(len(irqs) - 2)
	c.interrupts, c.event = 1, vector{c, irqs[0], 0}
	if len(irqs) > 2 {
		c.interrupts, c.event = pairs+2, vector{c, irqs[pairs], uint32(pairs)}
	}
	size := uint32(ringSize)
	if pairs > 2 {
		size /= 2
	}
	for i := range uint32(pairs) {
		in, err := c.newReceiver(vector{c, irqs[i], i}, uint32(pairs), size)
		if err != nil {
			return err
		}
		out, err := c.newSender(i, size)
		if err != nil {
			return err
		}
		c.in, c.out = append(c.in, in), append(c.out, out)
	}
	return nil
}

func (c *card) alloc(n uint32) (dma.Block, error) {
	b, err := c.device.DMA().Alloc(int(n), 0)
	if err == nil {
		c.blocks = append(c.blocks, b)
	}
	return b, err
}

// command executes a command, and returns its result if it has one.
func (c *card) command(code uint32) uint32 {
	c.commands.Lock()
	defer c.commands.Unlock()
	c.regs.Store32(regCMD, code)
	return c.regs.Load32(regCMD)
}

// reset leaves a device that neither interrupts nor uses memory.
func (c *card) reset() {
	for i := range uint32(c.interrupts) {
		c.data.Store32(regIMR+i*regStride, 1)
	}
	c.command(cmdQuiesce)
	c.command(cmdReset)
}

// activate starts a device that has been reset.
func (c *card) activate() error {
	c.configure()
	c.regs.Store32(regMACL, binary.LittleEndian.Uint32(c.mac[:]))
	c.regs.Store32(regMACH, uint32(binary.LittleEndian.Uint16(c.mac[4:])))
	c.regs.Store32(regDSAL, uint32(c.config.Addr))
	c.regs.Store32(regDSAH, uint32(c.config.Addr>>32))
	status := c.command(cmdActivate)
	c.failed.Store(status != 0)
	if status != 0 {
		return fmt.Errorf("it refuses its configuration with status %#x", status)
	}
	for _, in := range c.in {
		in.publish()
	}
	c.shared.rxMode = rxUnicast | rxBroadcast | rxAllMulticast | rxPromiscuous
	c.command(cmdUpdateRxMode)
	c.command(cmdUpdateVLANFilters)
	c.command(cmdUpdateMACFilters)
	c.shared.interruptControl.Store(0)
	for _, in := range c.in {
		in.unmask()
	}
	c.event.unmask()
	return nil
}

// Up implements nicio.Hardware.
func (c *card) Up() bool { return c.command(cmdGetLink)&1 != 0 && !c.device.Gone() }

// Speed implements ether.Rated.
func (c *card) Speed() int { return int(c.command(cmdGetLink) >> 16) }

// Failed implements nicio.Hardware.
func (c *card) Failed() bool {
	c.takeEvents()
	return c.failed.Load() || c.device.DMA().Strayed()
}

// Restart implements nicio.Hardware.
func (c *card) Restart() error {
	c.reset()
	return c.activate()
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
