package diskiotest

import (
	"ringo/devices"
	"ringo/memory"
)

// Function is a PCI function as its driver sees it. It has no state of its own.
type Function struct {
	Memory *memory.Space
	MMIO   *devices.Bus
	Config uint64 // the address of its configuration space
}

// Load reads n bytes of the MMIO bus.
func (f Function) Load(at uint64, n int) uint64 {
	p := make([]byte, n)
	f.MMIO.Read(at, p)
	return devices.Value(p)
}

// Store writes n bytes of the MMIO bus.
func (f Function) Store(at uint64, n int, v uint64) {
	p := make([]byte, n)
	devices.PutValue(p, v)
	f.MMIO.Write(at, p)
}

// BAR is the address of a memory BAR.
func (f Function) BAR(n int) uint64 {
	const wide = 4
	at := f.Config + 0x10 + 4*uint64(n)
	v := f.Load(at, 4)
	if v&wide != 0 {
		v |= f.Load(at+4, 4) << 32
	}
	return v &^ 0xF
}

// SetMaster enables the BARs, and sets or clears Bus Master Enable.
func (f Function) SetMaster(on bool) {
	command := uint64(2)
	if on {
		command |= 4
	}
	f.Store(f.Config+4, 2, command)
}

// EnableMessages turns MSI or MSI-X on, whichever the function has. The data of a message is the
// number of its vector.
func (f Function) EnableMessages() {
	const msi, msix, target = 0x05, 0x11, 0xFEE0_0000
	for next := f.Load(f.Config+0x34, 1); next != 0; next = f.Load(f.Config+next+1, 1) {
		switch at := f.Config + next; f.Load(at, 1) {
		case msi:
			f.Store(at+4, 4, target)
			f.Store(at+2, 2, 1)
		case msix:
			where := f.Load(at+4, 4)
			table := f.BAR(int(where&7)) + where&^7
			for n := range f.Load(at+2, 2)&0x7FF + 1 {
				f.Store(table+16*n, 8, target)
				f.Store(table+16*n+8, 8, n)
			}
			f.Store(at+2, 2, 1<<15)
		}
	}
}

// Put writes to RAM.
func (f Function) Put(at memory.GPA, p []byte) { must(f.Memory.WriteAt(p, at)) }

// Get reads RAM.
func (f Function) Get(at memory.GPA, n int) []byte {
	p := make([]byte, n)
	must(f.Memory.ReadAt(p, at))
	return p
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
