package nbdbridge

import (
	"io"
	"sync"
	"time"
)

// stallTime is how long a read keeps its connection to the node while its NBD client takes no data.
const stallTime = 2 * time.Second

// rangeOpener returns a reader of some bytes of a disk.
type rangeOpener func(offset, length uint64) (io.ReadCloser, error)

// yieldingReader reads a range. Once it stalls, it ends its request, and later asks for the rest. The connections to the
// node are few, so a client that pauses would otherwise stop all others.
type yieldingReader struct {
	open    rangeOpener
	stalled *time.Timer

	mu      sync.Mutex // guards the fields below; held during a read
	at, end uint64
	request io.ReadCloser // nil after a stall
}

func openYielding(open rangeOpener, offset, length uint64) (io.ReadCloser, error) {
	request, err := open(offset, length)
	if err != nil {
		return nil, err
	}
	r := &yieldingReader{open: open, at: offset, end: offset + length, request: request}
	r.stalled = time.AfterFunc(stallTime, func() { _ = r.yield() }) // nobody waits for its result
	return r, nil
}

// Read implements io.Reader.
func (r *yieldingReader) Read(p []byte) (int, error) {
	r.stalled.Stop() // a node that is slow is no reason to ask it again
	defer r.stalled.Reset(stallTime)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.at == r.end {
		return 0, io.EOF
	}
	if r.request == nil {
		request, err := r.open(r.at, r.end-r.at)
		if err != nil {
			return 0, err
		}
		r.request = request
	}
	n, err := r.request.Read(p)
	r.at += uint64(n)
	return n, err
}

// Close implements io.Closer.
func (r *yieldingReader) Close() error {
	r.stalled.Stop()
	return r.yield()
}

func (r *yieldingReader) yield() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	request := r.request
	if request == nil {
		return nil
	}
	r.request = nil
	return request.Close()
}
