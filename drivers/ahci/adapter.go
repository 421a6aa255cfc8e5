package ahci

import (
	"cmp"
	"errors"
	"fmt"
	"math/bits"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringo/drivers/diskio"
	"ringo/drivers/pci"
	"ringo/storage/block"
)

// Class is the PCI class of AHCI host adapters.
const Class = 0x010601

// adapter is a host adapter with its ports.
type adapter struct {
	isolated  atomic.Bool // it is no bus master any more
	dev       *pci.Device
	regs      pci.Registers
	caps      uint32
	ports     [32]*port
	open      atomic.Int32 // disks in use
	attending sync.WaitGroup
}

// Disk is a SATA disk.
type Disk struct {
	*diskio.Disk
	// Reset starts the disk's port anew. Requests notice nothing but time.
	Reset func() error

	parkErr error

	id                         []byte     // as in port
	reading                    sync.Mutex // held by Health
	noAttributes, noStatistics bool       // the disk has refused them
}

// Close implements block.Disk. The disk writes its cache and goes to standby.
func (d *Disk) Close() error {
	return errors.Join(d.Disk.Close(), d.parkErr)
}

// Open starts an adapter and gives its disks, by port. Disks that fail are left out,
// and the error tells of them.
func Open(d *pci.Device) ([]*Disk, error) {
	regs, err := d.Registers(5)
	if err != nil {
		return nil, err
	}
	a := &adapter{dev: d, regs: regs}
	d.Enable()
	a.takeOver()
	irq, err := d.OneInterrupt()
	if err != nil {
		return nil, err
	}
	disks, err := a.findDisks()
	if len(disks) == 0 {
		a.release()
		return nil, err
	}
	a.open.Store(int32(len(disks)))
	a.attending.Go(func() { a.attend(irq) })
	regs.Store32(regGHC, ghcAHCI|ghcIRQ)
	if err != nil {
		err = fmt.Errorf("%w; %w", err, pci.ErrPartly)
	}
	return disks, err
}

// takeOver gets the adapter from the firmware, and silences it.
func (a *adapter) takeOver() {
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

// findDisks starts the ports that have a disk.
func (a *adapter) findDisks() (disks []*Disk, problems error) {
	for left := a.regs.Load32(regPorts); left != 0; left &= left - 1 {
		i := bits.TrailingZeros32(left)
		p := &port{regs: a.regs, at: portBase + portBytes*uint32(i), mem: a.dev.DMA(), gone: a.gone, isolate: a.isolate}
		if !a.mayHaveDisk(p) {
			continue
		}
		name := fmt.Sprintf("%v port %d", a.dev.Address, i)
		a.ports[i] = p
		disk, err := a.start(p, name)
		if err != nil {
			problems = errors.Join(problems, fmt.Errorf("%s: %w", name, err))
		} else if disk != nil {
			disks = append(disks, disk)
		}
	}
	return disks, problems
}

func (a *adapter) gone() bool { return a.isolated.Load() || a.dev.Gone() }

// isolate ends the DMA of all ports, since they are one PCI function.
func (a *adapter) isolate() {
	a.dev.Disable()
	a.isolated.Store(true) // only now may the other ports end their requests
}

// mayHaveDisk rules out, without waiting, ports that are empty or have another kind of
// device. With staggered spin-up a port shows nothing until PxCMD.SUD is set.
func (a *adapter) mayHaveDisk(p *port) bool {
	if a.caps&capStagger != 0 && p.load(regCMD)&cmdSpinUp == 0 {
		return true
	}
	sig := p.load(regSIG)
	return p.load(regSSTS)&linkPresent != 0 && sig != sigATAPI && sig != sigEnclosure
}

// start makes a disk of a port, or gives nil if it has none.
func (a *adapter) start(p *port, name string) (*Disk, error) {
	limits := diskio.Limits{
		Slots: int(a.caps>>8&31) + 1, Bytes: 1 << 20, Segments: segments, Align: 2, Cut: 1 << 22,
		Reach: a.reach(),
	}
	var err error
	if p.block, err = p.mem.Alloc(allBytes, limits.Reach); err != nil {
		return nil, err
	}
	if disk, err := p.probe(); !disk {
		stuck := errors.Join(p.halt(), p.stopReceiving())
		p.parked = stuck == nil
		return nil, cmp.Or(err, stuck)
	}
	if p.id, err = p.own(ataIdentify, nil); err != nil {
		return nil, err
	}
	info, err := p.identify(p.id, &limits, a.queues(quirksOf(p.id)))
	if err != nil {
		return nil, err
	}
	if p.io, err = diskio.New(name, p, []diskio.Ring{p}, limits, p.mem); err != nil {
		return nil, err
	}
	p.resume()
	d := &Disk{Reset: p.io.Reset, id: p.id}
	d.Disk = p.io.NewDisk(name, 0, info, func() {
		d.parkErr = p.io.Shutdown(func() error { return p.park(info.Cache) })
		a.closed()
	})
	return d, nil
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
func (a *adapter) attend(irq pci.Interrupt) {
	pci.Attend(irq, func() (more bool) {
		who := a.regs.Load32(regIS)
		if who == 0 || who == ^uint32(0) && a.dev.Gone() {
			return false
		}
		a.serve(who) // which clears the ports' own registers
		a.regs.Store32(regIS, who)
		a.serve(who) // what has come between
		return true
	})
}

// serve takes in what has completed at some ports.
func (a *adapter) serve(ports uint32) {
	for ; ports != 0; ports &= ports - 1 {
		if p := a.ports[bits.TrailingZeros32(ports)]; p != nil && p.io != nil {
			p.io.Serve(0)
		}
	}
}

// closed counts the disks. The last one takes the adapter with it.
func (a *adapter) closed() {
	if a.open.Add(-1) == 0 {
		a.release()
	}
}

// release ends what the adapter does and frees its memory.
func (a *adapter) release() {
	a.regs.Store32(regGHC, ghcAHCI) // no interrupts
	a.dev.CloseInterrupts()
	a.attending.Wait()
	lost := false
	for _, p := range a.ports {
		if p != nil && !p.parked && !a.dev.Gone() {
			lost = p.Stop() != nil && !a.dev.Gone() || lost
		}
	}
	a.dev.Disable()
	for _, p := range a.ports {
		if p == nil || lost { // it may still write
			continue
		}
		if p.io != nil {
			p.io.Free()
		}
		if p.block.Bytes != nil {
			p.mem.Free(p.block)
		}
	}
}
