package vmgenid

import (
	"sync"

	"ringo/devices"
	"ringo/memory"
	"ringo/snapshot"
)

// ID is a generation ID.
type ID = [16]byte

// Device is the page with the ID.
type Device struct {
	devices.Passive
	space  *memory.Space
	at     memory.GPA
	notify func()

	mu sync.Mutex
	id ID
}

// New adds the page at an address. notify raises the device's general-purpose event.
func New(space *memory.Space, at memory.GPA, id ID, notify func()) (*Device, error) {
	err := space.AddSlot(memory.Slot{Name: "generation-id", GPA: at, Size: uint64(memory.Page4K), ReadOnly: true})
	if err != nil {
		return nil, err
	}
	return &Device{space: space, at: at, id: id, notify: notify}, nil
}

// Name is "vmgenid".
func (d *Device) Name() string { return "vmgenid" }

// Start writes the ID into the page.
func (d *Device) Start() error { return d.set(d.ID()) }

// Reset leaves the ID as it is.
func (d *Device) Reset() {}

// ID is the current generation.
func (d *Device) ID() ID {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.id
}

// Change begins another generation and tells the guest. No vCPU runs.
func (d *Device) Change(id ID) error {
	if err := d.set(id); err != nil {
		return err
	}
	d.notify()
	return nil
}

func (d *Device) set(id ID) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.id = id
	return d.space.WriteROM(id[:], d.at)
}

var schema = snapshot.Schema{Name: "vmgenid", Version: 1}

// Schema names the saved state.
func (d *Device) Schema() snapshot.Schema { return schema }

// Save writes the ID.
func (d *Device) Save(e *snapshot.Encoder) error {
	id := d.ID()
	e.Bytes("id", id[:])
	return e.Err()
}

// Restore takes back the ID.
func (d *Device) Restore(from snapshot.Schema, dec *snapshot.Decoder) error {
	if err := from.Require(schema); err != nil {
		return err
	}
	var id ID
	if n := copy(id[:], dec.Bytes("id", len(id))); dec.Err() == nil && n != len(id) {
		dec.Refuse("id", "%d bytes, want %d", n, len(id))
	}
	if err := dec.Done(); err != nil {
		return err
	}
	return d.set(id)
}
