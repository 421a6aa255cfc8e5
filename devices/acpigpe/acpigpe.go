package acpigpe

import (
	"sync"

	"ringo/devices"
	"ringo/snapshot"
)

// Size is the length of the register block in bytes: the status register, then the enable register.
const Size = 16

// Block is the device. It serves Size ports.
type Block struct {
	devices.Passive

	mu             sync.Mutex
	sci            devices.Output
	status, enable uint64
}

// New makes a block that drives the level-triggered line sci.
func New(sci devices.Line) *Block { return &Block{sci: devices.NewOutput(sci)} }

// Name is "gpe".
func (b *Block) Name() string { return "gpe" }

// Raise makes event n pending.
func (b *Block) Raise(n int) { b.change(func() { b.status |= 1 << n }) }

// Reset clears both registers.
func (b *Block) Reset() { b.change(func() { b.status, b.enable = 0, 0 }) }

func (b *Block) change(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
	b.sci.Set(b.status&b.enable != 0)
}

// ReadReg reads one byte.
func (b *Block) ReadReg(off uint64) uint8 {
	b.mu.Lock()
	defer b.mu.Unlock()
	if off < Size/2 {
		return uint8(b.status >> (8 * off))
	}
	return uint8(b.enable >> (8 * (off - Size/2)))
}

// WriteReg writes one byte. A one clears a bit of the status.
func (b *Block) WriteReg(off uint64, v uint8) {
	shift := 8 * (off % (Size / 2))
	b.change(func() {
		if off < Size/2 {
			b.status &^= uint64(v) << shift
		} else {
			b.enable = b.enable&^(0xFF<<shift) | uint64(v)<<shift
		}
	})
}

var schema = snapshot.Schema{Name: "acpigpe", Version: 1}

// Schema names the saved state.
func (b *Block) Schema() snapshot.Schema { return schema }

// Save writes the registers.
func (b *Block) Save(e *snapshot.Encoder) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	e.Uint64("status", b.status)
	e.Uint64("enable", b.enable)
	return e.Err()
}

// Restore takes back a state and drives SCI as it says.
func (b *Block) Restore(from snapshot.Schema, d *snapshot.Decoder) error {
	if err := from.Require(schema); err != nil {
		return err
	}
	status, enable := d.Uint64("status"), d.Uint64("enable")
	if err := d.Done(); err != nil {
		return err
	}
	b.change(func() { b.status, b.enable = status, enable })
	return nil
}
