package node

import (
	"errors"

	"ringo/api/bundle"
	"ringo/api/cloudinit"
	"ringo/storage/block"
	"ringo/storage/ram"
)

// cloudInit makes the disk that a VM's cloud-init reads, for one run. It lies in frames, so
// that admission control counts it.
func (s *drives) cloudInit(b *bundle.Bundle, v *bundle.VM) (*block.Handle, error) {
	mac := ""
	if len(v.NICs) > 0 {
		m, err := macOf(v, 0)
		if err != nil {
			return nil, err
		}
		mac = m.String()
	}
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
