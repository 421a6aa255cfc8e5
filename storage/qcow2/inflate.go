package qcow2

import (
	"bytes"
	"compress/flate"
	"fmt"
	"io"
)

// inflater keeps the last cluster that was decompressed, since reads are often
// smaller.
type inflater struct {
	entry uint64
	plain []byte
}

// compressed gives the place that an entry names. It need not fill sectors.
func (h *header) compressed(entry uint64) (at, size uint64) {
	bits := 62 - (h.ClusterBits - 8)
	at = entry & (1<<bits - 1)
	return at, (entry&(flagCompressed-1)>>bits+1)*512 - at%512
}

// leastCompressed returns a size that no compressed cluster is below. Deflate takes two bits for a
// match of 258 bytes, and zstd four bytes for a block of 128 KiB after a header of six.
func (h *header) leastCompressed() uint64 {
	if h.Incompatible&featureCompression != 0 {
		return 6 + 4*max(h.cluster()>>17, 1)
	}
	return max(h.cluster()/1032, 1)
}

// inflate gives the content of a compressed cluster.
func (m *Image) inflate(entry uint64) ([]byte, error) {
	if m.entry == entry {
		return m.plain, nil
	}
	at, size := m.compressed(entry)
	if at >= m.disk {
		return nil, fmt.Errorf("%w: a compressed cluster at %d", ErrCorrupt, at)
	}
	unit := uint64(m.below.Info().Sector)
	from := at / unit * unit
	packed, err := m.readMeta(from, min(at+size, m.disk)-from)
	if err != nil {
		return nil, err
	}
	if m.plain == nil {
		m.plain = make([]byte, m.cluster())
	}
	m.entry = 0
	r := flate.NewReader(bytes.NewReader(packed[at-from:]))
	if _, err := io.ReadFull(r, m.plain); err != nil {
		// Not wrapped: the end of this stream is not the end of the disk.
		return nil, fmt.Errorf("%w: the compressed cluster at %d: %v", ErrCorrupt, at, err)
	}
	m.entry = entry
	return m.plain, nil
}
