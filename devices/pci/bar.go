package pci

import (
	"fmt"
	"math/bits"
	"slices"

	"ringo/memory"
)

// buildBARs makes the BARs' flags, and the bits that show their size.
func (f *Function) buildBARs() error {
	for i := 0; i < len(f.BARs); i++ {
		b := &f.BARs[i]
		if b.Size == 0 {
			continue
		}
		if b.IO {
			if b.Size < 4 || b.Size > 256 || bits.OnesCount64(b.Size) != 1 || b.Wide || b.Handler == nil {
				return fmt.Errorf("%w: BAR %d of %d ports: give a handler and a power of two from 4 to 256", ErrFunction, i, b.Size)
			}
			f.allow(regBAR0+4*i, ^uint32(b.Size-1))
			f.put32(regBAR0+4*i, barIO)
			continue
		}
		wide := b.Wide && (i+1 == len(f.BARs) || f.BARs[i+1].Size != 0)
		if b.Size < 16 || bits.OnesCount64(b.Size) != 1 || wide || !b.Wide && b.Size > 1<<31 || (b.Handler == nil) == (b.Memory == nil) && f.Physical == nil {
			return fmt.Errorf("%w: BAR %d of %#x bytes: give a handler or memory, a power of two from 16 on, and a 64-bit one two places", ErrFunction, i, b.Size)
		}
		reg := regBAR0 + 4*i
		mask := ^(b.Size - 1)
		f.allow(reg, uint32(mask))
		flags := uint32(0)
		if b.Prefetch {
			flags |= barPrefetch
		}
		if b.Wide {
			flags |= barWide
			f.allow(reg+4, uint32(mask>>32))
			i++
		}
		f.put32(reg, flags)
	}
	return nil
}

// flags are the bits of the BAR's register that are no part of the address.
func (b *BAR) flags() uint32 {
	if b.IO {
		return barIOFlags
	}
	return barFlags
}

// address is what the BAR's register says.
func (f *Function) address(i int) uint64 {
	reg := regBAR0 + 4*i
	a := uint64(f.get32(reg) &^ f.BARs[i].flags())
	if f.BARs[i].Wide {
		a |= uint64(f.get32(reg+4)) << 32
	}
	return a
}

func (f *Function) setAddress(i int, a uint64) {
	reg := regBAR0 + 4*i
	f.put32(reg, uint32(a)|f.get32(reg)&f.BARs[i].flags())
	if f.BARs[i].Wide {
		f.put32(reg+4, uint32(a>>32))
	}
}

// Window is a range of guest-physical addresses, or of ports, for BARs.
type Window struct{ Start, Size uint64 }

// holds reports whether [a, a+n) is in the window.
func (w Window) holds(a, n uint64) bool {
	return a >= w.Start && n <= w.Size && a-w.Start <= w.Size-n
}

// place is a BAR that wants an address.
type place struct {
	f *Function
	i int
}

// assign gives every BAR an address, as firmware does. The largest come first,
// so that nothing is lost to alignment between them.
func (r *Root) assign() error {
	var all []place
	for _, f := range r.present {
		for i := range f.BARs {
			if f.BARs[i].Size != 0 {
				all = append(all, place{f, i})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b place) int {
		return bits.Len64(b.f.BARs[b.i].Size) - bits.Len64(a.f.BARs[a.i].Size)
	})
	low, high, ports := r.cfg.Low, r.cfg.High, r.cfg.Ports
	if q := r.cfg.Q35; q != nil { // BARs go above ECAM, where firmware puts them too
		above := q.ECAM + q35ECAMSize
		low = Window{above, low.Start + low.Size - above}
	}
	for _, p := range all {
		b := &p.f.BARs[p.i]
		windows := []*Window{&low}
		switch {
		case b.IO:
			windows = []*Window{&ports}
		case b.Wide && b.Prefetch:
			windows = []*Window{&high, &low}
		case b.Wide:
			windows = []*Window{&low, &high}
		}
		a, ok := uint64(0), false
		for i := 0; i < len(windows) && !ok; i++ {
			a, ok = windows[i].take(b.Size)
		}
		if !ok {
			return fmt.Errorf("%w: BAR %d of %s, %#x bytes: no room is left in the windows", ErrFunction, p.i, p.f.Name, b.Size)
		}
		p.f.setAddress(p.i, a)
	}
	return nil
}

// take cuts n bytes, aligned to n, off the window's start.
func (w *Window) take(n uint64) (uint64, bool) {
	a := (w.Start + n - 1) &^ (n - 1)
	if !w.holds(a, n) {
		return 0, false
	}
	w.Size -= a + n - w.Start
	w.Start = a + n
	return a, true
}

// remap puts the BARs on their buses where the registers say. A BAR outside
// of the windows, or on top of another, answers nowhere. mu is held.
func (r *Root) remap() {
	for _, f := range r.present {
		for i := range f.bars {
			if at := &f.bars[i]; at.size != 0 && *at != r.wanted(f, i) {
				r.unmap(&f.BARs[i], at.start)
				*at = window{}
			}
		}
		r.unmapMovedROM(f)
	}
	if r.cfg.Q35 != nil {
		r.remapECAM()
	}
	for _, f := range r.present {
		for i := range f.bars {
			if at, to := &f.bars[i], r.wanted(f, i); at.size == 0 && to.size != 0 && r.mapAt(f, &f.BARs[i], to) == nil {
				*at = to
			}
		}
		r.mapROM(f)
	}
}

func (r *Root) mapAt(f *Function, b *BAR, to window) error {
	switch {
	case b.Handler == nil:
		return b.Memory.MoveTo(memory.GPA(to.start))
	case b.IO:
		return r.cfg.PIO.Add(f.Name, to.start, to.size, b.Handler)
	}
	err := r.cfg.MMIO.Add(f.Name, to.start, to.size, b.Handler)
	if err == nil && b.Memory != nil {
		_ = b.Memory.MoveTo(memory.GPA(to.start)) // without it, the handler serves all accesses
	}
	return err
}

// unmap undoes mapAt. That cannot fail: only remap adds and removes the region, and an aperture
// consists of whole entries of the stage-2 table.
func (r *Root) unmap(b *BAR, start uint64) {
	if b.Memory != nil {
		_ = b.Memory.Hide()
	}
	switch {
	case b.Handler == nil:
	case b.IO:
		_ = r.cfg.PIO.Remove(start)
	default:
		_ = r.cfg.MMIO.Remove(start)
	}
}

// wanted is where a BAR should answer.
func (r *Root) wanted(f *Function, i int) window {
	b, a, command := &f.BARs[i], f.address(i), f.get16(regCommand)
	decoded := command&commandMemory != 0 && (r.cfg.Low.holds(a, b.Size) || r.cfg.High.holds(a, b.Size))
	if b.IO {
		decoded = command&commandIO != 0 && r.cfg.Ports.holds(a, b.Size)
	}
	if b.Size == 0 || !decoded {
		return window{}
	}
	return window{a, b.Size}
}
