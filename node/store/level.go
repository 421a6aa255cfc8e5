package store

import (
	"bytes"
	"cmp"

	"ringo/config/levels"
	"ringo/internal/release"
)

// unknownLevel is the stored level of a node that cannot read its node.state.
const unknownLevel = -1

// Level returns the release whose formats and features the node uses. A node without node.state cannot remember its
// level, and begins each start with the newest. A node that does not know its level uses the lowest, whose formats all
// releases read.
func (s *Store) Level() release.Level {
	return max(cmp.Or(release.Level(s.level.Load()), release.Newest), release.Level01)
}

// KnowsLevel is false if the node cannot read its node.state, and no cluster has told it the level.
func (s *Store) KnowsLevel() bool { return s.level.Load() != unknownLevel }

// SetLevel stores another level. The write that raises it to 0.5 also gives each VM of ringo.yaml its ID.
// A write that lowers it makes the IDs dormant.
func (s *Store) SetLevel(l release.Level) error { return s.setLevel(l, false) }

// FollowLevel sets the level of the node's cluster. It takes effect even if it cannot be stored, since the cluster
// keeps it too.
func (s *Store) FollowLevel(l release.Level) { _ = s.setLevel(l, true) }

func (s *Store) setLevel(l release.Level, evenUnstored bool) error {
	tx := s.config.Lock()
	defer tx.Unlock()
	ids := s.Identities()
	if l >= release.Level05 {
		ids = tx.assignIDs(s.claimingID)
	}
	table := newIdentityTable(l, ids, s.identityTable().dormant)
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.err
	if err == nil {
		err = s.writeWith(s.text, s.migrations, l, table)
	}
	if err != nil && !evenUnstored {
		return err
	}
	// A node that cannot read its settings has fallen back to its bundle, and does not know which VMs those are.
	if s.err == nil {
		s.identities.Store(table)
	}
	s.level.Store(int32(l))
	return err
}

// levelOf returns the level in a record, which may be nil. Releases up to 0.3 store none, and are told apart by what
// they have written: 0.1 writes no seal, and before 0.3 the key format came first.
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
