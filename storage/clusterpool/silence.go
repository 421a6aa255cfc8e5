package clusterpool

import (
	"maps"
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

// silence remembers such sources for silenceTime. The zero value is ready for use by any goroutine.
type silence struct {
	mu    sync.Mutex
	until map[silentSource]time.Time
}

func (s *silence) add(source silentSource) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if s.until == nil {
		s.until = map[silentSource]time.Time{}
	}
	maps.DeleteFunc(s.until, func(_ silentSource, until time.Time) bool { return now.After(until) })
	s.until[source] = now.Add(silenceTime)
}

func (s *silence) has(source silentSource) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Now().Before(s.until[source])
}
