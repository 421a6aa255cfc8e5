package fwcfg

import (
	"bytes"

	"ringo/snapshot"
)

var schema = snapshot.Schema{Name: "fw-cfg", Version: 1}

// Schema names the saved state.
func (d *Device) Schema() snapshot.Schema { return schema }

// Save writes the position and the files: firmware may be in the middle of one that another
// build would make differently.
func (d *Device) Save(e *snapshot.Encoder) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	e.Uint16("selected", d.selected)
	e.Uint32("offset", d.offset)
	e.Uint32("dma-high", d.dmaHigh)
	e.Bool("final", d.final)
	e.Uint8("files", uint8(len(d.files)))
	for _, f := range d.files {
		e.String("name", f.name)
		e.Bytes("content", f.content)
	}
	return e.Err()
}

// Restore takes back a state.
func (d *Device) Restore(from snapshot.Schema, dec *snapshot.Decoder) error {
	if err := from.Require(schema); err != nil {
		return err
	}
	s := state{selected: dec.Uint16("selected"), offset: dec.Uint32("offset"), dmaHigh: dec.Uint32("dma-high"), final: dec.Bool("final")}
	n := dec.Uint8("files")
	if n > maxFiles {
		dec.Refuse("files", "%d; the device has at most %d", n, maxFiles)
	}
	for range min(n, maxFiles) {
		s.files = append(s.files, file{dec.String("name", maxName), bytes.Clone(dec.Bytes("content", MaxFileSize))})
	}
	if err := dec.Done(); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.state = s
	return nil
}
