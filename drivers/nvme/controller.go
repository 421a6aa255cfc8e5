package nvme

import (
	"errors"
	"fmt"
	"runtime"
	"sync/atomic"
	"time"

	"ringo/drivers/diskio"
	"ringo/drivers/dma"
	"ringo/drivers/pci"
)

// Class is the PCI class of NVMe controllers.
const Class = 0x010802

// Controller is an NVMe controller with its namespaces.
type Controller struct {
	dev  *pci.Device
	regs pci.Registers
	mem  dma.Memory
	irqs []pci.Interrupt

	id       uint16 // CNTLID
	stride   uint32 // shift between doorbells
	patience time.Duration
	maxBytes uint64 // of a command with data
	atomic   uint32 // sectors that are written whole or not at all when power fails (AWUPF)

	admin   admin
	smart   smartReader
	virtual virtualization
	rings   []*ring
	io      *diskio.Controller
	disks   []*Disk
	skipped []error      // why namespaces are no disks
	open    atomic.Int32 // disks in use

	abandoned []dma.Block // of admin commands without an answer; smart protects it once there are disks
	enabled   bool        // the driver has set CC.EN
	wasReset  atomic.Bool // by something other than the driver, such as a loss of power
}

// errSilent is a controller that does not do what it must.
var errSilent = errors.New("the controller does not answer")

// Open starts a controller and finds its disks.
func Open(d *pci.Device) (*Controller, error) {
	c := &Controller{dev: d, mem: d.DMA()}
	var err error
	if c.regs, err = d.Registers(0); err != nil {
		return nil, err
	}
	c.virtual.c = c
	if err := c.setUp(); err != nil {
		c.giveUp()
		return nil, fmt.Errorf("%v: %w", d, err)
	}
	c.open.Store(int32(len(c.disks)))
	if d.SRIOV != nil {
		d.SRIOV.Driver = &c.virtual
	}
	return c, nil
}

// Disks are the namespaces that can be used.
func (c *Controller) Disks() []*Disk { return c.disks }

// Skipped says why other namespaces cannot be used, with pci.ErrPartly, or is nil.
func (c *Controller) Skipped() error {
	if len(c.skipped) == 0 {
		return nil
	}
	return fmt.Errorf("%w; %w", errors.Join(c.skipped...), pci.ErrPartly)
}

// Close closes the disks, and releases a controller that has none. It is called once.
func (c *Controller) Close() error {
	if len(c.disks) == 0 {
		c.open.Store(1)
		c.closed()
	}
	var errs []error
	for _, d := range c.disks {
		errs = append(errs, d.Close())
	}
	return errors.Join(errs...)
}

// Reset takes the controller back to its beginning. Requests notice nothing but time.
func (c *Controller) Reset() error { return c.io.Reset() }

// setUp takes the controller from nothing to its disks.
func (c *Controller) setUp() error {
	c.dev.Reach()
	if err := c.readLimits(); err != nil {
		return err
	}
	var err error
	if c.irqs, err = c.dev.Interrupts(runtime.NumCPU()); err != nil {
		return err
	}
	if c.admin.ring, err = c.newRing(0); err != nil {
		return err
	}
	if err := c.Stop(); err != nil {
		return err
	}
	c.dev.Enable()
	usable, err := c.startAdmin(runtime.NumCPU())
	if err != nil {
		return err
	}
	all, last, err := c.readController()
	if err != nil {
		return err
	}
	if err := c.makeQueues(usable); err != nil {
		return err
	}
	return c.findDisks(all, last)
}

// makeQueues makes n pairs of queues and serves them.
func (c *Controller) makeQueues(n int) error {
	var rings []diskio.Ring
	for i := range n {
		q, err := c.newRing(uint32(i + 1))
		if err != nil {
			return err
		}
		c.rings = append(c.rings, q)
		rings = append(rings, q)
	}
	if err := c.create(); err != nil {
		return err
	}
	var err error
	if c.io, err = diskio.New(c.dev.Address.String(), c, rings, c.limits(), c.mem); err != nil {
		return err
	}
	c.io.Attend(c.irqs, nil)
	return nil
}

// limits is what a command can carry: PRP entries, a page each, of which only the
// first may begin, and only the last end, inside a page.
func (c *Controller) limits() diskio.Limits {
	return diskio.Limits{
		Slots: queueEntries - 1, Bytes: c.maxBytes, Segments: listEntries, Discard: 1 << 31, Zeroes: min(c.maxBytes, 1<<24),
		Align: 4, Cut: pageBytes, Whole: true, FUA: true, ZeroesFUA: true,
	}
}

// readLimits looks at what the controller can do.
func (c *Controller) readLimits() error {
	const minPage, nvmSet, hasCRTO = 0xf << 48, 1 << 37, 1 << 59
	switch limits := c.regs.Load64(regCAP); {
	case limits == ^uint64(0):
		return errSilent
	case limits&minPage != 0 || limits&nvmSet == 0:
		return fmt.Errorf("capabilities %#x: it wants larger pages, or has no NVM commands", limits)
	case limits&0xffff < queueEntries-1:
		return fmt.Errorf("its queues have %d entries, want %d", limits&0xffff+1, queueEntries)
	default:
		c.stride = uint32(limits>>32&0xf) + 2
		timeout := uint32(limits >> 24 & 0xff)
		if limits&hasCRTO != 0 { // a large disk may need more than CAP.TO can say
			timeout = max(timeout, c.regs.Load32(regCRTO)&0xffff)
		}
		c.patience = time.Duration(timeout+1) * 500 * time.Millisecond
		return nil
	}
}

// startAdmin enables a controller that was stopped, and asks for n pairs of queues.
// It gives how many there may be.
func (c *Controller) startAdmin(n int) (int, error) {
	at := c.admin.restart()
	c.regs.Store32(regAQA, (queueEntries-1)<<16|(queueEntries-1))
	c.regs.Store64(regASQ, at)
	c.regs.Store64(regACQ, at+cqAt)
	c.regs.Store32(regCC, ccEntries|ccEnable)
	c.enabled = true
	if err := c.await(cstsReady, cstsReady, c.patience); err != nil {
		return 0, err
	}
	got, err := c.admin.do(command{op: adminSetFeatures, dword: [6]uint32{featureQueues, uint32(n-1) * 0x10001}})
	if err != nil {
		return 0, fmt.Errorf("number of queues: %w", err)
	}
	return min(n, int(min(got&0xffff, got>>16))+1), nil
}

// create tells the controller of the queues.
func (c *Controller) create() error {
	const contiguous, interrupts = 1, 2
	for i, q := range c.rings {
		size := q.number | (queueEntries-1)<<16
		vector := uint32(i % len(c.irqs))
		for _, cmd := range [...]command{
			{op: adminCreateCQ, prp: [2]uint64{q.block.Addr + cqAt}, dword: [6]uint32{size, vector<<16 | interrupts | contiguous}},
			{op: adminCreateSQ, prp: [2]uint64{q.block.Addr}, dword: [6]uint32{size, q.number<<16 | queuePriority(c.dev) | contiguous}},
		} {
			if _, err := c.admin.do(cmd); err != nil {
				return fmt.Errorf("queue %d: %w", q.number, err)
			}
		}
	}
	return nil
}

// await waits until the status register's bits have a value.
func (c *Controller) await(mask, want uint32, limit time.Duration) error {
	end := time.Now().Add(limit)
	for i := 0; ; i++ {
		switch s := c.regs.Load32(regCSTS); {
		case s == ^uint32(0):
			return errSilent
		case s&mask == want:
			return nil
		case time.Now().After(end):
			return fmt.Errorf("%w: status %#x after %v", errSilent, s, limit)
		}
		pause(i)
	}
}

// busyLooks is how often pause does not sleep.
const busyLooks = 1000

// pause is between two looks at something that mostly needs a moment only.
func pause(i int) {
	if i < busyLooks {
		runtime.Gosched()
	} else {
		time.Sleep(time.Millisecond)
	}
}

// closed counts the disks. The last one takes the controller with it, which first
// writes down what it must keep.
func (c *Controller) closed() {
	if c.open.Add(-1) != 0 {
		return
	}
	c.smart.Lock()
	defer c.smart.Unlock()
	_ = c.io.Shutdown(func() error {
		c.regs.Store32(regCC, c.regs.Load32(regCC)|ccShutdown)
		return c.await(cstsMask, cstsStopped, shutdownTime)
	})
	c.giveUp()
}

// giveUp ends all that the controller does, and frees what it has used.
func (c *Controller) giveUp() {
	stopped := c.dev.Gone() || c.Stop() == nil
	c.dev.Isolate()
	if !stopped {
		c.dev.CutOff()
		stopped = c.dev.Gone() || !c.dev.DecodesMemory()
	}
	c.dev.CloseInterrupts()
	if c.io != nil {
		c.io.Free()
	}
	if !stopped {
		return // it may still write, so the memory is lost
	}
	for _, q := range append(c.rings, c.admin.ring) {
		if q != nil {
			c.mem.Free(q.block)
		}
	}
	for _, b := range c.abandoned {
		c.mem.Free(b)
	}
}
