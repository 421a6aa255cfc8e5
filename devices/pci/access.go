package pci

import "ringo/devices"

// ECAMSize is how many bytes the configuration space of bus 0 takes.
const ECAMSize = Slots * perSlot * functionSize

// ECAM serves configuration space in memory. A bus without a bridge reads as ones.
func (r *Root) ECAM() Handler { return ecam{r} }

type ecam struct{ r *Root }

func (e ecam) Read(off uint64, p []byte) {
	for ; len(p) > 4; p, off = p[4:], off+4 {
		e.r.read(off, p[:4])
	}
	e.r.read(off, p)
}

func (e ecam) Write(off uint64, p []byte) {
	for ; len(p) > 4; p, off = p[4:], off+4 {
		e.r.write(off, p[:4])
	}
	e.r.write(off, p)
}

// find is the function whose register is at off of the ECAM window; nil if none
// is there or the access crosses a register of 4 bytes, which no bus carries.
func (r *Root) find(off uint64, n int) (f *Function, reg int) {
	if off&3+uint64(n) > 4 {
		return nil, 0
	}
	if f = r.functionAt(off / functionSize); f == nil || f.hidden {
		return nil, 0
	}
	return f, int(off % functionSize)
}

// read gives up to 4 bytes of configuration space; ones where nothing is.
func (r *Root) read(off uint64, p []byte) {
	r.mu.Lock()
	f, reg := r.find(off, len(p))
	if f == nil {
		r.mu.Unlock()
		devices.PutValue(p, ^uint64(0))
		return
	}
	if reg >= configSize && f.Physical == nil {
		r.mu.Unlock()
		clear(p)
		copy(p, f.Extended[min(reg-configSize, len(f.Extended)):])
		return
	}
	h, at := f.hookAt(reg)
	if h == nil {
		f.readConfig(reg, p)
	}
	r.mu.Unlock()
	if h != nil {
		h.Read(at, p)
	}
	f.accessed(reg)
}

// write changes up to 4 bytes of configuration space.
func (r *Root) write(off uint64, p []byte) {
	r.mu.Lock()
	f, reg := r.find(off, len(p))
	if f == nil || reg >= configSize && f.Physical == nil {
		r.mu.Unlock()
		return
	}
	if h, at := f.hookAt(reg); h != nil {
		r.mu.Unlock()
		h.Write(at, p)
		return
	}
	was := f.Master()
	changed := f.writeConfig(reg, p)
	if changed {
		if reg < regFree || f.devfn == 0 {
			r.remap()
		}
		f.follow()
	}
	r.mu.Unlock()
	if !was && f.Master() && f.OnMaster != nil {
		f.OnMaster()
	}
	f.accessed(reg)
	if changed && f.Physical != nil {
		f.Physical.OnChange()
	}
}

// PortsSize is how many ports Ports serves, from CF8H on.
const PortsSize = 8

// Ports of configuration mechanism #1, from CF8H.
const (
	portReset   = 1
	portData    = 4
	indexEnable = 1 << 31
	indexMask   = 0x80FF_FFFC
)

// Ports serves CONFIG_ADDRESS and CONFIG_DATA: PortsSize ports from CF8H. The
// one byte of the reset register in between, CF9H, goes to reset.
func (r *Root) Ports(reset Handler) Handler { return ports{r, reset} }

type ports struct {
	r     *Root
	reset Handler
}

// Read serves a port. Only 32-bit accesses reach CONFIG_ADDRESS. The reset
// register is one byte wide, and nobody holds those behind it.
func (x ports) Read(off uint64, p []byte) {
	at, ok := x.r.selected(off)
	switch {
	case off == portReset:
		devices.PutValue(p, ^uint64(0))
		x.reset.Read(0, p[:1])
	case off == 0 && len(p) == 4:
		x.r.mu.Lock()
		defer x.r.mu.Unlock()
		devices.PutValue(p, uint64(x.r.index))
	case off >= portData && ok:
		x.r.read(at, p)
	default:
		devices.PutValue(p, ^uint64(0))
	}
}

// Write serves a port.
func (x ports) Write(off uint64, p []byte) {
	at, ok := x.r.selected(off)
	switch {
	case off == portReset:
		x.reset.Write(0, p[:1])
	case off == 0 && len(p) == 4:
		x.r.mu.Lock()
		defer x.r.mu.Unlock()
		x.r.index = uint32(devices.Value(p)) & indexMask
	case off >= portData && ok:
		x.r.write(at, p)
	}
}

// selected is the place in the ECAM window that CONFIG_DATA stands for; false
// if CONFIG_ADDRESS is not enabled.
func (r *Root) selected(off uint64) (uint64, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	device := uint64(r.index>>8&0xFFFF) * functionSize
	return device + uint64(r.index&0xFC) + off&3, r.index&indexEnable != 0
}
