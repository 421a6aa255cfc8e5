package clusterpool

import (
	"sync"
	"time"

	"ringo/storage/catalog"
)

// silentSource is where a read of embedded volumes has timed out: at another node, or at a volume in one of its epochs.
type silentSource struct {
	node   string
	volume catalog.ID
	epoch  uint64
}

func (s silentSource) String() string {
	if s.node != "" {
		return "node " + s.node + " has that volume, and does not answer"
	}
	return "that volume could not be read in time"
}

// silence remembers such sources until silenceTime after the last timeout of any. So a list waits only once for each, however
// many there are. The zero value is ready for use by any goroutine.
type silence struct {
	mu      sync.Mutex
	sources map[silentSource]bool
	until   time.Time
}

// add notes that a read has timed out, which began at a time.
func (s *silence) add(source silentSource, began time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !began.Before(s.until) {
		s.sources = map[silentSource]bool{}
	}
	s.sources[source] = true
	s.until = time.Now().Add(silenceTime)
}

func (s *silence) has(source silentSource) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sources[source] && time.Now().Before(s.until)
}

// AskAgain has the next read of an embedded volume go to its source, even if that has just been silent. A list may go by
// the last timeout, but an operation must not fail for a fault that is over.
func (p *Pool) AskAgain(name string) {
	host, _ := p.manager.State().FindEmbedded(p.name, name)
	if host == nil {
		return
	}
	s := &p.manager.silent
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.sources, silentSource{volume: host.ID, epoch: host.Epoch})
	delete(s.sources, silentSource{node: host.Owner})
}
