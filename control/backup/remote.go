package backup

import (
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/zstd"

	"ringo/internal/limits"
)

const (
	// RemoteHeap is the memory that a Remote uses at most, in bytes.
	RemoteHeap = 12 * chunkSize
	// batch is how many files a Remote asks for at once.
	batch = 16
)

// Fetch gets files of a folder by their names. It calls got for each in their order, and again for one
// whose reader has failed.
type Fetch func(names []string, got func(i int, content io.Reader) error) error

// Remote reads the disks of a backup whose folder is elsewhere, and checks all that it reads.
type Remote struct {
	fetch        Fetch
	decoder      *zstd.Decoder
	packed, data []byte
}

// NewRemote makes one.
func NewRemote(fetch Fetch) *Remote {
	return &Remote{fetch: fetch, decoder: newFileDecoder(1), packed: make([]byte, limits.BackupChunk), data: make([]byte, 0, chunkRoom)}
}

// Missing is the error of a Fetch for a file that the folder does not have.
func Missing(name string) error { return fmt.Errorf("%w: %s is missing", ErrDamaged, name) }

// Copy passes the chunks of a disk that are not zeroes to write, in ascending order.
func (r *Remote) Copy(d *Disk, write func(at uint64, data []byte) error) error {
	for n, s := range d.Index {
		if s == (Sum{}) {
			continue
		}
		var p page
		if err := r.read([]Sum{s}, pageSize, func(_ int, data []byte) error {
			p = slices.Clone(data)
			return nil
		}); err != nil {
			return err
		}
		var sums []Sum
		var offsets []uint64
		for i, at := uint64(0), uint64(n)*pageSpan; i < pageLength && at < d.Size; i, at = i+1, at+chunkSize {
			if s := *p.at(i); s != (Sum{}) {
				sums, offsets = append(sums, s), append(offsets, at)
			}
		}
		for some := range slices.Chunk(sums, batch) {
			err := r.read(some, chunkSize, func(i int, data []byte) error { return write(offsets[i], data[:min(chunkSize, d.Size-offsets[i])]) })
			if err != nil {
				return err
			}
			offsets = offsets[len(some):]
		}
	}
	return nil
}

// read passes chunks of a size to use.
func (r *Remote) read(sums []Sum, size int, use func(i int, data []byte) error) error {
	var names []string
	for _, s := range sums {
		names = append(names, s.path())
	}
	return r.fetch(names, func(i int, content io.Reader) (err error) {
		n := 0
		for n < len(r.packed) && err == nil { // a longer file has another checksum
			var more int
			more, err = content.Read(r.packed[n:])
			n += more
		}
		if err != nil && err != io.EOF {
			return err
		}
		data, err := sums[i].unpack(r.decoder, r.packed[:n], r.data)
		if err == nil {
			err = sums[i].checkSize(data, size)
		}
		if err != nil {
			return err
		}
		return use(i, data)
	})
}
