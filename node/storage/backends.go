package storage

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/memory"
	"ringo/memory/budget"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/pool"
	"ringo/storage/qcow2"
	"ringo/storage/ram"
)

// Backends opens what is behind the disks of VMs. Any goroutine may use it.
type Backends struct {
	pools   *Pools
	frames  memory.PageAllocator
	kernels kernels
	media   media

	openBackup BackupOpener

	mu       sync.Mutex
	ramDisks map[*bundle.Disk]block.Disk
}

// NewBackends takes the host's frames, for RAM disks. openBackup is called when a guest first reads a disk of a backup.
func NewBackends(p *Pools, frames memory.PageAllocator, openBackup BackupOpener) *Backends {
	return &Backends{pools: p, frames: diskFrames{frames, p.memory}, openBackup: openBackup, ramDisks: map[*bundle.Disk]block.Disk{}}
}

// qcow2Magic begins an image in that format.
var qcow2Magic = []byte("QFI\xFB")

// Open gives the backend of a disk that is not a LUN. The caller closes it. heap is the account of
// its VM.
func (s *Backends) Open(b *bundle.Bundle, v *bundle.VM, d *bundle.Disk, heap *budget.Account) (disk *block.Handle, err error) {
	switch {
	case d.Device != "":
		disk, err = s.pools.disks.OpenForGuest(d.Device, hostdisk.VMUser(v.Name), d.ReadOnly)
	case d.Volume != "":
		disk, err = s.volume(d, hostdisk.VMUser(v.Name))
	case d.Backup != "":
		return s.OpenBackup(d), nil
	default:
		return s.inRAM(b, d, heap)
	}
	if err != nil || d.Format != bundle.FormatQcow2 {
		return disk, err
	}
	return OpenQcow2(b, d, disk, heap)
}

// volume opens a volume of a pool as it is. The VM lays the layer of a live restore over a half-filled one.
func (s *Backends) volume(d *bundle.Disk, user string) (*block.Handle, error) {
	p, name, err := s.pools.locate(d.Volume)
	if err != nil {
		return nil, err
	}
	v, err := p.Volume(name)
	if errors.Is(err, pool.ErrAbsent) {
		return nil, ExplainAbsent(p, d.Volume, err)
	}
	if err != nil {
		return nil, fmt.Errorf("volume %s: %w", d.Volume, err)
	}
	h := block.NewHandle(v, d.ReadOnly, v.Close)
	s.Share(h, d.Volume, user)
	return h, nil
}

// Share makes an open volume's requests count against a user's fair share of the host disk or local pool on which the
// volume lies. It does nothing for other volumes.
func (s *Backends) Share(h *block.Handle, volume, user string) { s.pools.share(h, volume, user) }

func (s *Pools) share(h *block.Handle, volume, user string) {
	if p := s.Local(volume); p != nil {
		s.disks.Share(h, p.ID, user)
	} else if home, err := s.Find(poolOf(volume)); err == nil { // the volume is open, so home.on no longer changes
		s.disks.Share(h, home.on, user)
	}
}

// ExplainAbsent adds advice to the error for a VM's volume that does not exist.
func ExplainAbsent(p interface{ Trash() []pool.Trashed }, volume string, err error) error {
	if !errors.Is(err, pool.ErrAbsent) {
		return err
	}
	_, name, _ := strings.Cut(volume, "/")
	if slices.ContainsFunc(p.Trash(), func(t pool.Trashed) bool { return !t.Shrunk && t.Name == name }) {
		return fmt.Errorf("volume %s: %w; it is in the trash, so get it back with: volume restore %[1]s", volume, pool.ErrAbsent)
	}
	return fmt.Errorf("volume %s: %w; make it with: volume create %[1]s SIZE", volume, pool.ErrAbsent)
}

// Pools returns the pools that hold the volumes.
func (s *Backends) Pools() *Pools { return s.pools }

// inRAM returns a disk whose content lives as long as the node, over an image of the
// bundle or over nothing.
func (s *Backends) inRAM(b *bundle.Bundle, d *bundle.Disk, heap *budget.Account) (*block.Handle, error) {
	base, err := fileOf(b, d.Image)
	if err != nil {
		return nil, err
	}
	packed := d.Format == bundle.FormatQcow2 || d.Format == bundle.FormatAuto && bytes.HasPrefix(base, qcow2Magic)
	k, err := s.ramDisk(d, base, packed, heap)
	if err != nil {
		return nil, err
	}
	h := block.NewHandle(k, d.ReadOnly, nil)
	if packed {
		return OpenQcow2(b, d, h, heap) // it may take long, so without s.mu
	}
	return h, nil
}

// ramDisk returns the RAM disk of a definition, and makes it the first time.
func (s *Backends) ramDisk(d *bundle.Disk, base []byte, packed bool, heap *budget.Account) (_ block.Disk, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if k := s.ramDisks[d]; k != nil {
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
	s.ramDisks[d] = k
	return k, nil
}

const sector = 512

// sectors is how many bytes of a disk a file takes.
func sectors(data []byte) uint64 { return (uint64(len(data)) + sector - 1) / sector * sector }

// OpenQcow2 opens the qcow2 image that lies on a disk. Both are closed together.
func OpenQcow2(b *bundle.Bundle, d *bundle.Disk, on block.Disk, heap *budget.Account) (*block.Handle, error) {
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

// MoveRAMDisks hands the RAM disks of a definition to the same disks of its successor, and frees
// the others.
func (s *Backends) MoveRAMDisks(last, next *bundle.VM) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range last.Disks {
		old := &last.Disks[i]
		disk := s.ramDisks[old]
		if disk == nil {
			continue
		}
		delete(s.ramDisks, old)
		if heir := inPlace(next, last.DiskPlace(i)); heir != nil && old.RAM == heir.RAM && old.Image == heir.Image && old.Format == heir.Format {
			s.ramDisks[heir] = disk
			continue
		}
		_ = disk.Close() // memory only
	}
}

// inPlace is the disk with a bundle.Place, or nil.
func inPlace(v *bundle.VM, place int) *bundle.Disk {
	for i := range v.Disks {
		if v.DiskPlace(i) == place {
			return &v.Disks[i]
		}
	}
	return nil
}

// FreeRAMDisks frees the RAM disks of a VM definition.
func (s *Backends) FreeRAMDisks(d *bundle.VM) { s.MoveRAMDisks(d, &bundle.VM{}) }

// Throttled is for how long a VM's requests have waited for its share of the host's disks.
func (s *Backends) Throttled(vm string) time.Duration {
	return s.pools.disks.Throttled(hostdisk.VMUser(vm))
}

// RenameVM follows the rename of a VM that has disks open.
func (s *Backends) RenameVM(from, to string) {
	s.pools.disks.RenameUser(hostdisk.VMUser(from), hostdisk.VMUser(to))
}
