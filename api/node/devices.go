package node

import (
	"errors"
	"fmt"
	"slices"

	"ringo/storage/block"
	"ringo/storage/iscsi"
	"ringo/storage/part"
)

// openAt opens a disk of the machine or a partition of one for one user, who has it alone.
func (s *drives) openAt(l location, user string, readOnly bool) (*block.Handle, error) {
	release, err := s.claim(l, user)
	if err != nil {
		return nil, err
	}
	p, err := partition(l.disk, l.partition)
	if err != nil {
		release()
		return nil, err
	}
	return block.NewHandle(p, readOnly, func() error {
		defer release()
		return p.Close()
	}), nil
}

// claim refuses a device that somebody uses, or that shares bytes with one.
func (s *drives) claim(l location, user string) (func(), error) {
	name := l.String()
	s.mu.Lock()
	defer s.mu.Unlock()
	for taken, by := range s.users {
		if slices.ContainsFunc(matchEnumerated(s.host, taken), l.overlaps) {
			return nil, fmt.Errorf("%w: %s cannot have %s, because %s has %s", ErrInUse, user, name, by, taken)
		}
	}
	s.users[name] = user
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.users, name)
	}, nil
}

// partition opens a partition by its number; 0 is the whole disk. At its end it
// waits for what is under way.
func partition(d *HostDisk, number int) (block.Disk, error) {
	if whole, ok := d.Disk.(block.Settler); ok && number == 0 {
		return part.NewWhole(whole), nil
	} else if number == 0 {
		return part.New(d.Disk, 0, d.Info().Size)
	}
	t, err := part.Read(d.Disk)
	if err != nil {
		return nil, fmt.Errorf("partition %d of %s: %w", number, d.Name, err)
	}
	i := slices.IndexFunc(t.Partitions, func(p part.Partition) bool { return p.Number == number })
	if i < 0 {
		return nil, fmt.Errorf("%w: %s has no partition %d; it has %d partitions", ErrNoDevice, d.Name, number, len(t.Partitions))
	}
	return t.Partitions[i].Open(d.Disk)
}

// Device is a disk of the machine or a partition of one, as people see it.
type Device struct {
	Name   string
	Stable []string // its names by serial number, WWN and partition GUID
	Driver string   // empty for a partition
	Info   block.Info
	Label  string       // of a partition
	User   string       // who has it, or empty
	Paths  []iscsi.Path // to a unit of a SAN
}

// Devices lists the machine's disks with their partitions, and the units of SANs that
// VMs have. An error in reading a disk's table is in Label.
func (n *Node) Devices() []Device {
	var all []Device
	s := &n.drives
	disks := s.disks()
	for i := range disks {
		d := &disks[i]
		all = append(all, Device{Name: d.Name, Stable: uniqueIDs(disks, d), Driver: d.Driver, Info: d.Info(), User: s.user(d.Name)})
		t, err := part.Read(d.Disk)
		if errors.Is(err, part.ErrNone) {
			continue
		}
		if err != nil {
			all[len(all)-1].Label = err.Error()
			continue
		}
		for _, p := range t.Partitions {
			name := partitionName(d.Name, p.Number)
			info := d.Info()
			info.Size, info.Model, info.Serial, info.WWN = p.Size, "", "", ""
			stable := stableNames(disks, location{d, p.Number})
			if id := partUUID(&p); id != "" && !s.guestOwns(location{d, 0}) {
				stable = slices.Insert(stable, 0, id)
			}
			all = append(all, Device{Name: name, Stable: stable, Info: info, Label: p.Name, User: s.user(name)})
		}
	}
	return append(all, n.units.devices()...)
}

func (s *drives) user(name string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.users[name]
}
