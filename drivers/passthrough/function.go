package passthrough

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"ringo/drivers/pci"
	"ringo/internal/passthrough"
)

// function implements passthrough.Function.
type function struct {
	*device
	a       *assignment
	request passthrough.Request

	kind      passthrough.Interrupts
	msix      *pci.MSIX
	counted   int // vectors, of Host.vectors
	attending sync.WaitGroup
}

// window is the part of a BAR that the host has mapped.
type window struct {
	pci.Registers
	size uint64
}

// mappedBytes of a BAR serve the accesses that exit. The guest reaches the rest of a larger one, such
// as a graphics card's memory, directly only.
const mappedBytes = 64 << 20

// mapBARs reads and maps the BARs, once.
func (d *device) mapBARs() error {
	table, tableEnd, hasTable := d.MSIXTable()
	for i := 0; i < len(d.bars); i++ {
		if d.bars[i].Size == 0 {
			b, err := d.BAR(i)
			if errors.Is(err, pci.ErrAbsent) {
				continue
			} else if err != nil {
				return err
			}
			n := min(b.Size, mappedBytes)
			if hasTable && i == table {
				n = min(max(n, tableEnd), b.Size, 1<<32-1)
			}
			regs, err := d.Map(b, uint32(n))
			if err != nil {
				return fmt.Errorf("%v: BAR %d: %w", d.Device, i, err)
			}
			d.bars[i], d.regs[i] = b, window{regs, n}
		}
		if d.bars[i].Wide {
			i++
		}
	}
	if hasTable && (table >= len(d.bars) || d.bars[table].Ports || d.regs[table].size < tableEnd) {
		return fmt.Errorf("%v: its MSI-X table lies outside its BARs", d.Device)
	}
	return nil
}

func (f *function) Info() passthrough.Info {
	i := passthrough.Info{
		Address: f.Address.String(), Slot: uint32(f.Segment)<<16 | uint32(f.Requester()&^7), Number: int(f.Function),
		Trusted: f.request.Trusted, ResetsAlone: f.resetsAlone(),
	}
	if f.virtual != nil { // it is a device of its own
		i.Slot, i.Number = i.Slot|uint32(f.Function), 0
	}
	for n, b := range f.bars {
		i.BARs[n] = passthrough.BAR{Start: b.Addr, Size: b.Size, IO: b.Ports, Wide: b.Wide, Prefetch: b.Prefetch}
	}
	return i
}

func (f *function) resetsAlone() bool {
	return !f.request.NoReset && (f.reset == passthrough.ResetFLR || f.reset == passthrough.ResetD3 || len(f.bus) == 1)
}

func (f *function) ReadConfig(off uint32, p []byte)  { read(f.Config, off, p) }
func (f *function) WriteConfig(off uint32, p []byte) { write(f.Config, off, p) }

func (f *function) ReadBAR(bar int, off uint64, p []byte) {
	if w := f.regs[bar]; off+uint64(len(p)) <= w.size {
		read(w, uint32(off), p)
		return
	}
	for i := range p {
		p[i] = 0xff
	}
}

func (f *function) WriteBAR(bar int, off uint64, p []byte) {
	if w := f.regs[bar]; off+uint64(len(p)) <= w.size {
		write(w, uint32(off), p)
	}
}

func read(r pci.Registers, off uint32, p []byte) {
	switch len(p) {
	case 1:
		p[0] = r.Load8(off)
	case 2:
		binary.LittleEndian.PutUint16(p, r.Load16(off))
	case 4:
		binary.LittleEndian.PutUint32(p, r.Load32(off))
	case 8:
		binary.LittleEndian.PutUint64(p, r.Load64(off))
	}
}

func write(r pci.Registers, off uint32, p []byte) {
	switch len(p) {
	case 1:
		r.Store8(off, p[0])
	case 2:
		r.Store16(off, binary.LittleEndian.Uint16(p))
	case 4:
		r.Store32(off, binary.LittleEndian.Uint32(p))
	case 8:
		r.Store64(off, binary.LittleEndian.Uint64(p))
	}
}

func (f *function) SetMaster(on bool) {
	if on {
		f.Enable()
	} else {
		f.Disable()
	}
}

func (f *function) Recover() bool {
	if f.virtual != nil || !f.Forgot(f.state) && (!f.Messages() || f.Gone() || f.MessagesEnabled()) {
		return false
	}
	f.Restore(f.state)
	_ = f.SetInterrupts(passthrough.NoInterrupts) // turning them off cannot fail
	return true
}

func (f *function) Tune(control, control2 uint16) {
	if f.virtual == nil { // a VF has the settings of its PF
		f.Device.Tune(f.state, control, control2)
	}
}

func (f *function) SetInterrupts(kind passthrough.Interrupts) (err error) {
	f.CloseInterrupts()
	f.attending.Wait()
	f.a.host.vectors.Add(-int64(f.counted))
	f.kind, f.msix, f.counted = kind, nil, 0
	if bar, _, ok := f.MSIXTable(); ok && kind == passthrough.MSIX && bar < len(f.regs) {
		f.msix, err = f.EnableMSIX(f.regs[bar])
	}
	return err
}

func (f *function) Connect(vector int, signal func()) error {
	h := f.a.host
	if !f.a.driverVM {
		if h.vectors.Add(1) > int64(h.cfg.Vectors) {
			h.vectors.Add(-1)
			return fmt.Errorf("%v: all %d interrupt vectors for VMs' devices are in use", f.Device, h.cfg.Vectors)
		}
		f.counted++
	}
	irq, err := f.interrupt(vector)
	if err != nil {
		return err
	}
	irq.(pci.Message).SetAssigned()
	f.attending.Go(func() {
		pci.Attend(irq, func() bool {
			signal()
			return false
		})
	})
	return nil
}

func (f *function) interrupt(vector int) (pci.Interrupt, error) {
	switch {
	case f.msix != nil:
		return f.msix.Connect(vector)
	case f.kind == passthrough.MSI && vector == 0 && f.Capability(pci.CapMSI) != 0:
		return f.OneInterrupt()
	}
	return nil, fmt.Errorf("%v: vector %d: %w", f.Device, vector, pci.ErrAbsent)
}

// stop ends the function's DMA and interrupts, and disables its virtual functions.
func (f *function) stop() {
	if f.family != nil {
		f.family.disable()
	}
	f.Drain()
	_ = f.SetInterrupts(passthrough.NoInterrupts) // which cannot fail
}

func (f *function) Reset() error {
	f.stop()
	switch {
	case !f.resetsAlone():
		return nil
	case f.reset == passthrough.ResetFLR:
		return f.FLR(f.state)
	case f.reset == passthrough.ResetD3:
		return f.ResetByD3(f.state)
	}
	return resetBus(f.bus)
}
