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
// many there are, and a user's next attempt soon asks them again. The zero value is ready for use by any goroutine.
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
