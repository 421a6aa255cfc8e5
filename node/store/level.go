package store

import (
	"bytes"
	"cmp"

	"ringo/config/levels"
	"ringo/internal/release"
)

// Level is the release whose formats and features the node uses. One without node.state cannot remember it,
// and begins each start with the newest.
func (s *Store) Level() release.Level { return cmp.Or(release.Level(s.level.Load()), release.Newest) }

// SetLevel stores another level.
func (s *Store) SetLevel(l release.Level) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	last := s.level.Swap(int32(l))
	if err := s.write(s.text, s.migrations); err != nil {
		s.level.Store(last)
		return err
	}
	return nil
}

// FollowLevel takes the level of the node's cluster, even if it cannot be stored: the cluster keeps it too.
func (s *Store) FollowLevel(l release.Level) {
	if s.SetLevel(l) != nil {
		s.level.Store(int32(l))
	}
}

// levelOf returns the level in a record, which may be nil. Releases up to 0.3 store none, and are told apart by
// what they have written: 0.1 has no seal, and before 0.3 the format came first.
func (s *Store) levelOf(r *record) release.Level {
	switch {
	case r != nil && r.Level != 0:
		return min(r.Level, release.Newest)
	case r != nil && (r.Tables != "" || !bytes.HasPrefix(s.disk.Text(), []byte("format:"))):
		return release.Level03
	}
	level := release.Level01
	if r != nil && r.Seal != "" {
		level = release.Level02
	}
	return max(level, min(levels.Added(nil, s.bundle.Config()).Level, release.Level03)) // it has booted with that bundle
}
