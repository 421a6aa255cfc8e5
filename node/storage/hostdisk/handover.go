package hostdisk

import (
	"fmt"
	"slices"

	"ringo/node/errdefs"
)

// RemoveUnused removes the selected disks from the list. If one of them is open, it removes none.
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

// CheckForGuest fails if a whole disk's content forbids giving it to a guest. OpenForGuest makes the same check.
func (s *Disks) CheckForGuest(d Disk) error { return s.checkForGuest(d.Name, Location{&d, 0}) }
