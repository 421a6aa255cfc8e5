package hostdisk

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"ringo/node/errdefs"
	"ringo/node/inventory"
	"ringo/node/seal"
	"ringo/storage/block"
	"ringo/storage/part"
	"ringo/storage/qos"
)

// Disk is a disk of the host.
type Disk struct {
	Name   string // as Linux names such disks: nvme0n1, sda, vda
	Driver string
	PCI    string // the address of its controller
	block.Disk
	// Slot says where it is plugged in, if that is known. Locate switches the light there, and may be nil.
	Slot   string
	Locate func(on bool) error

	key *seal.Key // opens sealed partitions; nil unless the node is sealed
}

// Disks is the set of one host's disks. It is safe for concurrent use.
type Disks struct {
	inventory *inventory.Current

	key            *seal.Key // see Unseal
	booted         bool      // see BootedWith
	bootBundle     []byte
	isBundleSecret bool
	withBootBundle sync.Map // the block.Disks on which bootBundle was found; comparing a large one takes seconds

	mu        sync.Mutex
	host      []Disk
	users     map[string]string   // by the enumerated name of a device
	shares    map[any]*qos.Device // a scheduler for each disk that a VM has used
	opened    map[string]bool     // the names of the disks that anybody has claimed
	onRemoval map[string]func()   // by the keys of users
	departed  []*Departed         // the oldest first
}

// New takes the disks as the drivers name them.
func New(all []Disk, inv *inventory.Current) *Disks {
	return &Disks{inventory: inv, host: all, users: map[string]string{}, opened: map[string]bool{}, onRemoval: map[string]func(){}, shares: map[any]*qos.Device{}}
}

// AddFirst gives a machine that had no disks at New those that its drivers have found, under the drivers' names.
func (s *Disks) AddFirst(all []Disk) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.host = slices.Clone(all)
	for i := range s.host {
		s.host[i].key = s.key
	}
}

// Unseal gives the key with which sealed partitions are opened. It is called before any disk is opened.
func (s *Disks) Unseal(key *seal.Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.key = key
	s.host = slices.Clone(s.host)
	for i := range s.host {
		s.host[i].key = key
	}
}

// List returns the disks, with the names that the inventory gives them.
func (s *Disks) List() []Disk {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.host
}

// SwapUser is what the node's swap is called as the user of a device.
const SwapUser = "swap"

// VMUser is what a VM is called as the user of a device.
func VMUser(vm string) string { return "VM " + vm }

// Open opens a disk or a partition for one user, who has it alone. It refuses the boot medium.
func (s *Disks) Open(l Location, user string, readOnly bool) (*block.Handle, error) {
	if err := s.checkNotBoot(l, user); err != nil {
		return nil, err
	}
	return s.open(l, user, readOnly)
}

func (s *Disks) open(l Location, user string, readOnly bool) (*block.Handle, error) {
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
func (s *Disks) claim(l Location, user string) (func(), error) {
	name := l.String()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.wasRemoved(l.disk) {
		return nil, fmt.Errorf("%w: %s was removed", errdefs.ErrNoDevice, name)
	}
	for taken, by := range s.users {
		if slices.ContainsFunc(matchEnumerated(s.host, taken), l.overlaps) {
			return nil, fmt.Errorf("%w: %s cannot have %s, because %s has %s", errdefs.ErrInUse, user, name, by, taken)
		}
	}
	s.users[name] = user
	s.opened[l.disk.Name] = true
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.users, name)
		s.released(name)
	}, nil
}

// partition opens a partition by its number; 0 is the whole disk. Its Close waits for requests in
// flight.
func partition(d *Disk, number int) (block.Disk, error) {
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
		return nil, fmt.Errorf("%w: %s has no partition %d; it has %d partitions", errdefs.ErrNoDevice, d.Name, number, len(t.Partitions))
	}
	return d.key.OpenPartition(d.Disk, t.Partitions[i])
}

// Device is a disk, a partition or a LUN in a list.
type Device struct {
	Name     string
	Stable   []string // its names by serial number, WWN and partition GUID
	Driver   string   // empty for a partition
	Info     block.Info
	Label    string       // of a partition
	User     string       // who has it, or empty
	Paths    []block.Path // to a LUN
	Slot     string       // of a disk, if it is known
	HasLight bool         // Locate works
}

// Devices lists the disks with their partitions. An error in reading a partition table is in Label.
func (s *Disks) Devices() []Device {
	var all []Device
	disks := s.List()
	for i := range disks {
		d := &disks[i]
		all = append(all, Device{Name: d.Name, Stable: uniqueIDs(disks, d), Driver: d.Driver, Info: d.Info(), User: s.user(d.Name), Slot: d.Slot, HasLight: d.Locate != nil})
		if whole := &all[len(all)-1]; whole.User == "" && s.isBootDisk(d) {
			whole.User = BootUser
		}
		t, err := part.Read(d.Disk)
		if errors.Is(err, part.ErrNone) {
			continue
		}
		if err != nil {
			all[len(all)-1].Label = err.Error()
			continue
		}
		bootEnd := s.bootMediumEnd(d, t)
		for _, p := range t.Partitions {
			name := partitionName(d.Name, p.Number)
			user := s.user(name)
			if p.Start < bootEnd {
				user = BootUser
			}
			info := d.Info()
			info.Size = p.Size
			info.Model = ""
			info.Serial = ""
			info.WWN = ""
			stable := stableNames(disks, Location{d, p.Number})
			if id := partUUID(&p); id != "" && !s.guestOwns(Location{d, 0}) {
				stable = slices.Insert(stable, 0, id)
			}
			all = append(all, Device{Name: name, Stable: stable, Info: info, Label: p.Name, User: user})
		}
	}
	return all
}

func (s *Disks) user(name string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.users[name]
}
