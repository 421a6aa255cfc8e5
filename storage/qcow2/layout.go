package qcow2

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"strings"

	"ringo/storage/block"
)

// Subclusters is the number of parts of a cluster that an extended L2 entry describes.
const Subclusters = 32

// Layout is what a converter needs to follow the tables of a file. Unlike an Image, it may have
// extended L2 entries and clusters compressed by zstd.
type Layout struct {
	Size      uint64 // of the disk
	Cluster   uint64 // bytes
	L1Offset  uint64
	EntrySize uint64 // of L2 entries
	Zstd      bool   // instead of deflate
	// LeastCompressed is a size that no compressed cluster is below.
	LeastCompressed uint64
	Backing         string // the name of the backing file, if there is one
	BackingFormat   string // "" if the image does not say

	header *header
}

// ReadLayout reads the header of a file, and checks that the file contains its refcount structures. The layout
// describes the image's current state, and ignores internal snapshots.
func ReadLayout(file io.ReaderAt, length uint64) (Layout, error) {
	c := fileCheck{file: file, length: length}
	err := c.within("its header", 0, lengthV3)
	if err == nil {
		c.header, err = parseHeader(block.Info{Size: math.MaxInt64, Sector: 512}, featuresKnown|featureCompression|featureExtended|withSnapshots, c.readStart)
	}
	if err == nil {
		err = c.refcounts()
	}
	if err != nil {
		return Layout{}, err
	}
	h := c.header
	h.backingFormat = strings.Clone(h.backingFormat[:min(len(h.backingFormat), 32)])
	l := Layout{Size: h.Size, Cluster: h.cluster(), L1Offset: h.L1Offset, EntrySize: h.entrySize(), LeastCompressed: h.leastCompressed(), Backing: h.backingName, BackingFormat: h.backingFormat, header: h}
	if l.Zstd = h.Incompatible&featureCompression != 0; l.Zstd && h.compression != compressionZstd {
		return Layout{}, fmt.Errorf("%w: it has the unknown compression type %d", ErrUnsupported, h.compression)
	}
	return l, nil
}

// Table gives the offset of the L2 table that an L1 entry names; 0 if there is none.
func (l *Layout) Table(entry []byte) (uint64, error) {
	at := binary.BigEndian.Uint64(entry) & offsetMask
	return at, l.header.aligned("an L2 table", at)
}

// Location says where a file has the content of a cluster.
type Location struct {
	Offset uint64
	// Compressed is the most bytes that a compressed cluster takes; 0 for any other.
	Compressed uint64
	// Allocated has a bit for each subcluster with data, the first one lowest. Zeroes has a bit for each subcluster
	// that reads as zeroes. All other subclusters come from the backing file, or read as zeroes if there is none.
	Allocated, Zeroes uint32
}

// Locate decodes an L2 entry.
func (l *Layout) Locate(b []byte) (Location, error) {
	entry := binary.BigEndian.Uint64(b)
	if entry&flagCompressed != 0 {
		at, size := l.header.compressed(entry)
		return Location{Offset: at, Compressed: size}, nil
	}
	c := Location{Offset: entry & offsetMask}
	if l.EntrySize > 8 {
		c.Allocated = binary.BigEndian.Uint32(b[12:])
		if c.Zeroes = binary.BigEndian.Uint32(b[8:]); c.Zeroes&c.Allocated != 0 || c.Offset == 0 && c.Allocated != 0 {
			return c, fmt.Errorf("%w: the extended L2 entry %x", ErrCorrupt, b)
		}
	} else if kindOf(entry) == clusterData {
		c.Allocated = math.MaxUint32
	} else if kindOf(entry) == clusterZeroes {
		c.Zeroes = math.MaxUint32
	}
	if c.Allocated == 0 {
		return c, nil
	}
	return c, l.header.aligned("a cluster", c.Offset)
}
