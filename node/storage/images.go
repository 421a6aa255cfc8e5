package storage

import (
	"bytes"
	"fmt"
	"path"

	"ringo/api/bundle"
	"ringo/memory"
	"ringo/node/admission"
	"ringo/storage/block"
	"ringo/storage/imagefile"
	"ringo/storage/ram"
)

// Images are the files of a node's bundle as disks, for imports into volumes.
type Images struct {
	pools  *Pools
	frames memory.PageAllocator
	bundle func() *bundle.Bundle
}

// NewImages takes the host's frames, and the node's bundle, which may be nil.
func NewImages(p *Pools, frames memory.PageAllocator, b func() *bundle.Bundle) *Images {
	return &Images{p, diskFrames{frames, p.memory}, b}
}

// Open gives a file of the bundle as the disk that it is the image of. It refuses formats
// that cannot be read, and an image that lacks its end.
func (s *Images) Open(file string) (block.Disk, error) {
	b, data, err := s.imageFile(file)
	if err != nil {
		return nil, err
	}
	if err := imagefile.CheckVolume(bytes.NewReader(data), uint64(len(data))); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return s.read(b, file)
}

// OpenRaw gives a file of the bundle as a disk, whatever it holds.
func (s *Images) OpenRaw(file string) (block.Disk, error) {
	_, data, err := s.imageFile(file)
	if err != nil {
		return nil, err
	}
	return ram.NewSparse(sectors(data), data, s.frames)
}

// imageFile gives a file of the bundle. The node's settings are none: they may hold secrets.
func (s *Images) imageFile(file string) (*bundle.Bundle, []byte, error) {
	b := s.bundle()
	if b == nil {
		return nil, nil, fmt.Errorf("%w: %q; the node has no bundle", bundle.ErrNoFile, file)
	}
	if path.Clean("/"+file) == "/"+bundle.ConfigName {
		return nil, nil, fmt.Errorf("%w: %s holds the node's settings", bundle.ErrNoFile, bundle.ConfigName)
	}
	data, err := fileOf(b, file)
	return b, data, err
}

// read gives an image of the bundle as it is there. The node's settings are none: they
// may hold secrets.
func (s *Images) read(b *bundle.Bundle, name string) (block.Disk, error) {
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
	return OpenQcow2(b, &bundle.Disk{Image: name, ReadOnly: true}, d, s.pools.memory.Account(admission.API))
}
