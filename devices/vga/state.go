package vga

import (
	"strconv"

	"ringo/snapshot"
)

var schema = snapshot.Schema{Name: "vga", Version: 1}

// Schema names the saved state.
func (d *VGA) Schema() snapshot.Schema { return schema }

type field[T any] struct {
	name  string
	value T
}

// fields lists the state in its saved order, but for the DISPI registers.
func (s *state) fields() (bytes []field[*uint8], flags []field[*bool], arrays []field[[]uint8]) {
	bytes = []field[*uint8]{
		{"misc", &s.misc}, {"feature", &s.feature}, {"seq-index", &s.seqIndex}, {"gc-index", &s.gcIndex},
		{"crtc-index", &s.crtcIndex}, {"attr-index", &s.attrIndex}, {"dac-mask", &s.dacMask},
		{"dac-read", &s.dacRead}, {"dac-write", &s.dacWrite}, {"dac-component", &s.dacComponent},
	}
	flags = []field[*bool]{{"video-on", &s.videoOn}, {"attr-data", &s.attrData}, {"retrace", &s.retrace}, {"dac-reading", &s.dacReading}}
	arrays = []field[[]uint8]{
		{"seq", s.seq[:]}, {"gc", s.gc[:]}, {"crtc", s.crtc[:]}, {"attr", s.attr[:]}, {"dac", s.dac[:]}, {"latches", s.latches[:]},
	}
	return bytes, flags, arrays
}

// Save writes the registers.
func (d *VGA) Save(e *snapshot.Encoder) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	bytes, flags, arrays := d.fields()
	for _, f := range bytes {
		e.Uint8(f.name, *f.value)
	}
	for _, f := range flags {
		e.Bool(f.name, *f.value)
	}
	for _, f := range arrays {
		e.Bytes(f.name, f.value)
	}
	e.Uint16("vbe-index", d.vbeIndex)
	for i, v := range d.vbe[:vbeMemory] {
		e.Uint16("vbe"+strconv.Itoa(i), v)
	}
	return e.Err()
}

// Restore takes back a state.
func (d *VGA) Restore(from snapshot.Schema, in *snapshot.Decoder) error {
	if err := from.Require(schema); err != nil {
		return err
	}
	var s state
	bytes, flags, arrays := s.fields()
	for _, f := range bytes {
		*f.value = in.Uint8(f.name)
	}
	for _, f := range flags {
		*f.value = in.Bool(f.name)
	}
	for _, f := range arrays {
		if n := copy(f.value, in.Bytes(f.name, len(f.value))); n != len(f.value) {
			in.Refuse(f.name, "found %d registers, expected %d", n, len(f.value))
		}
	}
	s.vbeIndex = in.Uint16("vbe-index")
	for i := range vbeMemory {
		s.vbe[i] = in.Uint16("vbe" + strconv.Itoa(i))
	}
	if s.dacComponent > 2 {
		in.Refuse("dac-component", "found %d, expected 0 to 2", s.dacComponent)
	}
	clamped := s.vbe
	clamped.clamp()
	if clamped != s.vbe {
		in.Refuse("vbe", "the mode %v does not fit in video memory", s.vbe)
	}
	if err := in.Done(); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.state = s
	return nil
}
