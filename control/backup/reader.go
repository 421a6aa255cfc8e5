package backup

import (
	"io"
	"sync"
)

// Reader reads a disk of a backup, and checks all that it reads. Any goroutine may use it.
type Reader struct {
	chunks *chunks
	disk   *Disk

	mu          sync.Mutex // guards the caches
	page, chunk cached
}

type cached struct {
	sum  Sum
	data []byte
}

// Reader opens a disk.
func (f *Folder) Reader(d *Disk) *Reader { return &Reader{chunks: f.chunks, disk: d} }

func (r *Reader) get(c *cached, s Sum, size int) ([]byte, error) {
	if c.data == nil || c.sum != s {
		data, err := r.chunks.get(s, size)
		if err != nil {
			return nil, err
		}
		*c = cached{s, data}
	}
	return c.data, nil
}

func (r *Reader) sumAt(at uint64) (Sum, error) {
	p, err := r.get(&r.page, r.disk.Index[at/pageSpan], pageSize)
	if err != nil {
		return Sum{}, err
	}
	return *page(p).at(at % pageSpan / chunkSize), nil
}

// ReadAt implements io.ReaderAt.
func (r *Reader) ReadAt(p []byte, off int64) (n int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for n < len(p) {
		at := uint64(off) + uint64(n)
		if at >= r.disk.Size {
			return n, io.EOF
		}
		s, err := r.sumAt(at)
		if err != nil {
			return n, err
		}
		data, err := r.get(&r.chunk, s, chunkSize)
		if err != nil {
			return n, err
		}
		data = data[at%chunkSize:]
		n += copy(p[n:], data[:min(uint64(len(data)), r.disk.Size-at)])
	}
	return n, nil
}

// NextData returns the rest of the first chunk from at on that is not zeroes, as sparse.Mapped asks.
func (r *Reader) NextData(at uint64) (start, length uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for at < r.disk.Size {
		end := at - at%chunkSize + chunkSize
		if r.disk.Index[at/pageSpan] == (Sum{}) {
			end = at - at%pageSpan + pageSpan
		} else if s, err := r.sumAt(at); err != nil || s != (Sum{}) { // ReadAt reports the error
			return at, min(end, r.disk.Size) - at
		}
		at = end
	}
	return r.disk.Size, 0
}
