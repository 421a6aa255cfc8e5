package hostdisk

import (
	"maps"
	"slices"

	"ringo/api/bundle"
	"ringo/internal/locked"
	"ringo/storage/block"
)

// InUse reports whether a disk or one of its partitions has a user, holds the boot medium or one of the pools, or may
// be meant by one of the names.
func (s *Disks) InUse(disk block.Disk, pools []bundle.Pool, names []string) bool {
	if s.isBootDisk(&Disk{Disk: disk}) {
		return true
	}
	locked.Do(&s.mu, func() { names = slices.AppendSeq(slices.Clone(names), maps.Keys(s.users)) })
	on := func(l Location) bool { return l.disk.Disk == disk }
	for _, p := range pools {
		if at, err := s.FindPool(p.Name, p.Device); err == nil && on(at) {
			return true
		}
		names = append(names, p.Device)
	}
	return slices.ContainsFunc(names, func(name string) bool {
		if at, err := s.Find(name); err == nil {
			return on(at)
		}
		return slices.ContainsFunc(matchID(s.List(), name), on)
	})
}

// Remove takes unused disks off the list.
func (s *Disks) Remove(which func(block.Disk) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.host = slices.DeleteFunc(slices.Clone(s.host), func(d Disk) bool { return which(d.Disk) })
}
