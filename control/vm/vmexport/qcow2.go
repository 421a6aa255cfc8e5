package vmexport

import (
	"encoding/binary"
	"io"
)

const (
	clusterBits = 16
	l2Length    = grainSize / 8
	refsLength  = grainSize / 2 // of a block of 16-bit reference counts
	// copied marks a cluster with one reference.
	copied = 1 << 63
)

// qcow2 appends each cluster and each L2 table, and then the other tables. The header is written last, so
// a file that was cut short is no image.
type qcow2 struct {
	to     io.WriterAt
	size   uint64
	end    uint64 // of the file
	l1, l2 []byte
	table  uint64 // the number of l2, which is nil while it is empty
}

// NewQcow2 begins an image of version 3.
func NewQcow2(to io.WriterAt, size uint64) *Image {
	return &Image{format: &qcow2{to: to, size: size, end: grainSize, l1: make([]byte, 8*units(size, l2Length*grainSize))}}
}

// add appends whole clusters, and returns their offset.
func (q *qcow2) add(data []byte) (at uint64, err error) {
	if rest := len(data) % grainSize; rest > 0 {
		data = append(data, make([]byte, grainSize-rest)...)
	}
	at, q.end = q.end, q.end+uint64(len(data))
	_, err = q.to.WriteAt(data, int64(at))
	return at, err
}

func (q *qcow2) grain(number uint64, data []byte) error {
	if number/l2Length != q.table {
		if err := q.flushL2(); err != nil {
			return err
		}
	}
	if q.l2 == nil {
		q.l2, q.table = make([]byte, grainSize), number/l2Length
	}
	at, err := q.add(data)
	binary.BigEndian.PutUint64(q.l2[number%l2Length*8:], at|copied)
	return err
}

func (q *qcow2) flushL2() error {
	if q.l2 == nil {
		return nil
	}
	at, err := q.add(q.l2)
	binary.BigEndian.PutUint64(q.l1[q.table*8:], at|copied)
	q.l2 = nil
	return err
}

func (q *qcow2) finish() error {
	if err := q.flushL2(); err != nil {
		return err
	}
	l1At, err := q.add(q.l1)
	if err != nil {
		return err
	}
	refsAt, refsClusters, err := q.addRefcounts()
	if err != nil {
		return err
	}
	h, be := make([]byte, 512), binary.BigEndian
	copy(h, "QFI\xfb")
	be.PutUint32(h[4:], 3)
	be.PutUint32(h[20:], clusterBits)
	be.PutUint64(h[24:], q.size)
	be.PutUint32(h[36:], uint32(len(q.l1)/8))
	be.PutUint64(h[40:], l1At)
	be.PutUint64(h[48:], refsAt)
	be.PutUint32(h[56:], uint32(refsClusters))
	be.PutUint32(h[96:], 4)    // refcount_order
	be.PutUint32(h[100:], 104) // header_length
	_, err = q.to.WriteAt(h, 0)
	return err
}

// addRefcounts gives each cluster of the file one reference, its own too, and returns where their table is.
func (q *qcow2) addRefcounts() (at, clusters uint64, err error) {
	var blocks, all uint64
	for need := q.end / grainSize; need > all; need = q.end/grainSize + blocks + clusters {
		all, blocks = need, units(need, refsLength)
		clusters = units(blocks*8, grainSize)
	}
	var table []byte
	for first := uint64(0); first < all; first += refsLength {
		block := make([]byte, grainSize)
		for i := range min(all-first, refsLength) {
			block[2*i+1] = 1
		}
		if at, err = q.add(block); err != nil {
			return 0, 0, err
		}
		table = binary.BigEndian.AppendUint64(table, at)
	}
	at, err = q.add(table)
	return at, clusters, err
}
