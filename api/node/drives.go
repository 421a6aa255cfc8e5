package node

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"sync"

	"ringo/api/bundle"
	"ringo/memory"
	"ringo/memory/budget"
	"ringo/node/admission"
	"ringo/storage/block"
	"ringo/storage/pool"
	"ringo/storage/qcow2"
	"ringo/storage/qos"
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
	memory *admission.Controller

	mu    sync.Mutex
	host  []HostDisk
	known inventoryStore
	users map[string]string // who writes to a device, by its enumerated name
	kept  map[*bundle.Disk]block.Disk
	pools []*Pool
	// shares has a scheduler for each disk of host that a VM has used.
	shares map[block.Disk]*qos.Device

	kernels kernels
}

// qcow2Magic begins an image in that format.
var qcow2Magic = []byte("QFI\xFB")

// open gives what is behind a disk of a VM that is not on a SAN. The caller closes it.
func (s *drives) open(b *bundle.Bundle, v *bundle.VM, d *bundle.Disk, heap *budget.Account) (disk *block.Handle, err error) {
	switch {
	case d.Device != "":
		disk, err = s.forGuest(d.Device, userOf(v.Name), d.ReadOnly)
	case d.Volume != "":
		disk, err = s.volume(d, userOf(v.Name))
	default:
		return s.inRAM(b, d, heap)
	}
	if err != nil || d.Format != bundle.FormatQcow2 {
		return disk, err
	}
	return image(b, d, disk, heap)
}

// volume opens a volume of a pool.
func (s *drives) volume(d *bundle.Disk, user string) (*block.Handle, error) {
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
	h := block.NewHandle(v, d.ReadOnly, v.Close)
	s.share(h, s.hostDiskOf(d.Volume), user)
	return h, nil
}

// inRAM gives a disk whose content lives as long as the node, over an image of the
// bundle or over nothing.
func (s *drives) inRAM(b *bundle.Bundle, d *bundle.Disk, heap *budget.Account) (*block.Handle, error) {
	base, err := fileOf(b, d.Image)
	if err != nil {
		return nil, err
	}
	packed := d.Format == bundle.FormatQcow2 || d.Format == bundle.FormatAuto && bytes.HasPrefix(base, qcow2Magic)
	k, err := s.keptDisk(d, base, packed, heap)
	if err != nil {
		return nil, err
	}
	h := block.NewHandle(k, d.ReadOnly, nil)
	if packed {
		return image(b, d, h, heap) // it may take long, so without s.mu
	}
	return h, nil
}

// keptDisk gives the RAM disk of a definition, and makes it the first time.
func (s *drives) keptDisk(d *bundle.Disk, base []byte, packed bool, heap *budget.Account) (_ block.Disk, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if k := s.kept[d]; k != nil {
		return k, nil
	}
	size := max(d.RAM, sectors(base))
	if packed {
		if size, err = qcow2.Room(ram.NewBytes(base, true)); err != nil {
			return nil, fmt.Errorf("image %s: %w", d.Image, err)
		}
	}
	k, err := ram.NewCharged(size, base, s.frames, heap)
	if err != nil {
		return nil, err
	}
	s.kept[d] = k
	return k, nil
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
	return image(b, &bundle.Disk{Image: name, ReadOnly: true}, d, s.memory.Account(admission.API))
}

const sector = 512

// sectors is how many bytes of a disk a file takes.
func sectors(data []byte) uint64 { return (uint64(len(data)) + sector - 1) / sector * sector }

// image opens the qcow2 image that lies on a disk. Both are closed together.
func image(b *bundle.Bundle, d *bundle.Disk, on block.Disk, heap *budget.Account) (*block.Handle, error) {
	m, err := qcow2.Open(on, qcow2.Options{ReadOnly: d.ReadOnly, Account: heap, Backing: func(name, _ string) (block.Disk, error) {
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
