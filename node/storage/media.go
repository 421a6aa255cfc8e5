package storage

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"

	"ringo/api/bundle"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/ram"
)

// MediaUser is who has a device or LUN that is in CD drives.
const MediaUser = "a CD drive"

// media are the devices and LUNs in CD drives. Each can be opened only once, and serves many VMs.
type media struct {
	mu   sync.Mutex
	open map[bundle.CDROM]*medium
}

type medium struct {
	users int // guarded by media.mu

	mu   sync.Mutex // held while it is opened or closed, which may take long
	refs int
	disk block.Disk
}

// share returns a read-only handle of a medium. The first user opens it, and the last closes it.
func (l *media) share(c bundle.CDROM, open func() (*block.Handle, error)) (*block.Handle, error) {
	m := l.join(c)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.refs == 0 {
		disk, err := open()
		if err != nil {
			l.leave(c)
			return nil, err
		}
		m.disk = disk
	}
	m.refs++
	return block.NewHandle(m.disk, true, func() error {
		defer l.leave(c)
		m.mu.Lock()
		defer m.mu.Unlock()
		m.refs--
		if m.refs > 0 {
			return nil
		}
		return m.disk.Close()
	}), nil
}

func (l *media) join(c bundle.CDROM) *medium {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open == nil {
		l.open = map[bundle.CDROM]*medium{}
	}
	if l.open[c] == nil {
		l.open[c] = &medium{}
	}
	l.open[c].users++
	return l.open[c]
}

func (l *media) leave(c bundle.CDROM) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open[c].users--
	if l.open[c].users == 0 {
		delete(l.open, c)
	}
}

// OpenMedium gives a VM the medium of a CD drive that is not empty. The caller closes it.
func (s *Backends) OpenMedium(b *bundle.Bundle, vm string, c bundle.CDROM, openLUN func(name, user string) (*block.Handle, error)) (*block.Handle, error) {
	switch {
	case c.SAN != "":
		return s.media.share(c, func() (*block.Handle, error) { return openLUN(c.SAN, MediaUser) })
	case c.Device != "":
		return s.media.share(c, func() (*block.Handle, error) { return s.pools.disks.OpenForGuest(c.Device, MediaUser, true) })
	case c.Volume != "":
		f, err := s.volumeFile(c.Volume)
		if err != nil {
			return nil, err
		}
		h := block.NewHandle(f.disk, true, f.close)
		s.Share(h, c.Volume, hostdisk.VMUser(vm))
		return h, nil
	}
	data, err := fileOf(b, c.Image)
	if err != nil {
		return nil, err
	}
	return block.NewHandle(ram.NewBytes(data, true), true, nil), nil
}

// Fingerprint tells ISO images apart, by a checksum of their start, where the volume descriptors
// have their sizes and dates. It closes the medium.
func Fingerprint(medium block.Disk) (string, error) {
	start := make([]byte, min(medium.Info().Size, 256<<10))
	err := errors.Join(block.ReadAt(medium, start, 0), medium.Close())
	return fmt.Sprintf("%x", sha256.Sum256(start)), err
}

// HoldsISO reports whether a volume has the first volume descriptor of ISO 9660 or UDF.
func (s *Backends) HoldsISO(volume string) (bool, error) {
	const at, length = 32 << 10, 4 << 10
	f, err := s.volumeFile(volume)
	if err != nil {
		return false, err
	}
	descriptor := make([]byte, length)
	if f.disk.Info().Size >= at+length {
		err = block.ReadAt(f.disk, descriptor, at)
	}
	id := string(descriptor[1:6])
	return id == "CD001" || id == "BEA01", errors.Join(err, f.close())
}
