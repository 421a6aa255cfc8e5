package store

import (
	"encoding/json"
	"fmt"
	"math"

	"ringo/api/keys"
	"ringo/storage/state"
)

// accessRecord has the changes of users, tokens and certificates since the node's bundle was made.
type accessRecord struct {
	Installation string `json:"installation"`
	keys.Directory
}

// Access returns the stored changes of the user directory. Changes that were made under another installation do not
// count: a new key folder ends all access by the old one.
func (s *Store) Access(k *keys.Node) (keys.Directory, error) {
	var r accessRecord
	text := s.accessText()
	if text == "" {
		return keys.Directory{}, nil
	}
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return keys.Directory{}, fmt.Errorf("%w: users: %w", ErrUnusable, err)
	}
	if r.Installation != k.Installation() {
		return keys.Directory{}, nil
	}
	return r.Directory, nil
}

// SetAccess replaces the changes without waiting for the disk. The next write has them.
func (s *Store) SetAccess(k *keys.Node, d keys.Directory) {
	text, _ := json.Marshal(accessRecord{k.Installation(), d}) // its times were made here, or read from JSON
	s.access.Store(new(string(text)))
}

// accessText is the accessRecord in JSON, or empty.
func (s *Store) accessText() string {
	if text := s.access.Load(); text != nil {
		return *text
	}
	return ""
}

// Capacity is how many bytes the store takes.
func (s *Store) Capacity() uint64 {
	if d := s.Disk(); d != nil {
		return d.Capacity()
	}
	return math.MaxUint64
}

// Disk is the store on node.state, for its spare area; nil if nothing can be stored.
func (s *Store) Disk() state.Keeper {
	if d := s.usable.Load(); d != nil {
		return *d
	}
	return nil
}
