package repository

import (
	"context"
	"errors"
	"io"
	"slices"

	"ringo/control/backup"
	"ringo/internal/oplock"
	"ringo/internal/panics"
)

const (
	// cachedChunks is how many chunks a Reader keeps for scattered reads.
	cachedChunks = 16
	// denseMisses is after how many chunks in a row from one region a Reader downloads all of it.
	denseMisses = 6
	// cachedPages bounds the bytes of the pages that a Reader keeps beside the current one.
	cachedPages = 4 << 20
)

// Reader reads a disk of a backup, and authenticates all that it reads. Any goroutine may use it; reads
// take turns. A scattered read downloads the chunks that it needs. Ascending reads download whole regions,
// one ahead. A read that has failed may be repeated.
type Reader struct {
	ctx     context.Context
	fetcher *fetcher
	disk    *backup.Disk
	err     error // of the disk's name

	mu       oplock.Mutex // guards what follows
	pages    []cachedPage // the most recent last, like chunks
	chunks   []cachedChunk
	start    uint64  // of the current region
	region   *region // nil if there is none
	misses   int     // in that region
	current  *window // nil, or of that region or an earlier one
	ahead    *window
	position uint64 // where the last read has ended
}

type cachedPage struct {
	number uint64
	size   int
	*page
}

type cachedChunk struct {
	chunk
	data []byte
}

// window is the content of a whole region, which a goroutine downloads.
type window struct {
	start  uint64
	data   []byte
	cancel func()
	done   chan struct{}
	err    error
}

// Reader opens a disk of a backup. Its reads end with ctx, and it needs no Close.
func (r *Repository) Reader(ctx context.Context, b *backup.Backup, d *backup.Disk) *Reader {
	n, err := r.namespace(b.Name)
	return &Reader{ctx: ctx, fetcher: newFetcher(n), disk: d, err: err}
}

func (r *Reader) pageAt(at uint64) (*page, error) {
	number := at / pageSpan
	if i := slices.IndexFunc(r.pages, func(p cachedPage) bool { return p.number == number }); i >= 0 {
		p := r.pages[i]
		r.pages = append(slices.Delete(r.pages, i, i+1), p)
		return p.page, nil
	}
	total := 0
	for i, p := range slices.Backward(r.pages) {
		total += p.size
		if total > cachedPages {
			r.pages = slices.Delete(r.pages, 0, i+1)
			break
		}
	}
	p, err := r.fetcher.readPage(r.ctx, r.disk.Index[number])
	if err == nil {
		r.pages = append(r.pages, cachedPage{number, p.size() + 8<<10, p})
	}
	return p, err
}

// seek makes the region of an offset the current one.
func (r *Reader) seek(at uint64) error {
	start := at - at%regionSize
	if r.region != nil && r.start == start {
		return nil
	}
	p, err := r.pageAt(at)
	if err == nil {
		r.start, r.region, r.misses = start, p.region(int(at%pageSpan/regionSize)), 0
	}
	return err
}

// ReadAt implements io.ReaderAt.
func (r *Reader) ReadAt(p []byte, off int64) (n int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := errors.Join(r.err, r.ctx.Err()); err != nil {
		return 0, err
	}
	for n < len(p) {
		at := uint64(off) + uint64(n)
		if at >= r.disk.Size {
			return n, io.EOF
		}
		more, err := r.readSome(p[n:][:min(uint64(len(p)-n), regionSize-at%regionSize, r.disk.Size-at)], at)
		if err != nil {
			return n, err
		}
		n, r.position = n+more, at+uint64(more)
	}
	return n, nil
}

// readSome reads a part of a range that lies in one region.
func (r *Reader) readSome(p []byte, at uint64) (int, error) {
	if err := r.seek(at); err != nil {
		return 0, err
	}
	within := uint32(at - r.start)
	if w := r.window(at); w != nil {
		return copy(p, w.data[within:]), nil
	}
	e := extent{at: regionSize}
	if i := r.region.find(within); i < len(r.region.extents) {
		e = r.region.extents[i]
	}
	if e.at > within {
		p = p[:min(len(p), int(e.at-within))]
		clear(p)
		return len(p), nil
	}
	data, err := r.chunk(r.region.chunks[e.chunk])
	if err != nil {
		return 0, err
	}
	return copy(p, data[e.offset+within-e.at:e.offset+e.length]), nil
}

// chunk returns the data of a chunk. It is valid until the next call.
func (r *Reader) chunk(c chunk) ([]byte, error) {
	found := cachedChunk{chunk: c}
	if i := slices.IndexFunc(r.chunks, func(x cachedChunk) bool { return x.chunk == c }); i >= 0 {
		found = r.chunks[i]
		r.chunks = slices.Delete(r.chunks, i, i+1)
	} else {
		if len(r.chunks) == cachedChunks {
			found.data = r.chunks[0].data
			r.chunks = slices.Delete(r.chunks, 0, 1)
		}
		r.misses++
		err := r.fetcher.fetch(r.ctx, []chunk{c}, func(_ int, data []byte) { found.data = append(found.data[:0], data...) })
		if err != nil {
			return nil, err
		}
	}
	r.chunks = append(r.chunks, found)
	return found.data, nil
}

// window returns the content of the current region, or nil if its chunks are to be read one by one. That
// is also so after a failure, so that only the reads of a damaged chunk fail.
func (r *Reader) window(at uint64) *window {
	switch {
	case r.current != nil && r.current.start == r.start:
		if r.current.err != nil {
			return nil
		}
		return r.current
	case r.ahead != nil && r.ahead.start == r.start:
		r.current, r.ahead = r.ahead, r.current
	case r.misses >= denseMisses:
		r.current = r.load(r.current, r.start, r.region)
	default:
		return nil
	}
	<-r.current.done
	if r.current.err != nil {
		return nil
	}
	if at >= r.position {
		r.readAhead()
	}
	return r.current
}

// readAhead starts the download of the next region of the page that has data.
func (r *Reader) readAhead() {
	p, err := r.pageAt(r.start)
	for start := r.start + regionSize; err == nil && start%pageSpan != 0 && start < r.disk.Size; start += regionSize {
		if i := int(start % pageSpan / regionSize); len(p.regions[i]) > 0 {
			if r.ahead == nil || r.ahead.start != start {
				r.ahead = r.load(r.ahead, start, p.region(i))
			}
			return
		}
	}
}

// load starts the download of a region. It takes over the memory of an old window, which may be nil.
func (r *Reader) load(old *window, start uint64, content *region) *window {
	ctx, cancel := context.WithCancel(r.ctx)
	w := &window{start: start, cancel: cancel, done: make(chan struct{})}
	if old == nil {
		w.data = make([]byte, min(regionSize, r.disk.Size))
	} else {
		old.cancel()
		<-old.done
		w.data = old.data
	}
	panics.Go(func() {
		defer close(w.done)
		defer cancel()
		w.err = panics.Catch(func() error { return r.fill(ctx, w, content) })
	})
	return w
}

// fill downloads a region into a window.
func (r *Reader) fill(ctx context.Context, w *window, content *region) error {
	byChunk, at := make([][]extent, len(content.chunks)), uint32(0)
	for _, e := range content.extents {
		if e = e.cut(0, uint32(len(w.data))); e.length > 0 {
			clear(w.data[at:e.at])
			byChunk[e.chunk], at = append(byChunk[e.chunk], e), e.end()
		}
	}
	clear(w.data[at:])
	return r.fetcher.fetch(ctx, content.chunks, func(i int, data []byte) {
		for _, e := range byChunk[i] {
			copy(w.data[e.at:e.end()], data[e.offset:])
		}
	})
}

// NextData returns the first range from at on that is not zeroes, as sparse.Mapped asks. It ends with its region.
func (r *Reader) NextData(at uint64) (start, length uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for at < r.disk.Size {
		end := min(at-at%regionSize+regionSize, r.disk.Size)
		if r.disk.Index[at/pageSpan] == (backup.Sum{}) {
			at += pageSpan - at%pageSpan
			continue
		}
		if r.err != nil || r.seek(at) != nil { // ReadAt reports the error
			return at, end - at
		}
		extents := r.region.extents[r.region.find(uint32(at-r.start)):]
		if len(extents) == 0 || r.start+uint64(extents[0].at) >= end {
			at = end
			continue
		}
		start = max(at, r.start+uint64(extents[0].at))
		for len(extents) > 1 && extents[1].at == extents[0].end() {
			extents = extents[1:]
		}
		return start, min(end, r.start+uint64(extents[0].end())) - start
	}
	return r.disk.Size, 0
}
