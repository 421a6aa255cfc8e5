package ahci

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringo/drivers/diskio"
	"ringo/drivers/pci"
	"ringo/internal/oplock"
	"ringo/storage/block"
)

// Class is the PCI class of AHCI host adapters.
const Class = 0x010601

// Adapter is a host adapter with its ports.
type Adapter struct {
	isolated  atomic.Bool // it is no bus master any more
	dev       *pci.Device
	regs      pci.Registers
	caps      uint32
	bays      [32]*bay // nil where it has no port
	found     []*Disk  // by Open
	attending sync.WaitGroup

	life     context.Context // ends with Close
	end      context.CancelFunc
	lost     chan struct{}
	markLost func() // closes lost, once

	ledBuffer  uint32       // offset among the registers; 0: none
	signalling oplock.Mutex // one LED message at a time
}

// Disk is a SATA disk.
type Disk struct {
	*diskio.Disk
	// Reset starts the disk's port anew. Requests notice nothing but time.
	Reset func() error
	// Port is the number of the adapter's port.
	Port int

	parkErr error

	id                         []byte     // as in port
	reading                    sync.Mutex // held by Health
	noAttributes, noStatistics bool       // the disk has refused them
}

// Close implements block.Disk. The disk writes its cache and goes to standby.
func (d *Disk) Close() error {
	return errors.Join(d.Disk.Close(), d.parkErr)
}

// Open starts an adapter and finds its disks. Disks that fail are left out. The adapter is then returned with an error
// that tells of them.
func Open(d *pci.Device) (*Adapter, error) {
	bar, err := d.BAR(5)
	if err != nil {
		return nil, err
	}
	regs, err := d.Registers(5)
	if err != nil {
		return nil, err
	}
	a := &Adapter{dev: d, regs: regs, lost: make(chan struct{})}
	a.markLost = sync.OnceFunc(func() { close(a.lost) })
	d.Reach()
	a.takeOver()
	if a.caps == ^uint32(0) {
		return nil, fmt.Errorf("%v does not answer", d)
	}
	a.stopPorts(bar.Size)
	d.Enable()
	a.ledBuffer = a.findLEDBuffer(bar.Size)
	irq, err := d.OneInterrupt()
	if err != nil {
		return nil, err
	}
	a.life, a.end = context.WithCancel(context.Background())
	err = a.findDisks(bar.Size)
	a.attending.Go(func() { a.attend(irq) })
	regs.Store32(regGHC, ghcAHCI|ghcIRQ)
	if err != nil {
		err = fmt.Errorf("%w; %w", err, pci.ErrPartly)
	}
	return a, err
}

// stopPorts ends what the firmware or the last start has left running, so that no port uses memory.
func (a *Adapter) stopPorts(size uint64) {
	for left := a.regs.Load32(regPorts); left != 0; left &= left - 1 {
		at := portBase + portBytes*uint32(bits.TrailingZeros32(left))
		if uint64(at+portBytes) > size {
			break
		}
		if p := (&port{regs: a.regs, at: at}); p.halt() == nil { // its bay reports a port that does not stop
			_ = p.stopReceiving()
		}
	}
}

// Disks returns the disks that Open has found, by port.
func (a *Adapter) Disks() []*Disk { return a.found }

// Watch tells w of all disks that have come and gone since Open, until Close. It is called at most once.
func (a *Adapter) Watch(w Watcher) {
	for _, b := range a.bays {
		if b != nil {
			b.watching = make(chan struct{})
			go b.watch(a.life, w)
		}
	}
}

// Lost returns a channel that is closed when Watch finds that the whole adapter has gone.
func (a *Adapter) Lost() <-chan struct{} { return a.lost }

// Close closes the disks, all at once, and releases the adapter. It is called once.
func (a *Adapter) Close() error {
	a.end()
	var errs [len(a.bays)]error
	var all sync.WaitGroup
	for i, b := range a.bays {
		if b != nil {
			all.Go(func() { errs[i] = b.close() })
		}
	}
	all.Wait()
	a.release()
	return errors.Join(errs[:]...)
}

func (a *Adapter) closing() bool { return a.life.Err() != nil }

// takeOver gets the adapter from the firmware, and silences it.
func (a *Adapter) takeOver() {
	if a.regs.Load32(regCAP2)&cap2Handoff != 0 {
		a.regs.Store32(regBOHC, a.regs.Load32(regBOHC)|bohcOS)
		for range 25 { // ms, after which the firmware has lost it
			if a.regs.Load32(regBOHC)&bohcBIOS == 0 {
				break
			}
			time.Sleep(time.Millisecond)
		}
	}
	a.regs.Store32(regGHC, ghcAHCI)
	a.caps = a.regs.Load32(regCAP)
}

// findDisks starts the ports that have a disk. size is the size of the adapter's registers.
func (a *Adapter) findDisks(size uint64) (problems error) {
	for left := a.regs.Load32(regPorts); left != 0; left &= left - 1 {
		i := bits.TrailingZeros32(left)
		if portBase+portBytes*uint64(i+1) > size {
			break
		}
		b := &bay{a: a, index: i, wake: make(chan struct{}, 1)}
		a.bays[i] = b
		if err := b.findAtBoot(); err != nil {
			problems = errors.Join(problems, fmt.Errorf("%v: %w", b, err))
		} else if b.disk != nil {
			a.found = append(a.found, b.disk)
		}
	}
	return problems
}

// gone also reports an adapter that has been reset, as after a loss of its link or its power.
func (a *Adapter) gone() bool { return a.isolated.Load() || a.dev.Gone() || !a.dev.DecodesMemory() }

// isolate ends the DMA of all ports, since they are one PCI function.
func (a *Adapter) isolate() {
	a.dev.Isolate()
	a.isolated.Store(true) // only now may the other ports end their requests
}

// mayHaveDisk rules out, without waiting, ports that are empty or have another kind of
// device. With staggered spin-up a port shows nothing until PxCMD.SUD is set.
func (a *Adapter) mayHaveDisk(p *port) bool {
	if a.caps&capStagger != 0 && p.load(regCMD)&cmdSpinUp == 0 {
		return true
	}
	sig := p.load(regSIG)
	return p.hasDevice() && sig != sigATAPI && sig != sigEnclosure
}

// identify reads what the disk says of itself.
func (p *port) identify(id []byte, limits *diskio.Limits, queueing bool) (block.Info, error) {
	i := block.Info{Model: text(id[54:94]), Serial: text(id[20:40]), Sector: 512}
	if word(id, 87)&0xc100 == 0x4100 { // the word is valid, and there is a world wide name
		i.WWN = fmt.Sprintf("%04x%04x%04x%04x", word(id, 108), word(id, 109), word(id, 110), word(id, 111))
	}
	if word(id, 83)&(1<<10) == 0 {
		return i, fmt.Errorf("%q has no 48-bit addresses", i.Model)
	}
	if sizes := word(id, 106); sizes>>14 == 1 {
		if sizes&(1<<12) != 0 {
			i.Sector = 2 * (uint32(word(id, 117)) | uint32(word(id, 118))<<16)
		}
		if sizes&(1<<13) != 0 {
			i.Physical = i.Sector << min(sizes&0xf, 12)
		}
	}
	i.Physical = max(i.Physical, i.Sector)
	if i.Sector != 512 && i.Sector != 4096 {
		return i, fmt.Errorf("%q has sectors of %d bytes", i.Model, i.Sector)
	}
	for w := range 3 {
		i.Size |= uint64(word(id, 100+w)) << (16 * w)
	}
	i.Size *= uint64(i.Sector)
	i.Cache = word(id, 85)&(1<<5) != 0
	quirks := quirksOf(id)
	if i.Discard = word(id, 169)&1 != 0 && quirks&noTrim == 0; i.Discard {
		limits.Discard = maxTrim * uint64(i.Sector) &^ 4095
	}
	if quirks&shortTrims != 0 {
		limits.Discard = min(limits.Discard, 128<<20)
	}
	if quirks&shortTransfers != 0 {
		limits.Bytes = 1024 * 512
	}
	if p.queueing = queueing && word(id, 76)&(1<<8) != 0; p.queueing {
		limits.Slots = min(limits.Slots, int(word(id, 75)&31)+1)
	}
	limits.FUA = quirks&noFUA == 0 && (p.queueing || word(id, 84)>>14 == 1 && word(id, 84)&(1<<6) != 0)
	return i, nil
}

// text gives a string of the identification, whose bytes are swapped in pairs.
func text(b []byte) string {
	s := make([]byte, len(b))
	for i := range b {
		s[i] = b[i^1]
	}
	return strings.TrimSpace(strings.Trim(string(s), "\x00"))
}

// attend serves the ports that have raised the interrupt.
func (a *Adapter) attend(irq pci.Interrupt) {
	pci.Attend(irq, func() (more bool) {
		who := a.regs.Load32(regIS)
		if who == 0 || who == ^uint32(0) && a.gone() {
			return false
		}
		a.serve(who) // which clears the ports' own registers
		a.regs.Store32(regIS, who)
		a.serve(who) // what has come between
		return true
	})
}

// serve takes in what has completed at some ports.
func (a *Adapter) serve(ports uint32) {
	for ; ports != 0; ports &= ports - 1 {
		if b := a.bays[bits.TrailingZeros32(ports)]; b != nil {
			b.interrupt()
		}
	}
}

// release ends what the adapter does and frees its memory. Its disks are closed.
func (a *Adapter) release() {
	a.regs.Store32(regGHC, ghcAHCI) // no interrupts
	a.dev.CloseInterrupts()
	a.attending.Wait()
	stopped := true
	for _, b := range a.bays {
		if b != nil && b.last != nil && !b.last.parked && b.last.quiesce() != nil {
			stopped = b.last.Stop() == nil && stopped
		}
	}
	a.dev.Isolate()
	if !stopped {
		a.dev.CutOff()
	}
	if !stopped && !a.dev.Gone() && a.dev.DecodesMemory() {
		return // it may still write, so the memory is lost
	}
	for _, b := range a.bays {
		if b != nil && b.block.Bytes != nil {
			a.dev.DMA().Free(b.block)
		}
	}
}
