package storage

import (
	"errors"

	"ringo/api/bundle"
	"ringo/config/cloudinit"
	"ringo/storage/block"
	"ringo/storage/ram"
)

// CloudInit makes the disk that a VM's cloud-init reads, for one run. mac is that of its first NIC,
// if any.
func (s *Backends) CloudInit(b *bundle.Bundle, v *bundle.VM, mac string) (*block.Handle, error) {
	image, err := cloudinit.Disk(v, mac, func(name string) ([]byte, error) { return fileOf(b, name) })
	if err != nil {
		return nil, err
	}
	d, err := ram.NewSparse(uint64(len(image)), nil, s.frames)
	if err != nil {
		return nil, err
	}
	if err := block.WriteAt(d, image, 0); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return block.NewHandle(d, true, d.Close), nil
}
