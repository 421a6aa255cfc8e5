package storage

import (
	"errors"

	"ringo/api/bundle"
	"ringo/config/cloudinit"
	"ringo/storage/block"
	"ringo/storage/ram"
)

// CloudInit builds the disk that a VM's cloud-init reads, for one run. macs are the MAC addresses of the VM's NICs.
func (s *Backends) CloudInit(b *bundle.Bundle, v *bundle.VM, macs []string) (*block.Handle, error) {
	image, err := cloudinit.Disk(v, macs, func(name string) ([]byte, error) { return fileOf(b, name) })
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
