package hostdisk

import (
	"errors"
	"fmt"
	"slices"

	"ringo/node/errdefs"
	"ringo/node/seal"
	"ringo/storage/block"
	"ringo/storage/iso9660"
	"ringo/storage/label"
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
// called before any disk is opened. isSecret says that no guest can know the bundle.
func (s *Disks) BootedWith(bundle []byte, isSecret bool) {
	s.booted = true
	s.bootBundle = bundle
	s.isBundleSecret = isSecret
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
	if !s.booted || !s.isBundleSecret && s.guestOwns(Location{d, 0}) {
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
		return fmt.Errorf("partition %d of %s: %w", l.partition, l.disk.Name, err)
	}
	i := slices.IndexFunc(t.Partitions, func(p part.Partition) bool { return p.Number == l.partition })
	switch {
	case i < 0:
		return nil // whoever opens it says so
	case t.Partitions[i].Start < s.bootMediumEnd(l.disk, t):
		return fmt.Errorf("%w: %s cannot have %s, because it is part of a boot medium of Ringo", errdefs.ErrInUse, user, l)
	case s.isLocked(l.disk, t.Partitions[i]):
		return fmt.Errorf("%w: %s cannot have %s, because it has the sealed data of this locked node", errdefs.ErrInUse, user, l)
	}
	return nil
}

// isLocked reports whether a partition is the node's own, and waits for its key.
func (s *Disks) isLocked(d *Disk, p part.Partition) bool {
	return seal.IsSealed(p) && d.key == nil && s.isBootDisk(d)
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

// checkWipe refuses to wipe a boot partition, or the disk of a locked node.
func (s *Disks) checkWipe(l Location, user string) error {
	t, err := part.Read(l.disk.Disk)
	if l.partition == 0 && err == nil && slices.ContainsFunc(t.Partitions, func(p part.Partition) bool { return s.isLocked(l.disk, p) }) {
		return s.checkNotBoot(l, user)
	}
	return s.checkPartition(l, user)
}

// eraseSecrets overwrites the bundle and the settings of a whole disk with a boot medium, unless the node needs that disk
// to boot. The caller has claimed the disk.
func (s *Disks) eraseSecrets(l Location) error {
	if l.partition != 0 || s.isBootDisk(l.disk) && !s.canDoWithout(l.disk) {
		return nil
	}
	m, err := medium.Open(l.disk.Disk)
	if errors.Is(err, iso9660.ErrAbsent) {
		return nil
	}
	if err != nil {
		return err
	}
	s.withBootBundle.Delete(l.disk.Disk)
	if err := m.EraseBundle(); err != nil {
		return err
	}
	t, err := part.Read(l.disk.Disk)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(t.Partitions, isState); i >= 0 {
		return label.Clear(l.disk.Disk, t.Partitions[i].Start, t.Partitions[i].Size)
	}
	return nil
}

func isState(p part.Partition) bool {
	return p.Type == part.RingoState || p.Type == part.RingoSealedState
}
