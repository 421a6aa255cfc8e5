package pci

import "math/bits"

// The expansion ROM's BAR.
const (
	regROM     = 0x30
	romEnable  = 1 << 0
	minROMSize = 2 << 10
)

func (f *Function) romSize() uint64 { return max(minROMSize, uint64(1)<<bits.Len(uint(len(f.ROM)-1))) }

func (f *Function) buildROM() {
	if len(f.ROM) > 0 {
		f.allow(regROM, ^uint32(f.romSize()-1)|romEnable)
	}
}

// wantedROM is where a function's ROM should answer.
func (r *Root) wantedROM(f *Function) window {
	if len(f.ROM) == 0 || f.get32(regROM)&romEnable == 0 || f.get16(regCommand)&commandMemory == 0 {
		return window{}
	}
	at := window{uint64(f.get32(regROM) &^ romEnable), f.romSize()}
	if !r.cfg.Low.holds(at.start, at.size) {
		return window{}
	}
	return at
}

// unmapMovedROM takes a ROM off the bus if it is not where it should be. mu is held.
func (r *Root) unmapMovedROM(f *Function) {
	if f.rom.size != 0 && f.rom != r.wantedROM(f) {
		_ = r.cfg.MMIO.Remove(f.rom.start) // only mapROM adds it
		f.rom = window{}
	}
}

func (r *Root) mapROM(f *Function) {
	if to := r.wantedROM(f); f.rom.size == 0 && to.size != 0 && r.cfg.MMIO.Add(f.Name, to.start, to.size, rom(f.ROM)) == nil {
		f.rom = to
	}
}

// rom serves the content of a ROM, and zeroes after it.
type rom []byte

func (c rom) Read(off uint64, p []byte) { clear(p[copy(p, c[min(off, uint64(len(c))):]):]) }

func (rom) Write(uint64, []byte) {}
