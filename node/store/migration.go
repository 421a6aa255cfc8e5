package store

import "slices"

// Migration is the record of a live migration of a local VM. Both nodes keep one, so that the VM
// is on exactly one of them whichever restarts, and when.
type Migration struct {
	ID    string `yaml:"id"`
	VM    string `yaml:"vm"`
	Stage Stage  `yaml:"stage"`
	// Node and Address name the other node.
	Node    string   `yaml:"node"`
	Address string   `yaml:"address,omitempty"`
	Volumes []string `yaml:"volumes,omitempty"` // that migrate with the VM
	// Stateless says that the destination stores no record.
	Stateless bool `yaml:"stateless,omitempty"`
}

// Stage is how far a migration has come. The values are stored, so they never change.
type Stage string

// The stages of the source, and then the stages of the destination.
const (
	InDoubt   Stage = "leaves" // only the destination knows whether the VM runs there
	Committed Stage = "left"   // it does; the source's copy is to be deleted
	CleanedUp Stage = "gone"   // that is done, and the destination has no ack yet

	Receiving Stage = "comes" // the VM is dropped if the node restarts
	Received  Stage = "here"  // the VM is this node's, and the source may ask
)

// changeMigrations stores a changed list.
func (s *Store) changeMigrations(change func([]Migration) []Migration) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	next := change(slices.Clone(s.migrations))
	if err := s.write(s.text, next); err != nil {
		return err
	}
	s.migrations = next
	return nil
}

// AddMigration stores a record. It supersedes what earlier ones say about the VM's presence on
// this node.
func (s *Store) AddMigration(m Migration) error {
	return s.changeMigrations(func(all []Migration) []Migration {
		all = slices.DeleteFunc(all, func(o Migration) bool {
			return o.VM == m.VM && (o.Stage == InDoubt || o.Stage == Receiving)
		})
		for i := range all {
			if all[i].VM == m.VM && all[i].Stage == Committed {
				all[i].Stage = CleanedUp
			}
		}
		return append(all, m)
	})
}

// SetStage changes a record. known is false if there is none any more, since the VM was deleted.
func (s *Store) SetStage(id string, to Stage) (known bool, err error) {
	err = s.changeMigrations(func(all []Migration) []Migration {
		for i := range all {
			if all[i].ID == id {
				all[i].Stage, known = to, true
			}
		}
		return all
	})
	return known, err
}

// DeleteMigration removes a record.
func (s *Store) DeleteMigration(id string) error {
	return s.changeMigrations(func(all []Migration) []Migration {
		return slices.DeleteFunc(all, func(o Migration) bool { return o.ID == id })
	})
}

// Migrations returns the records in a stage.
func (s *Store) Migrations(stage Stage) (some []Migration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.migrations {
		if m.Stage == stage {
			some = append(some, m)
		}
	}
	return some
}

// MigrationsOf returns the records of a VM.
func (s *Store) MigrationsOf(vm string) []Migration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.migrations), func(m Migration) bool { return m.VM != vm })
}

// IsReceiving reports whether a VM is the destination's copy in a migration that is not committed.
func (s *Store) IsReceiving(vm string) bool {
	return slices.ContainsFunc(s.MigrationsOf(vm), func(m Migration) bool { return m.Stage == Receiving })
}
