package pci

import (
	"fmt"
	"strconv"

	"ringo/snapshot"
)

var schema = snapshot.Schema{Name: "pci", Version: 1}

// state is version 1 of a function's saved state. The device's wish for an
// interrupt is here too, so that it need not be told again.
type state struct {
	config  [configSize]byte
	intx    bool
	vectors []vector
}

// Flags of a vector in the saved state.
const (
	flagMasked  = 1 << 0
	flagPending = 1 << 1
)

// Schema names the saved state.
func (r *Root) Schema() snapshot.Schema { return schema }

// Save writes the address register and the functions in the order of their
// slots.
func (r *Root) Save(e *snapshot.Encoder) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	e.Uint32("index", r.index)
	for i, f := range r.functions {
		if f != nil {
			e.Begin(slotName(i))
			f.save(e)
			e.End()
		}
	}
	return e.Err()
}

func slotName(devfn int) string {
	if devfn >= perBus {
		return fmt.Sprintf("bus%d.%s", devfn/perBus, slotName(devfn%perBus))
	}
	if devfn%perSlot == 0 {
		return "slot" + strconv.Itoa(devfn/perSlot)
	}
	return fmt.Sprintf("slot%d.%d", devfn/perSlot, devfn%perSlot)
}

func (f *Function) save(e *snapshot.Encoder) {
	e.Bytes("config", f.config[:])
	e.Bool("intx", f.intx.raised())
	f.msix.mu.Lock()
	defer f.msix.mu.Unlock()
	n := len(f.msix.vectors)
	addrs, data, flags := make([]uint64, n), make([]uint32, n), make([]byte, n)
	for i, v := range f.msix.vectors {
		addrs[i], data[i] = v.addr, v.data
		if v.masked {
			flags[i] |= flagMasked
		}
		if v.pending {
			flags[i] |= flagPending
		}
	}
	e.Uint64s("addresses", addrs)
	e.Uint32s("data", data)
	e.Bytes("flags", flags)
}

// Restore takes back a state of a root complex with the same functions.
func (r *Root) Restore(from snapshot.Schema, d *snapshot.Decoder) error {
	if err := from.Require(schema); err != nil {
		return err
	}
	index := d.Uint32("index")
	if index&^indexMask != 0 {
		d.Refuse("index", "%#x has bits that the register has not", index)
	}
	states := make([]*state, len(r.functions))
	for i, f := range r.functions {
		if f != nil {
			d.Begin(slotName(i))
			states[i] = f.load(d)
			d.End()
		}
	}
	if err := d.Done(); err != nil {
		return fmt.Errorf("%w: this VM must have the disks and NICs of the one that was saved", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.index = index
	for i, s := range states {
		if s != nil {
			r.functions[i].take(s)
		}
	}
	r.follow()
	return nil
}

// load reads a function's state. It refuses a state that was saved by a different function.
func (f *Function) load(d *snapshot.Decoder) *state {
	s := &state{vectors: make([]vector, len(f.msix.vectors))}
	config := d.Bytes("config", configSize)
	if d.Err() == nil && len(config) != configSize {
		d.Refuse("config", "%d bytes, want %d", len(config), configSize)
	}
	for i, v := range config {
		if own := f.config[i]; (v^own)&^f.writable[i] != 0 {
			d.Refuse("config", "byte %#x is %#x, but %s has %#x here: is it another device?", i, v, f.Name, own)
		}
	}
	copy(s.config[:], config)
	s.intx = d.Bool("intx")
	n := len(s.vectors)
	addrs, data := make([]uint64, n), make([]uint32, n)
	d.Uint64s("addresses", addrs)
	d.Uint32s("data", data)
	flags := d.Bytes("flags", n)
	if d.Err() == nil && len(flags) != n {
		d.Refuse("flags", "%d bytes, want %d", len(flags), n)
	}
	for i, b := range flags {
		s.vectors[i] = vector{addrs[i] &^ 3, data[i], b&flagMasked != 0, b&flagPending != 0}
	}
	return s
}

// take makes the state the function's own. The pin is driven by follow.
func (f *Function) take(s *state) {
	f.config = s.config
	f.msix.mu.Lock()
	f.msix.open = false // until follow
	copy(f.msix.vectors, s.vectors)
	f.msix.mu.Unlock()
	f.intx.pins.mu.Lock()
	f.intx.level = s.intx && f.Pin != 0
	f.intx.pins.mu.Unlock()
}
