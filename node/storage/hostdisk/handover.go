package hostdisk

import (
	"fmt"
	"slices"

	"ringo/node/errdefs"
)

// RemoveUnused takes some disks off the list: all of them, or none if one is open.
func (s *Disks) RemoveUnused(which func(*Disk) bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if user := s.openedBy(which); user != "" {
		return fmt.Errorf("one of its disks is %w by %s", errdefs.ErrInUse, user)
	}
	if gone := func(d Disk) bool { return which(&d) }; slices.ContainsFunc(s.host, gone) {
		s.host = slices.DeleteFunc(slices.Clone(s.host), gone)
	}
	return nil
}

// CheckForGuest refuses a whole disk for its content, as OpenForGuest does.
func (s *Disks) CheckForGuest(d Disk) error { return s.checkForGuest(d.Name, Location{&d, 0}) }
