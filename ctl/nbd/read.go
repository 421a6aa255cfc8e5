package nbd

import (
	"context"
	"io"
	"sync"
)

// The limits of a readRun. Beyond them, a further worker gains more than a saved request.
const (
	maxRunBytes    = 8 << 20
	maxRunRequests = 256
)

// readRun is reads of consecutive ranges, which one call of the backend serves.
type readRun struct {
	mu       sync.Mutex
	requests []request
	length   uint64
	taken    bool // a worker has it, so it no longer changes
}

// join adds a read if it continues the run.
func (run *readRun) join(r request) bool {
	run.mu.Lock()
	defer run.mu.Unlock()
	full := run.length+uint64(r.length) > maxRunBytes || len(run.requests) == maxRunRequests
	if run.taken || full || r.offset != run.requests[0].offset+run.length {
		return false
	}
	run.requests = append(run.requests, r)
	run.length += uint64(r.length)
	return true
}

func (run *readRun) take() {
	run.mu.Lock()
	defer run.mu.Unlock()
	run.taken = true
}

func (t *transmission) queueRead(r request) {
	if t.lastRun != nil && t.lastRun.join(r) {
		return
	}
	run := &readRun{requests: []request{r}, length: uint64(r.length)}
	t.lastRun = run
	t.jobs <- func(context.Context) {
		run.take()
		t.serveReads(t.connected, run.requests)
	}
}

// serveReads answers consecutive reads. A range that cannot be read fails only its own request.
func (t *transmission) serveReads(ctx context.Context, requests []request) {
	buf := pieces.Get().(*piece)
	defer pieces.Put(buf)
	for len(requests) > 0 && !t.out.broken.Load() {
		answered, err := t.streamReads(ctx, requests, buf[:])
		requests = requests[answered:]
		if err != nil && len(requests) > 0 {
			t.fail(ctx, requests[0], err)
			requests = requests[1:]
		}
	}
}

// streamReads answers consecutive reads from one range of the backend, until that fails.
func (t *transmission) streamReads(ctx context.Context, requests []request, buf []byte) (answered int, err error) {
	first, last := requests[0], requests[len(requests)-1]
	data, err := t.export.Read(ctx, first.offset, last.offset+uint64(last.length)-first.offset)
	if err != nil {
		return 0, err
	}
	defer data.Close()
	send := t.sendSimple
	if t.out.structured {
		send = t.sendChunks
	}
	for i, r := range requests {
		if err := send(r, data, buf); err != nil || t.out.broken.Load() {
			return i, err
		}
	}
	return len(requests), nil
}

// sendChunks answers a read with a chunk for each piece. After an error the reply still lacks its last chunk.
func (t *transmission) sendChunks(r request, data io.Reader, buf []byte) error {
	end := r.offset + uint64(r.length)
	for at := r.offset; at < end; {
		p := buf[:min(uint64(len(buf)), end-at)]
		if _, err := io.ReadFull(data, p); err != nil {
			return err
		}
		next := at + uint64(len(p))
		t.out.chunk(r, chunkOffsetData, next == end, order.AppendUint64(nil, at), p)
		at = next
	}
	return nil
}

// sendSimple answers a read with a simple reply. Its header promises all the data. If a later piece fails, only the end
// of the connection can take that back.
func (t *transmission) sendSimple(r request, data io.Reader, buf []byte) error {
	left := int(r.length)
	p := buf[:min(len(buf), left)]
	if _, err := io.ReadFull(data, p); err != nil {
		return err
	}
	t.out.mu.Lock()
	defer t.out.mu.Unlock()
	t.out.sendLocked(simpleHeader(r, 0), p)
	for left -= len(p); left > 0; left -= len(p) {
		p = buf[:min(len(buf), left)]
		if _, err := io.ReadFull(data, p); err != nil {
			t.out.disconnect()
			return err
		}
		t.out.sendLocked(p)
	}
	return nil
}
