package node

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"ringo/api/bundle"
	"ringo/internal/oplock"
	"ringo/memory/budget"
	"ringo/node/admission"
	"ringo/storage/block"
	"ringo/storage/imagefile"
	"ringo/storage/pool"
	"ringo/storage/ram"
)

var (
	// ErrNoPool says that ringo.yaml defines no pool of that name.
	ErrNoPool = errors.New("no such pool")
	// ErrNotEmpty says that something lies where a pool was to be made.
	ErrNotEmpty = errors.New("the device is not empty")
)

// Pool is a disk of the machine that holds volumes.
type Pool struct {
	Name, Device string
	drives       *drives
	heap         *budget.Account

	mu     oplock.Mutex
	pool   *pool.Pool // nil while it cannot be used
	on     block.Disk // the disk of the machine that pool lies on
	err    error      // why
	absent bool       // err says that the device holds no pool yet
}

// newPools opens the pools of a bundle. One that cannot be used stays on the list
// with its reason.
func newPools(s *drives, list []bundle.Pool) ([]*Pool, error) {
	var all []*Pool
	var errs []error
	for _, d := range list {
		p := &Pool{Name: d.Name, Device: d.Device, drives: s, heap: s.memory.Account(admission.Pools)}
		if err := p.open(func(block.Disk) error { return nil }); err != nil {
			errs = append(errs, err)
		}
		all = append(all, p)
	}
	return all, errors.Join(errs...)
}

// open takes the device and opens the pool in it, after prepare.
func (p *Pool) open(prepare func(block.Disk) error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pool != nil {
		return fmt.Errorf("pool %s: %w: it is a pool with %d volumes", p.Name, ErrNotEmpty, len(p.pool.Volumes()))
	}
	var d *block.Handle
	at, err := p.drives.findPool(p.Name, p.Device)
	if err == nil {
		d, err = p.drives.openAt(at, "pool "+p.Name, false)
	}
	if err == nil {
		if err = prepare(d); err == nil {
			p.pool, err = pool.OpenCharged(d, p.heap)
		}
		if err != nil {
			err = errors.Join(err, d.Close())
		} else {
			p.on = at.disk.Disk
			p.drives.notePool(p.Name, p.Device, at, d)
		}
	}
	p.absent = errors.Is(err, pool.ErrNoPool)
	switch {
	case p.absent:
		err = fmt.Errorf("pool %s: there is none on %s yet; make it with: pool create %s", p.Name, p.Device, p.Name)
	case err != nil:
		err = fmt.Errorf("pool %s on %s: %w", p.Name, p.Device, err)
	}
	p.err = err
	return err
}

// Create makes an empty pool on the device. What lies there is erased only if
// that was asked for.
func (p *Pool) Create(erase bool) error {
	return p.open(func(d block.Disk) error {
		if !erase {
			if err := empty(d); err != nil {
				return err
			}
		}
		return pool.Create(d, 0)
	})
}

// emptyEdge is how many bytes at each end of an empty device are zero.
const emptyEdge = 1 << 20

// empty looks where file systems, partition tables and pools begin and end.
func empty(d block.Disk) error {
	size := d.Info().Size
	n := min(emptyEdge, size)
	for _, off := range []uint64{0, size - n} {
		p := make([]byte, n)
		if err := block.ReadAt(d, p, off); err != nil {
			return err
		}
		if bytes.Count(p, []byte{0}) < len(p) { // much faster than the search below
			i := bytes.IndexFunc(p, func(r rune) bool { return r != 0 })
			return fmt.Errorf("%w: there is data at byte %d", ErrNotEmpty, off+uint64(i))
		}
	}
	return nil
}

// Use gives the open pool, or says why it cannot be used.
func (p *Pool) Use() (*pool.Pool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.pool, p.err
}

// HostMemory is how much of the host's heap the pool takes.
func (p *Pool) HostMemory() uint64 { return p.heap.Used() }

// unreadable reports whether a pool may be there and is not open.
func (p *Pool) unreadable() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err != nil && !p.absent
}

// Pools are the node's pools in the order of ringo.yaml.
func (n *Node) Pools() []*Pool { return n.drives.all() }

func (s *drives) all() []*Pool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pools
}

// Pool finds a pool by its name.
func (n *Node) Pool(name string) (*Pool, error) { return n.drives.pool(name) }

func (s *drives) pool(name string) (*Pool, error) {
	var names []string
	for _, p := range s.all() {
		if p.Name == name {
			return p, nil
		}
		names = append(names, p.Name)
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%w: %q; ringo.yaml defines none", ErrNoPool, name)
	}
	return nil, fmt.Errorf("%w: %q; there are: %s", ErrNoPool, name, strings.Join(names, ", "))
}

// Volume finds the pool of a volume that is named as POOL/NAME.
func (n *Node) Volume(full string) (*pool.Pool, string, error) { return n.drives.volumePool(full) }

func (s *drives) volumePool(full string) (*pool.Pool, string, error) {
	name, volume, ok := strings.Cut(full, "/")
	if !ok {
		return nil, "", fmt.Errorf("%q is no volume; give POOL/NAME", full)
	}
	p, err := s.pool(name)
	if err != nil {
		return nil, "", err
	}
	open, err := p.Use()
	return open, volume, err
}

// ImportVolume makes a volume of a file of the bundle. An image that is no raw one is
// unpacked on the way.
func (n *Node) ImportVolume(full, file string) error {
	d, err := n.Image(file)
	if err != nil {
		return err
	}
	defer d.Close()
	return n.FillVolume(full, d, func(r io.Reader) io.Reader { return r })
}

// Image gives a file of the bundle as the disk that it is the image of. It refuses formats
// that cannot be read, and an image that lacks its end.
func (n *Node) Image(file string) (block.Disk, error) {
	b, data, err := n.imageFile(file)
	if err != nil {
		return nil, err
	}
	if err := imagefile.CheckVolume(bytes.NewReader(data), uint64(len(data))); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return n.drives.read(b, file)
}

// RawImage gives a file of the bundle as a disk, whatever it holds.
func (n *Node) RawImage(file string) (block.Disk, error) {
	_, data, err := n.imageFile(file)
	if err != nil {
		return nil, err
	}
	return ram.NewSparse(sectors(data), data, n.drives.frames)
}

// imageFile gives a file of the bundle. The node's settings are none: they may hold secrets.
func (n *Node) imageFile(file string) (*bundle.Bundle, []byte, error) {
	b := n.Bundle()
	if b == nil {
		return nil, nil, fmt.Errorf("%w: %q; the node has no bundle", bundle.ErrNoFile, file)
	}
	if path.Clean("/"+file) == "/"+bundle.ConfigName {
		return nil, nil, fmt.Errorf("%w: %s holds the node's settings", bundle.ErrNoFile, bundle.ConfigName)
	}
	data, err := fileOf(b, file)
	return b, data, err
}

// FillVolume makes a volume with the content of a disk, unless that was partitioned for another
// sector size than the pool's. All of it goes through a reader of the caller's, who sees how far
// it is and can end it by an error.
func (n *Node) FillVolume(full string, from block.Disk, through func(io.Reader) io.Reader) error {
	p, _, err := n.drives.volumePool(full)
	if err != nil {
		return err
	}
	if err := imagefile.CheckSector(block.Reader(from), from.Info().Size, p.Sector()); err != nil {
		return err
	}
	return n.FillVolumeRaw(full, from, through)
}

// FillVolumeRaw is FillVolume for any content.
func (n *Node) FillVolumeRaw(full string, from block.Disk, through func(io.Reader) io.Reader) error {
	p, name, err := n.drives.volumePool(full)
	if err != nil {
		return err
	}
	size, unit := from.Info().Size, uint64(p.Sector())
	return p.Import(name, (size+unit-1)/unit*unit, through(io.NewSectionReader(block.Reader(from), 0, int64(size))))
}

// closePools makes everything stable before the machine turns off.
func (n *Node) closePools() {
	for _, p := range n.Pools() {
		open, err := p.Use()
		if err == nil {
			err = open.Close()
		} else {
			err = nil // it was said when it was opened
		}
		if err != nil {
			n.log.Errorf("pool %s: %v", p.Name, err)
		}
	}
}
