package fwcfg

import (
	"encoding/binary"
	"maps"
	"slices"
	"sync"

	"ringo/devices"
	"ringo/memory"
)

// Numbered items.
const (
	itemSignature = 0x00
	itemFeatures  = 0x01
	itemCPUs      = 0x05
	itemMaxCPUs   = 0x0F
	itemDirectory = 0x19
	itemFirstFile = 0x20
)

// Limits of the files, which also bound the saved state.
const (
	maxFiles    = 32
	maxName     = 55
	MaxFileSize = 128 << 10
)

// Files are contents by name. They are not changed after they were handed over.
type Files = map[string][]byte

// Config is what the device needs of the machine.
type Config struct {
	Memory memory.Guest
	VCPUs  int // above each APIC ID that the machine can have
	// Present tells how many vCPUs it has now; nil means all.
	Present func() int
	// Late gives the final content of the files that LateNames lists. It is called once after
	// each Load, when the guest first selects one of them: by then firmware has configured PCI,
	// which the ACPI tables describe. Each file keeps its size, and is cut or padded to it.
	Late      func() Files
	LateNames []string
}

// Device is fw_cfg. It serves 12 ports.
type Device struct {
	devices.Passive
	cfg Config

	mu sync.Mutex
	state
}

type state struct {
	files    []file // by name
	final    bool   // Late was called
	selected uint16
	offset   uint32
	dmaHigh  uint32 // upper half of the next descriptor's address
}

type file struct {
	name    string
	content []byte
}

// New makes the device without files.
func New(c Config) *Device { return &Device{cfg: c} }

// Name is "fw-cfg".
func (d *Device) Name() string { return "fw-cfg" }

// Load replaces the files, before the guest boots.
func (d *Device) Load(files Files) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.state = state{}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		d.files = append(d.files, file{name, files[name]})
	}
}

// Reset selects the first item.
func (d *Device) Reset() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.selected, d.offset, d.dmaHigh = 0, 0, 0
}

// choose selects an item. mu is held.
func (d *Device) choose(item uint16) {
	d.selected, d.offset = item, 0
	if f := d.file(); d.final || f == nil || !slices.Contains(d.cfg.LateNames, f.name) {
		return
	}
	d.final = true
	late := d.cfg.Late()
	for i := range d.files {
		if f := &d.files[i]; late[f.name] != nil {
			f.content = make([]byte, len(f.content))
			copy(f.content, late[f.name])
		}
	}
}

// file is the selected one, or nil.
func (d *Device) file() *file {
	if i := int(d.selected) - itemFirstFile; i >= 0 && i < len(d.files) {
		return &d.files[i]
	}
	return nil
}

// content returns the data of the selected item, which is empty if the item does not exist.
func (d *Device) content() []byte {
	const traditional, dma = 1 << 0, 1 << 1
	switch d.selected {
	case itemSignature:
		return []byte(dmaSignature[:4])
	case itemFeatures:
		return binary.LittleEndian.AppendUint32(nil, traditional|dma)
	case itemCPUs:
		if d.cfg.Present != nil {
			return binary.LittleEndian.AppendUint16(nil, uint16(d.cfg.Present()))
		}
		fallthrough
	case itemMaxCPUs:
		return binary.LittleEndian.AppendUint16(nil, uint16(d.cfg.VCPUs))
	case itemDirectory:
		return d.directory()
	}
	if f := d.file(); f != nil {
		return f.content
	}
	return nil
}

func (d *Device) directory() []byte {
	const entrySize = 64
	b := make([]byte, 4+entrySize*len(d.files))
	binary.BigEndian.PutUint32(b, uint32(len(d.files)))
	for i, f := range d.files {
		entry := b[4+entrySize*i:][:entrySize]
		binary.BigEndian.PutUint32(entry, uint32(len(f.content)))
		binary.BigEndian.PutUint16(entry[4:], uint16(itemFirstFile+i))
		copy(entry[8:][:maxName], f.name)
	}
	return b
}

// take gives up to n bytes of the selected item and steps over them. mu is held.
func (d *Device) take(n uint32) []byte {
	rest := d.content()
	rest = rest[min(int(d.offset), len(rest)):]
	rest = rest[:min(int(n), len(rest))]
	d.offset += uint32(len(rest))
	return rest
}
