package readahead

import (
	"context"
	"io"
	"slices"
	"sync"
	"time"
)

const (
	chunkSize = 256 << 10
	// ahead is how many chunks are fetched in advance for a sequential reader.
	ahead     = 4
	maxChunks = ahead + 2
	// idleTime is how long after the last read the chunks are dropped.
	idleTime = 10 * time.Second
)

// HeapBytes is the most memory that a Reader uses.
const HeapBytes = maxChunks * chunkSize

// Fetch fills p from an offset of the file. It returns soon after ctx has ended. Several run at once.
type Fetch func(ctx context.Context, p []byte, at uint64) error

// Reader reads a file of a fixed size. One goroutine at a time may use it.
type Reader struct {
	size    uint64
	fetch   Fetch
	fetches sync.WaitGroup

	mu     sync.Mutex
	chunks []*chunk // the least recently used first
	idle   *time.Timer
	busy   bool
}

type chunk struct {
	index  uint64
	cancel context.CancelFunc
	done   chan struct{} // closed when data and err are set
	data   []byte
	err    error
}

// New makes a reader, which holds no memory until it is used.
func New(size uint64, fetch Fetch) *Reader { return &Reader{size: size, fetch: fetch} }

// ReadAt fills p. If ctx ends first, the fetches continue, so that the same read can succeed later.
func (r *Reader) ReadAt(ctx context.Context, p []byte, at uint64) error {
	if at > r.size || uint64(len(p)) > r.size-at {
		return io.ErrUnexpectedEOF
	}
	r.setBusy(true)
	defer r.setBusy(false)
	for len(p) > 0 {
		c := r.want(at / chunkSize)
		select {
		case <-c.done:
		case <-ctx.Done():
			return ctx.Err()
		}
		if c.err != nil {
			r.mu.Lock()
			r.trim(0) // other chunks may have failed too, and the cause may be temporary
			r.mu.Unlock()
			return c.err
		}
		n := copy(p, c.data[at%chunkSize:])
		p, at = p[n:], at+uint64(n)
	}
	return nil
}

// want returns a chunk, which may still be in flight. If the previous chunk is cached, the reader is sequential, and
// want also starts fetching the next chunks.
func (r *Reader) want(index uint64) *chunk {
	r.mu.Lock()
	defer r.mu.Unlock()
	sequential := r.find(index-1) >= 0
	c := r.use(index)
	for next := index + 1; sequential && next <= index+ahead && next*chunkSize < r.size; next++ {
		r.use(next)
	}
	r.trim(maxChunks)
	return c
}

func (r *Reader) find(index uint64) int {
	return slices.IndexFunc(r.chunks, func(c *chunk) bool { return c.index == index })
}

// use makes a chunk the most recently used, and begins to fetch it if it is new.
func (r *Reader) use(index uint64) *chunk {
	if i := r.find(index); i >= 0 {
		c := r.chunks[i]
		r.chunks = append(slices.Delete(r.chunks, i, i+1), c)
		return c
	}
	ctx, cancel := context.WithCancel(context.Background())
	c := &chunk{index: index, cancel: cancel, done: make(chan struct{})}
	r.chunks = append(r.chunks, c)
	r.fetches.Go(func() {
		defer close(c.done)
		c.data = make([]byte, min(chunkSize, r.size-index*chunkSize))
		c.err = r.fetch(ctx, c.data, index*chunkSize)
	})
	return c
}

// trim drops all but the n most recently used chunks.
func (r *Reader) trim(n int) {
	surplus := max(0, len(r.chunks)-n)
	for _, c := range r.chunks[:surplus] {
		c.cancel()
	}
	r.chunks = slices.Delete(r.chunks, 0, surplus)
}

func (r *Reader) setBusy(busy bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.busy = busy
	switch {
	case busy:
	case r.idle != nil:
		r.idle.Reset(idleTime)
	default:
		r.idle = time.AfterFunc(idleTime, r.dropIfIdle)
	}
}

func (r *Reader) dropIfIdle() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.busy {
		r.trim(0)
	}
}

// Close ends the fetches, and waits for them.
func (r *Reader) Close() {
	r.mu.Lock()
	r.trim(0)
	if r.idle != nil {
		r.idle.Stop()
	}
	r.mu.Unlock()
	r.fetches.Wait()
}
