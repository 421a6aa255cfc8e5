package pvscsi

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"ringo/drivers/diskio"
	"ringo/drivers/dma"
	"ringo/drivers/pci"
	"ringo/drivers/scsi"
	"ringo/internal/scsiproto"
)

// Match reports whether a device is such an adapter.
var Match = pci.ByID(0x15ad, 0x07c0)

// defaultTargets are scanned on an adapter that does not report their number.
const defaultTargets = 64

// adapter is the diskio.Device.
type adapter struct {
	device *pci.Device
	regs   pci.Registers
	queue  *queue

	messages bool          // its interrupt is MSI-X or MSI
	mask     atomic.Uint32 // the interrupts that are enabled
	commands sync.Mutex    // a command is several writes
}

// Open starts an adapter and returns its disks, as scsi.Adapter.Open does.
func Open(d *pci.Device) ([]*scsi.Disk, error) {
	regs, err := registers(d)
	if err != nil {
		return nil, err
	}
	d.Reach()
	a := &adapter{device: d, regs: regs}
	_ = a.Stop() // the firmware has used it
	d.Enable()
	memory, err := d.DMA().Alloc(queueSize, 0)
	if err != nil {
		return nil, fmt.Errorf("%v: %w", d, err)
	}
	a.queue = newQueue(regs, memory)
	host := &scsi.Adapter{
		PCI: d, Device: a, Queues: []scsi.Queue{a.queue},
		Limits:  diskio.Limits{Slots: slots, Bytes: 1 << 20, Segments: maxSegments, Align: 1},
		Silence: a.silence, Free: func() { d.DMA().Free(memory) },
	}
	irqs, err := a.setUp(host)
	if err != nil {
		host.Silence()
		host.Free()
		return nil, err
	}
	disks, err := host.Open(irqs, a.acknowledge)
	if len(disks) > 0 {
		a.acknowledge() // the scan's completions
		a.unmask()
	}
	return disks, err
}

// registers maps the first BAR in memory space. VMware's adapter has I/O ports before it.
func registers(d *pci.Device) (pci.Registers, error) {
	for i := range 2 {
		if b, err := d.BAR(i); err == nil && !b.Ports && b.Size >= registersSize {
			return d.Registers(i)
		}
	}
	return nil, fmt.Errorf("%v: it has no memory-mapped registers with an address", d)
}

func (a *adapter) setUp(host *scsi.Adapter) ([]pci.Interrupt, error) {
	targets, reported := a.targets()
	if err := checkIOMMU(a.device, reported); err != nil {
		return nil, fmt.Errorf("%v: %w", a.device, err)
	}
	host.Targets = targets
	irqs, err := a.device.Interrupts(1)
	if err != nil {
		return nil, err
	}
	a.messages = a.device.Messages()
	if err := a.Start(); err != nil {
		return nil, fmt.Errorf("%v: %w", a.device, err)
	}
	return irqs, nil
}

// targets asks for the number of targets. The answer borrows the page of the rings' state.
func (a *adapter) targets() (n int, reported bool) {
	m := a.queue.memory
	defer clear(m.Bytes[:pageSize])
	page := &dma.View[controllerPage](m.Bytes)[0]
	page.hostStatus = hostInvalidParameter
	a.command(cmdConfig, uint32(m.Addr), uint32(m.Addr>>32), 0, configControllerAddress, configPageController, 0)
	if page.hostStatus != hostSuccess || page.scsiStatus != scsiproto.StatusGood {
		return defaultTargets, false
	}
	return int(page.phys), true
}

// command has been executed when it returns.
func (a *adapter) command(code uint32, data ...uint32) {
	a.commands.Lock()
	defer a.commands.Unlock()
	a.regs.Store32(regCommand, code)
	for _, word := range data {
		a.regs.Store32(regCommandData, word)
	}
}

// acknowledge lowers a shared interrupt line. Messages need no acknowledgement.
func (a *adapter) acknowledge() {
	if !a.messages {
		a.regs.Store32(regIntrStatus, a.regs.Load32(regIntrStatus))
	}
}

// unmask enables interrupts, now and after each reset. The scan polls.
func (a *adapter) unmask() {
	a.mask.Store(intrCompleted)
	a.regs.Store32(regIntrMask, intrCompleted)
}

func (a *adapter) silence() {
	_ = a.Stop()
	a.device.Disable()
	a.device.CloseInterrupts()
}

// Gone, Failed and Isolate implement diskio.Device.
func (a *adapter) Gone() bool   { return a.device.Gone() }
func (a *adapter) Failed() bool { return a.queue.corrupt.Load() }
func (a *adapter) Isolate()     { a.device.Isolate() }

// AbortCommand implements diskio.Device. The command then completes with hostAbortQueue.
func (a *adapter) AbortCommand(_, slot int) error {
	a.command(cmdAbort, uint32(contextOf(slot)), 0, a.queue.targets[slot].Load(), 0)
	return nil
}

// Stop implements diskio.Device. The completions that were in the ring stay valid.
func (a *adapter) Stop() error {
	a.regs.Store32(regIntrMask, 0)
	a.command(cmdAdapterReset)
	return nil
}

// Start implements diskio.Device.
func (a *adapter) Start() error {
	const requestPages, completionPages = slots * requestSize / pageSize, slots * completionSize / pageSize
	q := a.queue
	data := []uint32{requestPages, completionPages}
	addPages := func(at, used, entries int) {
		for i := range entries {
			var number uint64
			if i < used {
				number = (q.memory.Addr+uint64(at))/pageSize + uint64(i)
			}
			data = append(data, uint32(number), uint32(number>>32))
		}
	}
	addPages(0, 1, 1)
	addPages(requestsAt, requestPages, maxRingPages)
	addPages(completionsAt, completionPages, maxRingPages)
	a.command(cmdSetupRings, data...)
	if r, c := q.state.requestLog2.Load(), q.state.completionLog2.Load(); r != slotsLog2 || c != slotsLog2 {
		return errors.New("the adapter has not accepted its rings; if the machine has an IOMMU, try iommu=off")
	}
	a.regs.Store32(regIntrMask, a.mask.Load())
	return nil
}
