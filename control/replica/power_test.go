package replica_test

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
)

// powered is a disk that loses power at one of its flushes, and with it what was not flushed.
type powered struct {
	mu     sync.Mutex
	disk   *faulty.Disk
	left   int    // flushes until the cut; 0: there is none
	remain []byte // nil until the cut
	bad    uint64 // an offset that cannot be read until it is written; 0: there is none

	requests atomic.Int64
}

func (p *powered) restore(content []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.disk, p.left, p.remain = faulty.New(content, faulty.Options{}), 0, nil
}

func (p *powered) cutAt(flush int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.left = flush
}

func (p *powered) spoil(offset uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bad = offset
}

func (p *powered) afterCut() []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.remain
}

func (p *powered) Info() block.Info {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.disk.Info()
}

func (p *powered) Close() error { return nil }

func (p *powered) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		p.requests.Add(1)
		p.mu.Lock()
		if r.Op == block.Flush && p.left > 0 {
			p.left--
			if p.left == 0 {
				p.remain = p.disk.AfterCut()
			}
		}
		d, off, bad := p.disk, p.remain != nil, p.bad != 0 && p.bad-r.Offset < r.Length
		if bad && r.Op != block.Read {
			p.bad, bad = 0, false
		}
		p.mu.Unlock()
		if off {
			r.Finish(block.ErrGone, false)
		} else if bad {
			r.Finish(block.ErrMedium, false)
		} else {
			d.Submit(queue, []*block.Request{r})
		}
	}
}

func (p *powered) Abort(func(*block.Request) bool)           {}
func (p *powered) NextData(at uint64) (start, length uint64) { return block.AllData(p, at) }
func (p *powered) OnResize(func())                           {}

// restartAfterCut restarts a single node if its disk has lost power, and reports whether it has.
func (s *side) restartAfterCut() bool {
	content := s.disk.afterCut()
	s.disk.cutAt(0)
	if content == nil {
		return false
	}
	s.restart(content, nil)
	return true
}

// restart restarts a single node with a content of its pool's disk, and with other tables unless they are nil.
func (s *side) restart(content, tables []byte) {
	s.shutDown(tables)
	s.boot(content)
}

func (s *side) shutDown(tables []byte) {
	n := s.nodes[0]
	n.Close()
	n.Member().Close()
	store := n.Node.Config.Store()
	if tables != nil {
		store.SetTables(tables)
		require.NoError(s.t, store.Flush())
	}
	s.disk.restore(s.disk.disk.Content()) // for what the old node writes when it is closed
	require.NoError(s.t, n.Node.Close())
}

func (s *side) boot(content []byte) {
	s.disk.restore(content)
	s.nodes[0].Boot(nil)
	s.c = s.nodes[0].As("ann")
}

// powerOffFor lets time pass while single nodes are off. A simulated day of a running node takes seconds.
func powerOffFor(d time.Duration, sides ...*side) {
	for _, s := range sides {
		s.shutDown(nil)
	}
	time.Sleep(d)
	for _, s := range sides {
		s.boot(s.disk.disk.Content())
	}
}
