package diskimage

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/flate"
	"io"

	"github.com/klauspost/compress/zstd"

	"ringo/storage/qcow2"
)

// qcow2Image follows the tables of an image, also of one that package qcow2 cannot use as a disk.
type qcow2Image struct {
	qcow2.Layout
	file File

	// For compressed clusters.
	input   *bufio.Reader
	deflate io.ReadCloser
	zstd    *zstd.Decoder
	cluster []byte
}

func openQcow2(f File) (*Image, error) {
	layout, err := qcow2.ReadLayout(f, f.size)
	if err != nil {
		return nil, err
	}
	if layout.Backing != "" {
		return nil, unsupported("the qcow2 image needs another, %q, as its backing file; merge them with: qemu-img convert -O qcow2 FILE disk.qcow2", layout.Backing)
	}
	return &Image{Size: layout.Size, walk: func(w *walker) error { return (&qcow2Image{Layout: layout, file: f}).walk(w) }}, nil
}

func (q *qcow2Image) walk(w *walker) error {
	perTable := q.Cluster / q.EntrySize
	return w.table(q.file, "its L1 table", q.L1Offset, units(q.Size, perTable*q.Cluster), 8, func(i uint64, entry []byte) error {
		table, err := q.Table(entry)
		if err != nil || table == 0 {
			return err
		}
		return w.table(q.file, "an L2 table", table, perTable, q.EntrySize, func(j uint64, entry []byte) error {
			if at := (i*perTable + j) * q.Cluster; at < q.Size {
				return q.report(w, entry, at)
			}
			return nil
		})
	})
}

// report reports the data of a cluster. Clusters may be shared, so none is claimed.
func (q *qcow2Image) report(w *walker, entry []byte, at uint64) error {
	c, err := q.Locate(entry)
	if err != nil {
		return err
	}
	if c.Compressed > 0 {
		if _, err := q.file.section("a compressed cluster", c.Offset, 1); err != nil {
			return err
		}
		return w.data(at, q.Cluster, func() (io.Reader, error) { return q.inflate(c.Offset, c.Compressed) })
	}
	if c.Allocated == 0 {
		return nil
	}
	sub := q.Cluster / qcow2.Subclusters
	return runs(qcow2.Subclusters, func(i uint64) bool { return c.Allocated>>i&1 != 0 }, func(first, count uint64) error {
		from := first * sub
		n := w.clamp(at+from, count*sub)
		if n == 0 {
			return nil
		}
		s, err := q.file.section("a cluster", c.Offset+from, n)
		if err != nil {
			return err
		}
		return w.plain(at+from, s)
	})
}

// inflate decompresses a cluster. Its size counts whole sectors, which the file need not have.
func (q *qcow2Image) inflate(offset, size uint64) (io.Reader, error) {
	if q.cluster == nil {
		q.cluster, q.input = make([]byte, q.Cluster), bufio.NewReaderSize(nil, 64<<10)
	}
	packed := &errorTrap{r: io.NewSectionReader(q.file, int64(offset), int64(size))}
	q.input.Reset(packed)
	r, err := q.decompressor()
	if err == nil {
		_, err = io.ReadFull(r, q.cluster)
	}
	if err != nil {
		_, cut := q.file.section("a compressed cluster", offset, size)
		return nil, cmp.Or(packed.err, cut, corrupt("the compressed cluster at %d: %v", offset, err))
	}
	return bytes.NewReader(q.cluster), nil
}

// decompressor starts to read the input.
func (q *qcow2Image) decompressor() (r io.Reader, err error) {
	switch {
	case q.zstd != nil:
		return q.zstd, q.zstd.Reset(q.input)
	case q.Zstd: // without concurrency it has no goroutine, and needs no Close
		q.zstd, err = zstd.NewReader(q.input, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(2<<20))
		return q.zstd, err
	case q.deflate != nil:
		return q.deflate, q.deflate.(flate.Resetter).Reset(q.input, nil)
	}
	q.deflate = flate.NewReader(q.input)
	return q.deflate, nil
}
