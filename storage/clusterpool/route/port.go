package route

import (
	"context"

	"ringo/storage/block"
	"ringo/storage/catalog"
)

// Port is one user's access to a LUN. It implements block.Disk.
type Port struct {
	queue   *queue
	allowed func(*catalog.State) bool
	serves  catalog.Route // of the peer whose requests it forwards
	err     error         // why it takes no requests
	flying  int
	frozen  bool // it holds all requests but reads
	// written is the clock of the kept writes at the last write that it has forwarded into the LUN's cache.
	written uint64
}

// forwards reports whether the port serves a peer, which keeps its own writes.
func (p *Port) forwards() bool { return p.serves.Node != "" }

// Info implements block.Disk. It is zero before the first route.
func (p *Port) Info() block.Info {
	p.queue.mu.Lock()
	defer p.queue.mu.Unlock()
	return p.queue.info
}

// Submit implements block.Disk.
func (p *Port) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		p.queue.send(queue, p.wrap(r))
	}
}

func (p *Port) wrap(r *block.Request) *request {
	w := requests.Get().(*request)
	w.Request, w.original, w.port = *r, r, p
	w.Layer, w.Done, w.self[0] = nil, w, &w.Request
	w.FUA = w.FUA || w.Op == block.WriteZeroes // it has no data that could be kept
	return w
}

// Abort implements block.Disk for the requests that are held. One of them may be in doubt, but no
// later one is sent before its route is closed.
func (p *Port) Abort(mine func(*block.Request) bool) {
	p.queue.failHeld(func(w *request) error {
		if w.port == p && !w.replays && mine(w.original) {
			return block.ErrAborted
		}
		return nil
	})
}

// NextData implements block.Disk. It knows no holes.
func (p *Port) NextData(at uint64) (start, length uint64) { return block.AllData(p, at) }

// OnResize implements block.Disk. Users of a LUN take its size from the catalog.
func (p *Port) OnResize(func()) {}

// Close fails the held requests and all later ones. It does not wait for those in flight.
func (p *Port) Close() error {
	p.queue.mu.Lock()
	p.err = ErrRevoked
	p.queue.mu.Unlock()
	p.queue.revoke()
	return nil
}

// Freeze holds all requests but reads, until Thaw.
func (p *Port) Freeze() {
	p.queue.mu.Lock()
	defer p.queue.mu.Unlock()
	p.frozen = true
}

// Thaw ends Freeze.
func (p *Port) Thaw() {
	p.queue.mu.Lock()
	p.frozen = false
	p.queue.mu.Unlock()
	p.queue.retry()
}

// Settle returns when no write of a port that is frozen or closed can land any more. Kept writes could be repeated, so
// it has them flushed.
func (p *Port) Settle(ctx context.Context) error {
	q := p.queue
	events := q.events.Watch()
	defer events.Close()
	q.addSettling(1)
	defer q.addSettling(-1)
	for {
		q.mu.Lock()
		unflushed := q.kept.has(p)
		settled := p.flying == 0 && q.doubt == 0 && !unflushed
		q.mu.Unlock()
		if settled {
			return nil
		}
		if unflushed {
			q.requestFlush()
		}
		select {
		case <-events.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (q *queue) addSettling(n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.settling += n
}
