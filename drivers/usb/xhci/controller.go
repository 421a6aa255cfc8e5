package xhci

import (
	"errors"
	"fmt"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"ringo/drivers/dma"
	"ringo/drivers/pci"
	"ringo/drivers/usb"
)

const (
	pageSize = 4096
	// reach is the last address that is used. Controllers of ASMedia say that they know
	// addresses of 64 bits, and leave out the upper ones.
	reach = 1<<32 - 1
)

// How long the controller may take.
const (
	haltTime  = 100 * time.Millisecond
	resetTime = 10 * time.Second
	// healthTime is how often it is looked at while nothing happens.
	healthTime = 2 * time.Second
)

// Controller is a usb.Controller.
type Controller struct {
	device *pci.Device
	regs   pci.Registers
	size   uint32 // of the registers

	operational, run, doorbells uint32 // where these registers begin; 0: not known

	ports   int
	slots   int
	context int // bytes of a context

	// What the ports showed before the reset: how many had a device, and whether one had no power.
	expected  int
	unpowered bool

	blocks []dma.Block     // freed at the end
	spare  []dma.Block     // of these, for devices that come when VMs have all memory
	table  []atomic.Uint64 // where the contexts of each slot are
	input  []byte          // the context that commands read
	inputs uint64          // its address
	using  usb.Turn        // of these, and of slots as they are given and taken back

	commands  commands
	events    eventRing
	links     [256]atomic.Pointer[link] // by slot
	plugged   chan struct{}             // a port has changed
	attending chan struct{}             // closed when nobody looks at events any more; nil: nobody has

	failed  chan struct{} // closed when the controller is given up
	failing sync.Once
	why     error
}

var _ usb.Controller = (*Controller)(nil)

// Open takes a controller from the firmware and starts it. Keyboards that the firmware has
// had pose as PS/2 ones are gone then.
func Open(d *pci.Device) (*Controller, error) {
	b, err := d.BAR(0)
	if err != nil {
		return nil, err
	}
	regs, err := d.Registers(0)
	if err != nil {
		return nil, err
	}
	d.Reach()
	c := &Controller{
		device: d, regs: regs, size: uint32(min(b.Size, 1<<32-1)),
		using: usb.NewTurn(), plugged: make(chan struct{}, 1), failed: make(chan struct{}),
	}
	if err := c.start(); err != nil {
		c.Close()
		return nil, fmt.Errorf("%v: %w", d, err)
	}
	return c, nil
}

func (c *Controller) start() error {
	params, err := c.layout()
	if err != nil {
		return err
	}
	c.takeOver(params)
	c.takePorts()
	c.expected, c.unpowered = c.survey()
	if err := c.reset(); err != nil {
		return err
	}
	c.device.Enable()
	c.device.DMA().Strayed() // what the firmware's driver has done does not count
	if err := c.alloc(); err != nil {
		return err
	}
	irqs, err := c.device.Interrupts(1)
	if err != nil {
		return err
	}
	c.attending = make(chan struct{})
	go func() {
		defer close(c.attending)
		pci.Attend(irqs[0], c.attend)
	}()
	r, op := c.regs, c.operational
	r.Store32(op+regCONFIG, uint32(c.slots))
	r.Store32(c.run+regIMOD, imod)
	r.Store32(c.run+regIMAN, imanIP|imanIE)
	r.Store32(op+regUSBCMD, cmdRun|cmdINTE|cmdHSEE)
	if !c.until(op+regUSBSTS, stsHCH, 0, haltTime) {
		return errors.New("the controller does not start")
	}
	return nil
}

// layout learns where which registers are. A broken device says anything.
func (c *Controller) layout() (params uint32, err error) {
	const needed = regRTSOFF + 4
	if c.size < needed {
		return 0, fmt.Errorf("the controller has %d bytes of registers", c.size)
	}
	r := c.regs
	structure := r.Load32(regHCSPARAMS1)
	params = r.Load32(regHCCPARAMS1)
	c.slots, c.ports = int(structure&0xff), int(structure>>24)
	c.operational, c.run, c.doorbells = uint32(r.Load8(regCAPLENGTH)), r.Load32(regRTSOFF)&^0x1f, r.Load32(regDBOFF)&^3
	c.context = 32
	if params&hccCSZ != 0 {
		c.context = 64
	}
	within := func(from uint32, n int) bool { return from >= needed && uint64(from)+uint64(n) <= uint64(c.size) }
	if c.slots == 0 || c.ports == 0 || !within(c.operational, regPORTSC+portStride*c.ports) ||
		!within(c.run, runtime) || !within(c.doorbells, 4*(c.slots+1)) {
		err = fmt.Errorf("what the controller says of its registers cannot be: %d slots, %d ports, registers at %#x, %#x and %#x of %#x",
			c.slots, c.ports, c.operational, c.run, c.doorbells, c.size)
		c.operational = 0 // nobody uses them
		return 0, err
	}
	return params, nil
}

// reset stops the controller and has it forget everything.
func (c *Controller) reset() error {
	r, op := c.regs, c.operational
	if !c.until(op+regUSBSTS, stsCNR, 0, resetTime) {
		return errors.New("the controller does not become ready")
	}
	r.Store32(op+regUSBCMD, r.Load32(op+regUSBCMD)&^(cmdRun|cmdINTE|cmdHSEE))
	if !c.until(op+regUSBSTS, stsHCH, stsHCH, haltTime) {
		return errors.New("the controller does not stop")
	}
	r.Store32(op+regUSBCMD, cmdHCRST)
	time.Sleep(time.Millisecond) // some answer nobody before
	if !c.until(op+regUSBCMD, cmdHCRST, 0, resetTime) || !c.until(op+regUSBSTS, stsCNR, 0, resetTime) {
		return errors.New("the controller does not come back from a reset")
	}
	return nil
}

// take returns memory for as long as the controller works.
func (c *Controller) take(n int) (dma.Block, error) {
	b, err := c.device.DMA().Alloc(n, reach)
	if err == nil {
		c.blocks = append(c.blocks, b)
	}
	return b, err
}

// alloc makes what the controller wants to find in memory, and tells it.
func (c *Controller) alloc() error {
	const (
		commandRing = 2048 // bytes, behind the table of slots
		segments    = 3072
		eventsAt    = pageSize
		inputAt     = 2 * pageSize
		whole       = 3 * pageSize
	)
	b, err := c.take(whole)
	if err != nil {
		return err
	}
	c.table = dma.View[atomic.Uint64](b.Bytes[:commandRing])
	c.commands.ring = newRing(b.Bytes[commandRing:segments], b.Addr+commandRing)
	c.commands.Turn, c.commands.ended = usb.NewTurn(), make(chan trb, 8)
	c.events.ring = newRing(b.Bytes[eventsAt:inputAt], b.Addr+eventsAt)
	c.input, c.inputs = b.Bytes[inputAt:whole], b.Addr+inputAt
	if err := c.scratchpad(); err != nil {
		return err
	}
	for range spares {
		b, err := c.take(linkSize)
		if err != nil {
			return err
		}
		c.spare = append(c.spare, b)
	}
	segment := dma.View[atomic.Uint64](b.Bytes[segments : segments+16])
	segment[0].Store(c.events.addr)
	segment[1].Store((inputAt - eventsAt) / trbSize)
	r, op := c.regs, c.operational
	c.store64(op+regDCBAAP, b.Addr)
	c.store64(op+regCRCR, c.commands.addr|trbCycle)
	r.Store32(c.run+regERSTSZ, 1)
	c.store64(c.run+regERDP, c.events.addr)
	c.store64(c.run+regERSTBA, b.Addr+segments)
	return nil
}

// scratchpad gives the controller the memory that it wants for itself.
func (c *Controller) scratchpad() error {
	v := c.regs.Load32(regHCSPARAMS2)
	n := int(v>>21&0x1f<<5 | v>>27)
	if n == 0 {
		return nil
	}
	size := pageSize << bits.TrailingZeros16(uint16(c.regs.Load32(c.operational+regPAGESIZE))|1<<15)
	list, err := c.take(8 * n)
	if err != nil {
		return err
	}
	entries := dma.View[atomic.Uint64](list.Bytes)
	for i := range n {
		b, err := c.take(size)
		if err != nil {
			return fmt.Errorf("the controller wants %d buffers of %d bytes: %w", n, size, err)
		}
		entries[i].Store(b.Addr)
	}
	c.table[0].Store(list.Addr)
	return nil
}

// store64 writes a register in halves: not all controllers take it whole.
func (c *Controller) store64(at uint32, v uint64) {
	c.regs.Store32(at, uint32(v))
	c.regs.Store32(at+4, uint32(v>>32))
}

// fail gives the controller up: whatever waits for it ends.
func (c *Controller) fail(why error) {
	c.failing.Do(func() {
		c.why = fmt.Errorf("%v: %w", c.device, why)
		close(c.failed)
	})
}

// check looks whether the controller is well.
func (c *Controller) check() {
	status := c.regs.Load32(c.operational + regUSBSTS)
	switch {
	case c.device.Gone():
		c.fail(errors.New("the controller was unplugged"))
	case status&(stsHCH|stsHSE|stsHCE) != 0:
		c.fail(fmt.Errorf("the controller has stopped with status %#x", status))
	case c.device.DMA().Strayed():
		c.fail(errors.New("the controller uses memory that it was not given"))
	}
}

// Abort fails all that waits for the controller, so that usb.Serve returns.
func (c *Controller) Abort() { c.fail(usb.ErrGone) }

// Close silences the controller. Nobody uses its devices any more.
func (c *Controller) Close() {
	c.Abort()
	if c.operational != 0 && !c.device.Gone() {
		_ = c.reset()
	}
	c.device.Disable()
	c.device.CloseInterrupts()
	if c.attending != nil {
		<-c.attending
	}
	for _, b := range c.blocks {
		c.device.DMA().Free(b)
	}
	c.blocks, c.spare = nil, nil
}
