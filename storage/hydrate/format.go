package hydrate

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"ringo/storage/block"
)

const (
	magic   = "RINGOHYD"
	version = 1

	// pageSize is the unit in which the map is written. It suits both sector sizes.
	pageSize = 4096
	// The header is the first page. These are the offsets of its fields.
	checksumAt, versionAt, sizeAt, segmentAt, labelLengthAt, labelAt = 8, 12, 16, 24, 28, 32
	// MaxLabel is the most bytes in a label.
	MaxLabel = pageSize - labelAt

	// A record is one sector of 512 bytes, so a power cut leaves it old or new: words of bits, its number, a checksum.
	recordSize     = 512
	recordWords    = 63
	recordsPerPage = pageSize / recordSize
	pageWords      = recordsPerPage * recordWords

	// minSegment is what a backup stores as one chunk. A smaller segment would save no download.
	minSegment = 256 << 10
	// A larger volume gets larger segments instead of more, which bounds the map's memory and the time to read it.
	maxSegments = 1 << 24
	maxSegment  = 4 << 20
	// MaxSize is the size of the largest volume.
	MaxSize = maxSegments * maxSegment
)

// ErrBadMap means that a stored map cannot be used.
var ErrBadMap = errors.New("its map of restored ranges is damaged")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Header describes a map.
type Header struct {
	Size    uint64 // of the volume, in bytes
	Segment uint64 // bytes; a power of two
	Label   []byte // the caller's description of the source
}

func (h *Header) segments() uint64 { return (h.Size + h.Segment - 1) / h.Segment }

// pages is the number of pages behind the header.
func (h *Header) pages() uint64 { return (h.segments() + 64*pageWords - 1) / (64 * pageWords) }

// NewMap returns the content of the map disk for a volume whose segments are all missing. No sector of it behind the
// header is zero, so a thin pool allocates it at once, and a page that the disk has lost fails its checksum.
func NewMap(size uint64, label []byte) ([]byte, error) {
	h := Header{Size: size, Segment: minSegment, Label: label}
	for h.Segment < maxSegment && h.segments() > maxSegments {
		h.Segment *= 2
	}
	return h.newMap()
}

func (h *Header) newMap() ([]byte, error) {
	if err := h.check(); err != nil {
		return nil, err
	}
	content := make([]byte, (1+h.pages())*pageSize)
	copy(content, magic)
	binary.LittleEndian.PutUint32(content[versionAt:], version)
	binary.LittleEndian.PutUint64(content[sizeAt:], h.Size)
	binary.LittleEndian.PutUint32(content[segmentAt:], uint32(h.Segment))
	binary.LittleEndian.PutUint32(content[labelLengthAt:], uint32(len(h.Label)))
	copy(content[labelAt:], h.Label)
	binary.LittleEndian.PutUint32(content[checksumAt:], crc32.Checksum(content[versionAt:pageSize], castagnoli))

	var none [pageWords]uint64
	for page := range h.pages() {
		encodePage(content[(1+page)*pageSize:], page, none[:])
	}
	return content, nil
}

func (h *Header) check() error {
	switch {
	case h.Size == 0 || h.Size > MaxSize:
		return fmt.Errorf("size: found %d bytes, expected 1 to %d", h.Size, uint64(MaxSize))
	case h.Segment < pageSize || h.Segment > maxSegment || h.Segment&(h.Segment-1) != 0 || h.segments() > maxSegments:
		return fmt.Errorf("segment: %d bytes do not suit a volume of %d", h.Segment, h.Size)
	case len(h.Label) > MaxLabel:
		return fmt.Errorf("label: found %d bytes, expected at most %d", len(h.Label), MaxLabel)
	}
	return nil
}

// ReadHeader reads the header of a map disk.
func ReadHeader(d block.Disk) (Header, error) {
	page := make([]byte, pageSize)
	if err := block.ReadAt(d, page, 0); err != nil {
		return Header{}, err
	}
	if string(page[:len(magic)]) != magic || binary.LittleEndian.Uint32(page[checksumAt:]) != crc32.Checksum(page[versionAt:], castagnoli) {
		return Header{}, fmt.Errorf("%w: the header fails its checksum", ErrBadMap)
	}
	if found := binary.LittleEndian.Uint32(page[versionAt:]); found != version {
		return Header{}, fmt.Errorf("its map of restored ranges has version %d, and this release reads version %d", found, version)
	}
	length := binary.LittleEndian.Uint32(page[labelLengthAt:])
	if length > MaxLabel {
		return Header{}, fmt.Errorf("%w: its label has %d bytes", ErrBadMap, length)
	}
	h := Header{
		Size:    binary.LittleEndian.Uint64(page[sizeAt:]),
		Segment: uint64(binary.LittleEndian.Uint32(page[segmentAt:])),
		Label:   page[labelAt:][:length],
	}
	if err := h.check(); err != nil {
		return Header{}, fmt.Errorf("%w: %w", ErrBadMap, err)
	}
	return h, nil
}

// encodePage writes the records of a page, given its pageWords words.
func encodePage(to []byte, page uint64, words []uint64) {
	for i := range recordsPerPage {
		record := to[i*recordSize:][:0]
		for _, word := range words[i*recordWords:][:recordWords] {
			record = binary.LittleEndian.AppendUint64(record, word)
		}
		record = binary.LittleEndian.AppendUint32(record, uint32(page*recordsPerPage)+uint32(i))
		binary.LittleEndian.AppendUint32(record, crc32.Checksum(record, castagnoli))
	}
}

// decodePage is the inverse of encodePage.
func decodePage(words []uint64, page uint64, from []byte) error {
	for i := range recordsPerPage {
		record := from[i*recordSize:][:recordSize]
		number := uint32(page*recordsPerPage) + uint32(i)
		sum := crc32.Checksum(record[:recordSize-4], castagnoli)
		if binary.LittleEndian.Uint32(record[recordSize-8:]) != number || binary.LittleEndian.Uint32(record[recordSize-4:]) != sum {
			return fmt.Errorf("%w: record %d fails its checksum", ErrBadMap, number)
		}
		for j := range recordWords {
			words[i*recordWords+j] = binary.LittleEndian.Uint64(record[8*j:])
		}
	}
	return nil
}
