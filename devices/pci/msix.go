package pci

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"sync"
	"sync/atomic"

	"ringo/devices"
)

// MaxVectors is how many MSI-X vectors a function can have.
const MaxVectors = 2048

// Message control register.
const (
	msixEnable       = 1 << 15
	msixFunctionMask = 1 << 14
)

// An entry of the table.
const (
	entrySize    = 16
	entryControl = 12 // vector control
	entryMasked  = 1
)

// vector is one entry of the table.
type vector struct {
	addr    uint64
	data    uint32
	masked  bool
	pending bool
}

// msix is a function's MSI-X table and pending bits. It is the Handler of the
// BAR that holds both: the table in its first half, the pending bits in the
// other, so that they share no page.
type msix struct {
	send    func(addr uint64, data uint32)
	half    uint64
	control int // message control's place in configuration space
	enabled atomic.Bool

	mu      sync.Mutex
	open    bool // enabled, no function mask, and the function is bus master
	vectors []vector
}

// buildMSIX makes the table and its BAR.
func (f *Function) buildMSIX() error {
	if f.Vectors == 0 {
		return nil
	}
	x := &f.msix
	if f.Physical != nil {
		x.half, x.vectors = physicalPBA, make([]vector, f.Vectors)
		x.reset()
		return nil
	}
	if f.Vectors < 0 || f.Vectors > MaxVectors || f.VectorBAR < 0 || f.VectorBAR >= len(f.BARs) || f.BARs[f.VectorBAR].Size != 0 {
		return fmt.Errorf("%w: %d MSI-X vectors in BAR %d: give up to %d, and a BAR that is free", ErrFunction, f.Vectors, f.VectorBAR, MaxVectors)
	}
	x.half = max(4096, uint64(1)<<bits.Len(uint(f.Vectors*entrySize-1)))
	x.vectors = make([]vector, f.Vectors)
	x.reset()
	f.BARs[f.VectorBAR] = BAR{Size: 2 * x.half, Handler: x}
	return nil
}

// capability returns where table and pending bits are.
func (x *msix) capability(bar int) Capability {
	body := binary.LittleEndian.AppendUint16(nil, uint16(len(x.vectors)-1))
	body = binary.LittleEndian.AppendUint32(body, uint32(bar))
	body = binary.LittleEndian.AppendUint32(body, uint32(x.half)|uint32(bar))
	return Capability{ID: capMSIX, Body: body, Writable: []byte{0, (msixEnable | msixFunctionMask) >> 8}}
}

// reset masks every vector.
func (x *msix) reset() {
	x.mu.Lock()
	defer x.mu.Unlock()
	for i := range x.vectors {
		x.vectors[i] = vector{masked: true}
	}
}

// MSIX reports whether the guest has turned MSI-X on; INTx is for when it has
// not.
func (f *Function) MSIX() bool { return f.msix.enabled.Load() }

// Signal sends the message of an MSI-X vector, or makes it pending while that
// is masked. A vector that does not exist has no message.
func (f *Function) Signal(n int) {
	x := &f.msix
	if uint(n) >= uint(len(x.vectors)) || !x.enabled.Load() {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock() // after a panic in the delivery, the vCPUs must still get to their end
	v := &x.vectors[n]
	v.pending = true
	x.deliver(v)
}

// deliver sends a vector's message if it is pending and nothing masks it. mu is
// held.
func (x *msix) deliver(v *vector) {
	if v.pending && !v.masked && x.open {
		v.pending = false
		x.send(v.addr, v.data)
	}
}

// set follows the registers: message control, and the command register's bus
// master bit.
func (x *msix) set(control uint16, master bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.enabled.Store(control&msixEnable != 0)
	x.open = control&(msixEnable|msixFunctionMask) == msixEnable && master
	for i := range x.vectors {
		x.deliver(&x.vectors[i])
	}
}

// Read serves the table and the pending bits, in accesses of 4 or 8 bytes as
// the specification has them; others read what is there.
func (x *msix) Read(off uint64, p []byte) {
	x.mu.Lock()
	defer x.mu.Unlock()
	var word [16]byte
	at := off &^ 7
	for i := range uint64(2) {
		binary.LittleEndian.PutUint64(word[8*i:], x.load(at+8*i))
	}
	copy(p, word[off-at:])
}

// load is the 8 bytes at off.
func (x *msix) load(off uint64) (v uint64) {
	if off >= x.half {
		first := (off - x.half) * 8
		for i := first; i < min(first+64, uint64(len(x.vectors))); i++ {
			if x.vectors[i].pending {
				v |= 1 << (i - first)
			}
		}
		return v
	}
	i := off / entrySize
	switch {
	case i >= uint64(len(x.vectors)):
		return 0
	case off%entrySize == 0:
		return x.vectors[i].addr
	}
	v = uint64(x.vectors[i].data)
	if x.vectors[i].masked {
		v |= entryMasked << 32
	}
	return v
}

// Write serves stores of whole, aligned words of 4 and 8 bytes into the table.
// Others have no effect, and so have those to the pending bits.
func (x *msix) Write(off uint64, p []byte) {
	if len(p)&3 != 0 || off%uint64(len(p)) != 0 {
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	for ; len(p) > 0; p, off = p[4:], off+4 {
		if i := off / entrySize; off < x.half && i < uint64(len(x.vectors)) {
			x.vectors[i].store(off%entrySize, uint32(devices.Value(p[:4])))
			x.deliver(&x.vectors[i])
		}
	}
}

// store changes one word of an entry.
func (v *vector) store(off uint64, w uint32) {
	switch off {
	case 0:
		v.addr = v.addr&^0xFFFF_FFFF | uint64(w&^3)
	case 4:
		v.addr = v.addr&0xFFFF_FFFF | uint64(w)<<32
	case 8:
		v.data = w
	case entryControl:
		v.masked = w&entryMasked != 0
	}
}
