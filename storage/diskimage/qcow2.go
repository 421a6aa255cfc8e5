package diskimage

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/flate"
	"io"

	"github.com/klauspost/compress/zstd"

	"ringo/internal/limits"
	"ringo/storage/qcow2"
)

const recentBits = 10

// qcow2Image follows the tables of an image, also of one that package qcow2 cannot use as a disk.
type qcow2Image struct {
	qcow2.Layout
	file File

	// For compressed clusters.
	input   *bufio.Reader
	deflate io.ReadCloser
	zstd    *zstd.Decoder
	cluster []byte
	recent  [1 << recentBits]uint64 // offsets of earlier ones, by a hash
}

func openQcow2(f File) (*Image, error) {
	layout, err := qcow2.ReadLayout(f, f.size)
	if err != nil {
		return nil, err
	}
	m := &Image{Size: layout.Size, walk: func(w *walker) error { return (&qcow2Image{Layout: layout, file: f}).walk(w) }}
	if layout.Backing != "" {
		m.parent = &parent{
			refusal: unsupported("the qcow2 image needs another, %s, as its backing file; merge them with: qemu-img convert -O qcow2 FILE disk.qcow2", limits.Quote(layout.Backing)),
			link: func() (link, error) {
				// A guest controls the content of a raw disk and could make it look like an image. So the parent's
				// format is never guessed from its content.
				return link{paths: []string{layout.Backing}, format: cmp.Or(Format(layout.BackingFormat), FormatOf(layout.Backing))}, nil
			},
		}
	}
	return m, nil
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

// report passes the data and the zeroes of a cluster to the walker. Without internal snapshots no two entries may point
// at the same cluster.
func (q *qcow2Image) report(w *walker, entry []byte, at uint64) error {
	c, err := q.Locate(entry)
	if err != nil {
		return err
	}
	if c.Compressed > 0 {
		return q.reportCompressed(w, c, at)
	}
	sub := q.Cluster / qcow2.Subclusters
	if c.Zeroes != 0 && w.zero != nil {
		err = runs(qcow2.Subclusters, func(i uint64) bool { return c.Zeroes>>i&1 != 0 }, func(first, count uint64) error {
			return w.zeroes(at+first*sub, count*sub)
		})
	}
	if err != nil || c.Allocated == 0 {
		return err
	}
	return runs(qcow2.Subclusters, func(i uint64) bool { return c.Allocated>>i&1 != 0 }, func(first, count uint64) error {
		from := first * sub
		n := w.clamp(at+from, count*sub)
		if n == 0 {
			return nil
		}
		s, err := w.claim(q.file, "a cluster", c.Offset+from, n)
		if err != nil {
			return err
		}
		return w.plain(at+from, s)
	})
}

// reportCompressed claims the least that a cluster can take, and inflate the rest: the size in its
// entry is rounded up, and includes the beginning of the next. One that is seen to be named again
// counts as if it were not compressed.
func (q *qcow2Image) reportCompressed(w *walker, c qcow2.Location, at uint64) error {
	if _, err := q.file.section("a compressed cluster", c.Offset, 1); err != nil {
		return err
	}
	n, slot := q.LeastCompressed, &q.recent[c.Offset*0x9e3779b97f4a7c15>>(64-recentBits)]
	if *slot == c.Offset {
		n = q.Cluster
	}
	*slot = c.Offset
	if err := w.take(n); err != nil {
		return err
	}
	var d *deflated
	if !q.Zstd {
		d = &deflated{
			size: q.Cluster, claim: func(used uint64) error { return q.claimRest(w, used) },
			locate: func() (File, error) {
				return q.file.section("a compressed cluster", c.Offset, min(c.Compressed, q.file.size-c.Offset))
			},
		}
	}
	return w.data(at, q.Cluster, d, func() (io.Reader, error) { return q.inflate(w, c.Offset, c.Compressed) })
}

// claimRest claims what reportCompressed has not, of a cluster that has taken so many bytes.
func (q *qcow2Image) claimRest(w *walker, used uint64) error {
	return w.take(used - min(used, q.LeastCompressed))
}

// inflate decompresses a cluster. Its size counts whole sectors, which the file need not have.
func (q *qcow2Image) inflate(w *walker, offset, size uint64) (io.Reader, error) {
	if q.cluster == nil {
		q.cluster, q.input = make([]byte, q.Cluster), bufio.NewReaderSize(nil, 64<<10)
	}
	section := io.NewSectionReader(q.file, int64(offset), int64(size))
	packed := &errorTrap{r: section}
	q.input.Reset(packed)
	r, err := q.decompressor()
	if err == nil {
		_, err = io.ReadFull(r, q.cluster)
	}
	if err != nil {
		_, cut := q.file.section("a compressed cluster", offset, size)
		return nil, cmp.Or(packed.err, cut, corrupt("the compressed cluster at %d: %v", offset, err))
	}
	read, _ := section.Seek(0, io.SeekCurrent) // it cannot fail
	return bytes.NewReader(q.cluster), q.claimRest(w, uint64(read)-uint64(q.input.Buffered()))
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
