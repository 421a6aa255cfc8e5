package node

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"ringo/api/bundle"
	"ringo/memory"
	"ringo/storage/block"
	"ringo/storage/iscsi"
	"ringo/storage/part"
	"ringo/storage/pool"
	"ringo/storage/qcow2"
	"ringo/storage/ram"
)

// HostDisk is a disk of the machine.
type HostDisk struct {
	Name   string // as Linux names such disks: nvme0n1, sda, vda
	Driver string
	block.Disk
}

// drives are what VMs can have as disks.
type drives struct {
	frames memory.PageAllocator
	host   []HostDisk

	mu    sync.Mutex
	users map[string]string // who writes to a device, by its name
	kept  map[*bundle.Disk]block.Disk
	pools []*Pool

	kernels kernels
}

// qcow2Magic begins an image in that format.
var qcow2Magic = []byte("QFI\xFB")

// open gives what is behind a disk of a VM that is not on a SAN. The caller closes it.
func (s *drives) open(b *bundle.Bundle, v *bundle.VM, d *bundle.Disk) (disk *block.Handle, err error) {
	switch {
	case d.Device != "":
		disk, err = s.device(d.Device, userOf(v.Name), d.ReadOnly)
	case d.Volume != "":
		disk, err = s.volume(d)
	default:
		return s.inRAM(b, d)
	}
	if err != nil || d.Format != bundle.FormatQcow2 {
		return disk, err
	}
	return image(b, d, disk)
}

// volume opens a volume of a pool.
func (s *drives) volume(d *bundle.Disk) (*block.Handle, error) {
	p, name, err := s.volumePool(d.Volume)
	if err != nil {
		return nil, err
	}
	v, err := p.Volume(name)
	if errors.Is(err, pool.ErrAbsent) {
		return nil, fmt.Errorf("volume %s: %w; make it with: volume create %s SIZE", d.Volume, err, d.Volume)
	}
	if err != nil {
		return nil, fmt.Errorf("volume %s: %w", d.Volume, err)
	}
	return block.NewHandle(v, d.ReadOnly, v.Close), nil
}

// inRAM gives a disk whose content lives as long as the node, over an image of the
// bundle or over nothing.
func (s *drives) inRAM(b *bundle.Bundle, d *bundle.Disk) (*block.Handle, error) {
	base, err := fileOf(b, d.Image)
	if err != nil {
		return nil, err
	}
	packed := d.Format == bundle.FormatQcow2 || d.Format == bundle.FormatAuto && bytes.HasPrefix(base, qcow2Magic)
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.kept[d]
	if k == nil {
		size := max(d.RAM, sectors(base))
		if packed {
			if size, err = qcow2.Room(ram.NewBytes(base, true)); err != nil {
				return nil, fmt.Errorf("image %s: %w", d.Image, err)
			}
		}
		if k, err = ram.NewSparse(size, base, s.frames); err != nil {
			return nil, err
		}
		s.kept[d] = k
	}
	h := block.NewHandle(k, d.ReadOnly, nil)
	if packed {
		return image(b, d, h)
	}
	return h, nil
}

// read gives an image of the bundle as it is there. The node's settings are none: they
// may hold secrets.
func (s *drives) read(b *bundle.Bundle, name string) (block.Disk, error) {
	if path.Clean(name) == bundle.ConfigName {
		return nil, fmt.Errorf("%w: %s holds the node's settings", bundle.ErrNoFile, bundle.ConfigName)
	}
	data, err := fileOf(b, name)
	if err != nil {
		return nil, err
	}
	d, err := ram.NewSparse(sectors(data), data, s.frames)
	if err != nil || !bytes.HasPrefix(data, qcow2Magic) {
		return d, err
	}
	return image(b, &bundle.Disk{Image: name, ReadOnly: true}, d)
}

const sector = 512

// sectors is how many bytes of a disk a file takes.
func sectors(data []byte) uint64 { return (uint64(len(data)) + sector - 1) / sector * sector }

// image opens the qcow2 image that lies on a disk. Both are closed together.
func image(b *bundle.Bundle, d *bundle.Disk, on block.Disk) (*block.Handle, error) {
	m, err := qcow2.Open(on, qcow2.Options{ReadOnly: d.ReadOnly, Backing: func(name, _ string) (block.Disk, error) {
		data, ok := b.Backing(d.Image, name)
		if !ok {
			return nil, fmt.Errorf("%w: %q", bundle.ErrNoFile, name)
		}
		return ram.NewBytes(data, true), nil
	}})
	if err != nil {
		return nil, errors.Join(err, on.Close())
	}
	return block.NewHandle(m, d.ReadOnly, func() error { return errors.Join(m.Close(), on.Close()) }), nil
}

// fileOf is a file of the bundle; nothing if there is no name.
func fileOf(b *bundle.Bundle, name string) ([]byte, error) {
	if name == "" {
		return nil, nil
	}
	data, ok := b.File(name)
	if !ok {
		return nil, fmt.Errorf("%w: %q", bundle.ErrNoFile, name)
	}
	return data, nil
}

// device opens a disk of the machine or a partition of one for one user, who has
// it alone.
func (s *drives) device(name, user string, readOnly bool) (*block.Handle, error) {
	d, number, err := s.find(name)
	if err != nil {
		return nil, err
	}
	release, err := s.claim(d.Name, number, name, user)
	if err != nil {
		return nil, err
	}
	p, err := partition(d, number)
	if err != nil {
		release()
		return nil, err
	}
	return block.NewHandle(p, readOnly, func() error {
		defer release()
		return p.Close()
	}), nil
}

// find takes a name apart into a disk and the number of a partition, 0 for all.
func (s *drives) find(name string) (*HostDisk, int, error) {
	names := make([]string, len(s.host))
	for i := range s.host {
		d := &s.host[i]
		if name == d.Name {
			return d, 0, nil
		}
		digits := name[len(strings.TrimRight(name, "0123456789")):]
		if n, err := strconv.Atoi(digits); err == nil && n > 0 && name == partitionName(d.Name, n) {
			return d, n, nil
		}
		names[i] = d.Name
	}
	if len(names) == 0 {
		return nil, 0, fmt.Errorf("%w: %s; no driver has found a disk in this machine", ErrNoDevice, name)
	}
	return nil, 0, fmt.Errorf("%w: %s; there are %s and their partitions", ErrNoDevice, name, strings.Join(names, ", "))
}

// claim refuses a device that somebody uses, or that shares bytes with one.
func (s *drives) claim(disk string, number int, name, user string) (func(), error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for taken, by := range s.users {
		d, n, err := s.find(taken)
		if err == nil && d.Name == disk && (n == number || n == 0 || number == 0) {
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
	Driver string // empty for a partition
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
	for i := range s.host {
		d := &s.host[i]
		all = append(all, Device{Name: d.Name, Driver: d.Driver, Info: d.Info(), User: s.user(d.Name)})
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
			info.Size, info.Model, info.Serial = p.Size, "", ""
			all = append(all, Device{Name: name, Info: info, Label: p.Name, User: s.user(name)})
		}
	}
	return append(all, n.units.devices()...)
}

// partitionName is how Linux names a partition.
func partitionName(disk string, number int) string {
	if last := disk[len(disk)-1]; last >= '0' && last <= '9' {
		disk += "p"
	}
	return disk + strconv.Itoa(number)
}

func (s *drives) user(name string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.users[name]
}

// inherit gives the disks in RAM of a changed definition the content of those that
// they were, and frees the others.
func (s *drives) inherit(last, next *bundle.VM) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range last.Disks {
		old := &last.Disks[i]
		kept := s.kept[old]
		if kept == nil {
			continue
		}
		delete(s.kept, old)
		if i < len(next.Disks) && old.RAM == next.Disks[i].RAM && old.Image == next.Disks[i].Image && old.Format == next.Disks[i].Format {
			s.kept[&next.Disks[i]] = kept
			continue
		}
		_ = kept.Close() // memory only
	}
}
