package qcow2

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"ringo/api/errcode"
	"ringo/internal/limits"
	"ringo/storage/block"
)

// Errors of an image, which are wrapped with details.
var (
	ErrNoImage     = errcode.Fallback(errcode.Invalid.New("this is no qcow2 image", ""))
	ErrCorrupt     = errcode.Fallback(errcode.Invalid.New("the qcow2 image is corrupt", "check the image with qemu-img check"))
	ErrUnsupported = errcode.Fallback(errcode.Invalid.New("cannot use this qcow2 image", "convert the image with qemu-img convert -O raw"))
)

const (
	magic         = "QFI\xfb"
	lengthV2      = 72
	lengthV3      = 104
	maxTableBytes = limits.Qcow2Table // bytes of the L1 table, and of the refcount table
	extBacking    = 0xe2792aca
	extNames      = 0x6803f857
)

const compressionZstd = 1

// Offsets of the mutable fields of the header.
const (
	atRefcounts    = 48 // place of the table and its clusters
	atIncompatible = 72
	atAutoclear    = 88
)

// Incompatible features.
const (
	featureDirty = 1 << iota
	featureCorrupt
	featureExternal
	featureCompression
	featureExtended
	featuresKnown = featureDirty
)

// fields is the header as the disk has it, big-endian.
type fields struct {
	Magic                 [4]byte
	Version               uint32
	BackingOffset         uint64
	BackingSize           uint32
	ClusterBits           uint32
	Size                  uint64
	Encryption            uint32
	L1Size                uint32
	L1Offset              uint64
	RefcountOffset        uint64
	RefcountClusters      uint32
	Snapshots             uint32
	SnapshotsOffset       uint64
	Incompatible          uint64 // from here on version 3
	Compatible, Autoclear uint64
	RefcountOrder         uint32
	Length                uint32
}

// header is the parsed header with its extensions.
type header struct {
	fields
	backingName, backingFormat string
	names                      map[uint8]string // of incompatible features
	compression                uint8
}

func (h *header) cluster() uint64 { return 1 << h.ClusterBits }

// entrySize is the size of an L2 entry.
func (h *header) entrySize() uint64 {
	if h.Incompatible&featureExtended != 0 {
		return 16
	}
	return 8
}

// readHeader reads the first cluster, and refuses an image that cannot be used.
func readHeader(d block.Disk) (*header, error) {
	return parseHeader(d.Info(), featuresKnown, func(p []byte) error { return block.ReadAt(d, p, 0) })
}

// parseHeader parses a header, and calls read for the first bytes of the disk. known are the incompatible features that
// the caller handles.
func parseHeader(info block.Info, known uint64, read func([]byte) error) (*header, error) {
	first := make([]byte, min(info.Size, max(uint64(info.Sector), 512)))
	if len(first) < 512 {
		return nil, ErrNoImage
	}
	if err := read(first); err != nil {
		return nil, err
	}
	h := new(header)
	if err := binary.Read(bytes.NewReader(first), binary.BigEndian, &h.fields); err != nil {
		return nil, err
	}
	if string(h.Magic[:]) != magic {
		return nil, ErrNoImage
	}
	if h.Version != 2 && h.Version != 3 {
		return nil, fmt.Errorf("%w: it has version %d, and only 2 and 3 are known", ErrUnsupported, h.Version)
	}
	if h.ClusterBits < 9 || h.ClusterBits > 21 {
		return nil, fmt.Errorf("%w: clusters of 2^%d bytes", ErrCorrupt, h.ClusterBits)
	}
	if h.Version == 2 {
		h.Incompatible = 0
		h.Compatible = 0
		h.Autoclear = 0
		h.RefcountOrder = 4
		h.Length = lengthV2
	}
	all := make([]byte, min(info.Size, max(h.cluster(), uint64(info.Sector))))
	if err := read(all); err != nil {
		return nil, err
	}
	if err := h.readExtensions(all); err != nil {
		return nil, err
	}
	if err := h.refuse(known); err != nil {
		return nil, err
	}
	return h, h.check(info)
}

// readExtensions reads what follows the header in its cluster.
func (h *header) readExtensions(b []byte) error {
	if uint64(h.Length) > uint64(len(b)) || h.Version == 3 && h.Length < lengthV3 {
		return fmt.Errorf("%w: a header of %d bytes", ErrCorrupt, h.Length)
	}
	if h.BackingOffset != 0 {
		if h.BackingSize > 1023 || h.BackingOffset > uint64(len(b)) || uint64(h.BackingSize) > uint64(len(b))-h.BackingOffset {
			return fmt.Errorf("%w: the backing file's name has %d bytes at %d", ErrCorrupt, h.BackingSize, h.BackingOffset)
		}
		h.backingName = string(b[h.BackingOffset:][:h.BackingSize])
	}
	if h.Length > lengthV3 {
		h.compression = b[lengthV3]
	}
	h.names = map[uint8]string{}
	for rest := b[h.Length:]; len(rest) >= 8; {
		kind, size := binary.BigEndian.Uint32(rest), binary.BigEndian.Uint32(rest[4:])
		rest = rest[8:]
		if kind == 0 {
			return nil
		}
		if uint64(size) > uint64(len(rest)) {
			return fmt.Errorf("%w: a header extension of %d bytes", ErrCorrupt, size)
		}
		data := rest[:size]
		switch kind {
		case extBacking:
			h.backingFormat = string(data)
		case extNames:
			for ; len(data) >= 48; data = data[48:] {
				if data[0] == 0 {
					h.names[data[1]] = string(bytes.TrimRight(data[2:48], "\x00"))
				}
			}
		}
		rest = rest[min(uint64(len(rest)), (uint64(size)+7)/8*8):]
	}
	return nil
}

// withSnapshots can be added to the set of known features to accept internal snapshots. It is not a feature bit of the
// format.
const withSnapshots = 1 << 63

// refuse fails for an image that needs an unsupported feature.
func (h *header) refuse(known uint64) error {
	what := ""
	switch unknown := h.Incompatible &^ (known &^ withSnapshots); {
	case h.Encryption != 0:
		what = "it is encrypted"
	case h.Snapshots != 0 && known&withSnapshots == 0:
		what = fmt.Sprintf("it has %d internal snapshots", h.Snapshots)
	case unknown&featureCorrupt != 0:
		return fmt.Errorf("%w: it is marked so; qemu-img check -r all may repair it", ErrCorrupt)
	case unknown&featureExternal != 0:
		what = "its data is in an external file"
	case unknown&featureCompression != 0:
		what = "it is compressed by zstd"
	case unknown&featureExtended != 0:
		what = "it has extended L2 entries"
	case unknown != 0:
		for bit := range uint8(64) {
			if unknown>>bit&1 != 0 {
				what = fmt.Sprintf("it needs feature %d, %q", bit, h.names[bit])
			}
		}
	}
	if what == "" {
		return nil
	}
	return fmt.Errorf("%w: %s; qemu-img convert -O qcow2 makes one without", ErrUnsupported, what)
}

// check validates the offsets and sizes.
func (h *header) check(info block.Info) error {
	disk := info.Size
	covered := h.cluster() * (h.cluster() / h.entrySize()) // by an L1 entry
	inside := func(at, size uint64) bool { return at%h.cluster() == 0 && at != 0 && at < disk && size <= disk-at }
	need := h.Size / covered
	if h.Size%covered != 0 {
		need++
	}
	switch {
	case h.cluster() < uint64(info.Sector):
		return fmt.Errorf("%w: its clusters of %d bytes are smaller than the disk's sectors", ErrUnsupported, h.cluster())
	case h.Size%512 != 0 || h.Size > 1<<60:
		return fmt.Errorf("%w: a size of %d bytes", ErrCorrupt, h.Size)
	case max(need, uint64(h.RefcountClusters)*h.cluster()/8) > maxTableBytes/8:
		return fmt.Errorf("%w: its tables would take more than %d bytes of memory; qemu-img convert makes larger clusters", ErrUnsupported, maxTableBytes)
	case uint64(h.L1Size) < need || uint64(h.L1Size)*8 > maxTableBytes || h.L1Size > 0 && !inside(h.L1Offset, uint64(h.L1Size)*8):
		return fmt.Errorf("%w: an L1 table of %d entries at %d for %d bytes", ErrCorrupt, h.L1Size, h.L1Offset, h.Size)
	case h.RefcountOrder > 6:
		return fmt.Errorf("%w: refcounts of 2^%d bits", ErrCorrupt, h.RefcountOrder)
	case h.RefcountClusters == 0 || !inside(h.RefcountOffset, uint64(h.RefcountClusters)*h.cluster()):
		return fmt.Errorf("%w: a refcount table of %d clusters at %d", ErrCorrupt, h.RefcountClusters, h.RefcountOffset)
	}
	return nil
}
