package backup

import (
	"crypto/sha256"
	"io"
	"sync"
)

// Reader reads a disk of a backup, and checks all that it reads. Any goroutine may use it. It reads
// ahead, so it is fast in ascending order.
type Reader struct {
	chunks *chunks
	disk   *Disk

	mu          sync.Mutex // guards what follows
	page, chunk cached
	ahead       readAhead
}

type cached struct {
	sum  Sum
	data []byte
}

// Reader opens a disk.
func (f *Folder) Reader(d *Disk) *Reader { return &Reader{chunks: f.chunks, disk: d} }

func (r *Reader) sumAt(at uint64) (Sum, error) {
	if s := r.disk.Index[at/pageSpan]; r.page.data == nil || r.page.sum != s {
		data, err := r.chunks.get(s, pageSize)
		if err != nil {
			return Sum{}, err
		}
		r.page = cached{s, data}
	}
	return *page(r.page.data).at(at % pageSpan / chunkSize), nil
}

// chunkAt returns the chunk that has an offset. It is valid until the next call.
func (r *Reader) chunkAt(at uint64) ([]byte, error) {
	s, err := r.sumAt(at)
	switch {
	case err != nil:
		return nil, err
	case s == Sum{}:
		return zeroChunk()[:], nil
	case s == r.chunk.sum:
		return r.chunk.data, nil
	}
	r.ahead.recycle(r.chunk.data)
	r.chunk = cached{}
	chunks := (min(r.disk.Size-(at-at%pageSpan), pageSpan) + chunkSize - 1) / chunkSize
	data := r.ahead.take(r.chunks, r.page.data[:chunks*sha256.Size], at%pageSpan/chunkSize)
	if data == nil {
		if data, err = r.chunks.get(s, chunkSize); err != nil {
			return nil, err
		}
	}
	r.chunk = cached{s, data}
	return data, nil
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
		data, err := r.chunkAt(at)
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
