package hostdisk

import (
	"errors"
	"fmt"
	"slices"

	"ringo/node/errdefs"
	"ringo/storage/block"
	"ringo/storage/iso9660"
	"ringo/storage/medium"
	"ringo/storage/part"
)

// A boot medium has the node's secrets and its next image. Whoever could read or write it would own the node. So
// nobody can open a partition that overlaps it, and no guest gets a disk that has it.

// BootUser is what the boot medium is called as the user of a device.
const BootUser = "the boot medium"

// BootDisk is a disk from which the node may have been booted.
type BootDisk struct {
	Disk   *Disk
	Medium *medium.Medium
}

// BootedWith says that the node was booted from a disk with two slots, whose boot loader has passed a bundle. It is
// called before any disk is opened.
func (s *Disks) BootedWith(bundle []byte) {
	s.booted = true
	s.bootBundle = bundle
}

// BootDisks returns the disks that have two slots and the bundle of this boot. A disk that cannot be read is left out.
func (s *Disks) BootDisks() (all []BootDisk) {
	disks := s.List()
	for i := range disks {
		if m := s.bootMedium(&disks[i]); m != nil && !isLaterPath(disks, i) {
			all = append(all, BootDisk{&disks[i], m})
		}
	}
	return all
}

// bootMedium returns the boot medium of a disk; nil unless it has the bundle of this boot.
func (s *Disks) bootMedium(d *Disk) *medium.Medium {
	if !s.booted {
		return nil
	}
	m, err := medium.Open(d.Disk)
	if errors.Is(err, iso9660.ErrAbsent) { // it may have been erased
		s.withBootBundle.Delete(d.Disk)
	}
	if err != nil {
		return nil
	}
	if _, known := s.withBootBundle.Load(d.Disk); known {
		return m
	}
	if same, _ := m.HasBundle(s.bootBundle); !same {
		return nil
	}
	s.withBootBundle.Store(d.Disk, true)
	return m
}

// isBootDisk reports whether a disk has the bundle of this boot. A disk that had it stays one while it cannot be read.
func (s *Disks) isBootDisk(d *Disk) bool {
	if s.bootMedium(d) != nil {
		return true
	}
	_, known := s.withBootBundle.Load(d.Disk)
	return known
}

// bootMediumEnd returns the offset before which the partitions of a disk overlap a boot medium; 0 if it has none.
func (s *Disks) bootMediumEnd(d *Disk, t *part.Table) uint64 {
	// An installed disk is protected whatever the node was booted from. That covers the time between an installation
	// and the restart.
	if i := slices.IndexFunc(t.Partitions, isState); i >= 0 {
		return t.Partitions[i].Start
	}
	if !s.isBootDisk(d) {
		return 0
	}
	if m := s.bootMedium(d); m != nil {
		if size, err := m.Size(); err == nil {
			return size
		}
	}
	return d.Info().Size
}

// checkPartition refuses a partition that overlaps a boot medium.
func (s *Disks) checkPartition(l Location, user string) error {
	if l.partition == 0 {
		return nil
	}
	t, err := part.Read(l.disk.Disk)
	if err != nil {
		return nil // then the partition cannot be opened either
	}
	i := slices.IndexFunc(t.Partitions, func(p part.Partition) bool { return p.Number == l.partition })
	if i >= 0 && t.Partitions[i].Start < s.bootMediumEnd(l.disk, t) {
		return fmt.Errorf("%w: %s cannot have %s, because it is part of a boot medium of Ringo", errdefs.ErrInUse, user, l)
	}
	return nil
}

// checkNotBoot refuses a boot disk, and a partition that overlaps a boot medium.
func (s *Disks) checkNotBoot(l Location, user string) error {
	if l.partition == 0 && s.isBootDisk(l.disk) {
		return fmt.Errorf("%w: %s cannot have %s, because the node boots from it", errdefs.ErrInUse, user, l)
	}
	return s.checkPartition(l, user)
}

// openErasable is Open for a user that may erase the location. It also opens a whole boot disk that the node can do
// without.
func (s *Disks) openErasable(l Location, user string) (*block.Handle, error) {
	if l.partition != 0 || !s.isBootDisk(l.disk) || !s.canDoWithout(l.disk) {
		return s.Open(l, user, false)
	}
	s.withBootBundle.Delete(l.disk.Disk)
	return s.open(l, user, false)
}

// canDoWithout reports whether a boot disk has only the stock image, or is the former half of a mirror.
func (s *Disks) canDoWithout(d *Disk) bool {
	if medium.Blank(s.bootBundle) {
		return true
	}
	all := s.BootDisks()
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(all, func(other BootDisk) bool {
		return !other.Disk.same(d) && s.openedBy(other.Disk.same) != ""
	})
}

// retireBootDisk erases the node's bundle on a whole disk that the node can do without. The caller has claimed the disk.
func (s *Disks) retireBootDisk(l Location) error {
	if l.partition != 0 {
		return nil
	}
	m := s.bootMedium(l.disk)
	if m == nil || !s.canDoWithout(l.disk) {
		return nil
	}
	s.withBootBundle.Delete(l.disk.Disk)
	return m.EraseBundle()
}

func isState(p part.Partition) bool {
	return p.Type == part.RingoState || p.Type == part.RingoSealedState
}
