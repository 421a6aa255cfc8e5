package memserver

import (
	"maps"
	"time"
)

// dirtyPage is a page of a file whose content is only in the server's cache.
type dirtyPage struct {
	onDisk  []byte // nil for a hole
	saved   uint64 // the version that onDisk has
	version uint64 // of the page in the cache
}

// markDirty precedes an unstable write. It keeps what the disk has of the range's pages.
func (t *tree) markDirty(n *inode, offset uint64, count int) {
	t.version++
	for number := offset / pageSize; number*pageSize < offset+uint64(count); number++ {
		if n.dirty[number] == nil {
			n.dirty[number] = &dirtyPage{onDisk: n.pages[number], saved: t.version - 1}
		}
		n.dirty[number].version = t.version
	}
}

// markClean notes a stable write, which takes its whole pages to the disk.
func (n *inode) markClean(offset uint64, count int) {
	for number := offset / pageSize; number*pageSize < offset+uint64(count); number++ {
		delete(n.dirty, number)
	}
}

// commit makes stable what a file has in the cache now. A write that arrives meanwhile stays unstable.
func (s *Server) commit(n *inode) status {
	version := s.version
	content := make(map[uint64][]byte, len(n.dirty))
	for number := range n.dirty {
		content[number] = n.pages[number]
	}
	if !s.awaitDisk() {
		return errStale
	}
	maps.DeleteFunc(n.dirty, func(_ uint64, d *dirtyPage) bool { return d.version <= version })
	for number, page := range content {
		if d := n.dirty[number]; d != nil && d.saved < version {
			d.onDisk, d.saved = page, version
		}
	}
	return ok
}

// awaitDisk waits for a round of the disk that begins no earlier than now. The disk runs one round at a time, and all
// requests that wait share the next. It returns false if the server was stopped meanwhile.
func (s *Server) awaitDisk() bool {
	if s.o.StableTime == 0 {
		return true
	}
	now := time.Now()
	switch running := s.round.Add(s.o.StableTime); {
	case !s.round.Before(now):
	case running.After(now):
		s.round = running
	default:
		s.round = now
	}
	end := s.round.Add(s.o.StableTime)
	return s.unlocked(func() { time.Sleep(time.Until(end)) })
}

// LoseCache drops all data that is not stable, and changes the write verifier. Connections and sessions stay, as they
// do on Linux after a failed write-back.
func (s *Server) LoseCache() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.loseCache()
}

func (s *Server) loseCache() {
	s.verifier++
	for _, n := range s.inodes {
		for number, d := range n.dirty {
			n.pages[number] = d.onDisk
			if d.onDisk == nil {
				delete(n.pages, number)
				s.used -= pageSize
			}
		}
		clear(n.dirty)
	}
}
