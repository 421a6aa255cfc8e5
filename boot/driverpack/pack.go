package driverpack

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
)

// Version is the format version of the packs that Write makes.
const Version = 1

// MaxSize is the size of a pack slot on a boot disk.
const MaxSize = 48 << 20

const (
	magic       = "Ringo drivers.\r\n"
	trailerSize = 16 + len(magic)
	maxManifest = 256 << 10
	maxFile     = 256 << 20
)

// ErrDamaged is part of the error for a pack that cannot be read.
var ErrDamaged = errors.New("the driver pack is damaged")

// Description is what a pack says of itself.
type Description struct {
	Release string `json:"release"` // of Linux
	Cmdline string `json:"cmdline"`
	// Drivers has the PCI IDs of each driver, such as "8086:10fb". "1000:" is all products of a vendor.
	Drivers map[string][]string `json:"drivers"`
}

type manifest struct {
	Description
	Kernel    extent `json:"kernel"`
	Initramfs extent `json:"initramfs"`
	// FileReader is absent in the packs of release 0.4 and earlier.
	FileReader *extent `json:"file-reader,omitempty"`
}

// extent locates a file in the pack.
type extent struct {
	Size   int64    `json:"size"`
	Bounds []uint32 `json:"bounds"` // the offset of each chunk, and the end of the last
}

// Pack is a driver pack that has been checked.
type Pack struct {
	manifest
	data []byte
}

// Split separates a pack from what it is appended to. pack is nil if there is none. A boot loader may
// append one to a bundle that has one already; the last counts.
func Split(data []byte) (before, pack []byte) {
	used := trimZeros(data)
	if len(used) < trailerSize || !bytes.HasSuffix(used, []byte(magic)) {
		return data, nil
	}
	start := max(len(used)-max(int(field(used, fieldSize)), trailerSize), 0)
	before = data[:start:start]
	if earlier := trimZeros(before); len(earlier) >= trailerSize && bytes.HasSuffix(earlier, []byte(magic)) {
		before = before[:max(len(earlier)-int(field(earlier, fieldSize)), 0)]
	}
	return before, used[start:]
}

func trimZeros(data []byte) []byte {
	for zeros := make([]byte, 4096); bytes.HasSuffix(data, zeros); {
		data = data[:len(data)-len(zeros)]
	}
	return bytes.TrimRight(data, "\x00")
}

// Fields of the trailer.
const (
	fieldSize = iota
	fieldManifestSize
	fieldSum
	fieldVersion
)

func field(pack []byte, i int) uint32 {
	return binary.LittleEndian.Uint32(pack[len(pack)-trailerSize+4*i:])
}

// Verify checks that a pack of any version is whole.
func Verify(data []byte) error {
	switch {
	case len(data) < trailerSize || !bytes.HasSuffix(data, []byte(magic)):
		return errors.New("this is not a driver pack, or not all of one")
	case int(field(data, fieldSize)) != len(data):
		return fmt.Errorf("%w: it has %d of its %d bytes", ErrDamaged, len(data), field(data, fieldSize))
	case crc32.ChecksumIEEE(data[:len(data)-trailerSize]) != field(data, fieldSum):
		return fmt.Errorf("%w: its checksum is wrong", ErrDamaged)
	}
	return nil
}

// Parse checks a pack. It keeps data, which must not change.
func Parse(data []byte) (*Pack, error) {
	if err := Verify(data); err != nil {
		return nil, err
	}
	if v := field(data, fieldVersion); v != Version {
		return nil, fmt.Errorf("the driver pack has version %d, and this Ringo reads version %d; use the pack of its release", v, Version)
	}
	body, manifestSize := data[:len(data)-trailerSize], int(field(data, fieldManifestSize))
	p := &Pack{data: data}
	at := len(body) - manifestSize
	if at < 0 || manifestSize > maxManifest || json.Unmarshal(body[at:], &p.manifest) != nil || !p.manifest.within(at) {
		return nil, fmt.Errorf("%w: its manifest is invalid", ErrDamaged)
	}
	return p, nil
}

func (m *manifest) within(end int) bool {
	return m.Kernel.within(end) && m.Initramfs.within(end) && (m.FileReader == nil || m.FileReader.within(end))
}

func (e *extent) within(end int) bool {
	return e.Size > 0 && e.Size <= maxFile && int64(len(e.Bounds)) == (e.Size+chunkSize-1)/chunkSize+1 &&
		slices.IsSorted(e.Bounds) && int(e.Bounds[len(e.Bounds)-1]) <= end
}

// Kernel opens the kernel.
func (p *Pack) Kernel() *File { return &File{data: p.data, extent: p.manifest.Kernel} }

// Initramfs opens the initramfs.
func (p *Pack) Initramfs() *File { return &File{data: p.data, extent: p.manifest.Initramfs} }

// FileReader opens the initramfs of the helper VM that reads guests' files. It returns nil if the pack has none.
func (p *Pack) FileReader() *File {
	if p.manifest.FileReader == nil {
		return nil
	}
	return &File{data: p.data, extent: *p.manifest.FileReader}
}

// Driver returns the name of a driver for a PCI device, or "".
func (p *Pack) Driver(vendor, product uint16) string {
	id := fmt.Sprintf("%04x:%04x", vendor, product)
	for _, name := range slices.Sorted(maps.Keys(p.Drivers)) {
		if slices.ContainsFunc(p.Drivers[name], func(prefix string) bool { return strings.HasPrefix(id, prefix) }) {
			return name
		}
	}
	return ""
}

// Write returns a new pack. fileReader may be nil.
func Write(d Description, notices, kernel, initramfs, fileReader []byte) ([]byte, error) {
	m, data := manifest{Description: d}, bytes.Clone(notices)
	m.Kernel, data = appendFile(data, kernel)
	m.Initramfs, data = appendFile(data, initramfs)
	if fileReader != nil {
		m.FileReader = new(extent)
		*m.FileReader, data = appendFile(data, fileReader)
	}
	text, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	data = append(data, text...)
	size := len(data) + trailerSize
	if size > MaxSize {
		return nil, fmt.Errorf("the driver pack has %d bytes, and a slot has %d", size, MaxSize)
	}
	for _, v := range []uint32{uint32(size), uint32(len(text)), crc32.ChecksumIEEE(data), Version} {
		data = binary.LittleEndian.AppendUint32(data, v)
	}
	return append(data, magic...), nil
}
