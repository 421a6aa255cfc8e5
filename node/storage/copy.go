package storage

import (
	"fmt"
	"io"
	"sync"

	"ringo/api/errcode"
	"ringo/internal/release"
	"ringo/storage/pool"
	"ringo/storage/sparse"
)

// CopyKind says whether a copy shares the data of its source.
type CopyKind int

// The kinds.
const (
	LinkedIfTemplate CopyKind = iota // a linked clone if the source is a template in the same pool, and otherwise Full
	Full
	Linked // within one pool; in a cluster pool the source must be sealed
)

// CopyVolume makes a volume with the content of a volume or a snapshot, in any pool.
func (s *Pools) CopyVolume(from, to string, kind CopyKind, o pool.CopyOptions) error {
	source, name, err := s.Volume(from)
	if err != nil {
		return err
	}
	target, clone, err := s.Volume(to)
	local, isLocal := source.(localStore)
	switch {
	case err != nil:
		return err
	case kind == Linked && (source != target || !isLocal && !s.IsSealed(from)):
		return errcode.Conflict.Errorf("volume %s cannot be a linked clone of %s", to, from)
	case kind == Linked && isLocal:
		return local.Link(name, clone)
	case source == target && kind == Full && !isLocal:
		return s.SlabPool(from).CopyWhole(name, clone, o)
	case source == target:
		return source.Copy(name, clone, o)
	}
	open := source.Volume
	if o.Resting {
		open = source.OpenResting
	}
	d, err := open(name)
	if err != nil {
		return err
	}
	closeSource := sync.OnceValue(d.Close)
	defer closeSource()
	return s.FillVolume(to, d, func(r io.Reader) io.Reader { return &copyReader{r, d.Info().Size, closeSource, o.Progress} })
}

// copyReader reports the progress of a copy, and withholds the last bytes until confirm has succeeded. Data that was
// read from a cluster volume is valid only if the volume can then be closed without an error.
type copyReader struct {
	source   io.Reader
	left     uint64
	confirm  func() error
	progress func(uint64) error
}

// Read implements io.Reader.
func (c *copyReader) Read(p []byte) (int, error) {
	n, err := c.source.Read(p)
	c.left -= uint64(n)
	if c.left == 0 {
		if err := c.confirm(); err != nil {
			return 0, err
		}
	}
	if stop := c.progress(uint64(n)); stop != nil {
		return 0, stop
	}
	return n, err
}

// SkipZeroes implements sparse.Skipper.
func (c *copyReader) SkipZeroes(unit uint64) uint64 {
	if c.left == 0 { // the source is closed
		return 0
	}
	n := sparse.SkipZeroes(c.source, unit)
	c.left -= n
	return n
}

// IsSealed reports whether a volume is a template volume of a cluster pool.
func (s *Pools) IsSealed(full string) bool {
	p, name, _ := s.Volume(full)
	shared, ok := p.(clusterStore)
	if !ok {
		return false
	}
	v, snapshot, err := shared.Find(name)
	return err == nil && snapshot == "" && v.Sealed
}

// LinkedClones returns the volumes that depend on a template. A volume in a plain pool never has any.
func (s *Pools) LinkedClones(full string) []string {
	p, name, _ := s.Volume(full)
	if shared, ok := p.(clusterStore); ok {
		return shared.LinkedClones(name)
	}
	return nil
}

// Unseal makes a volume writable if it is sealed.
func (s *Pools) Unseal(full string) error {
	if !s.IsSealed(full) {
		return nil
	}
	if err := s.Level().Require(release.Level04, fmt.Sprintf("making the template %s writable", full)); err != nil {
		return err
	}
	p, name, err := s.Volume(full)
	if err != nil {
		return err
	}
	return p.(clusterStore).Unseal(name)
}
