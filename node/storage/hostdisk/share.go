package hostdisk

import (
	"maps"
	"slices"
	"time"

	"ringo/internal/locked"
	"ringo/storage/block"
	"ringo/storage/qos"
)

// Share makes a handle's requests count against a user's fair share of host, which is a host disk or a local pool.
func (s *Disks) Share(h *block.Handle, host any, user string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.shares[host] == nil {
		s.shares[host] = qos.NewDevice()
	}
	h.Interpose(func(d block.Disk) block.Disk { return s.shares[host].Join(user, d) })
}

// Throttled is for how long a user's requests have waited for its share, summed over the disks.
func (s *Disks) Throttled(user string) (sum time.Duration) {
	devices := locked.Get(&s.mu, func() []*qos.Device { return slices.Collect(maps.Values(s.shares)) })
	for _, d := range devices {
		sum += d.Throttled(user)
	}
	return sum
}

// RenameUser gives the devices and the shares of a user to its new name.
func (s *Disks) RenameUser(from, to string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for device, user := range s.users {
		if user == from {
			s.users[device] = to
		}
	}
	for _, d := range s.shares {
		d.Rename(from, to)
	}
}
