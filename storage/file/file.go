package file

import (
	"os"

	"ringo/storage/block"
)

// Disk is a file as a disk with sectors of 512 bytes.
type Disk struct {
	f    *os.File
	size uint64
}

// New makes a disk of a file. What is behind the file's end reads as zeros only if the file
// is that long.
func New(f *os.File, size uint64) *Disk { return &Disk{f, size} }

// Open opens a file, which gets the size.
func Open(name string, size uint64) (*Disk, error) {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := f.Truncate(int64(size)); err != nil {
		_ = f.Close()
		return nil, err
	}
	return New(f, size), nil
}

// Resized gives the file another size, durably, and returns a disk of that size. Both disks share the open file.
func (d *Disk) Resized(size uint64) (*Disk, error) {
	if err := d.f.Truncate(int64(size)); err != nil {
		return nil, err
	}
	return New(d.f, size), d.f.Sync()
}

// Info implements block.Disk.
func (d *Disk) Info() block.Info { return block.Info{Size: d.size, Sector: 512} }

// Submit implements block.Disk.
func (d *Disk) Submit(_ int, batch []*block.Request) {
	for i, r := range batch {
		r.Finish(d.do(r), i < len(batch)-1)
	}
}

func (d *Disk) do(r *block.Request) error {
	info := d.Info()
	if err := info.Check(r); err != nil {
		return err
	}
	at := int64(r.Offset)
	for _, p := range r.Pieces {
		var err error
		switch r.Op {
		case block.Read:
			_, err = d.f.ReadAt(p, at)
		case block.Write:
			_, err = d.f.WriteAt(p, at)
		}
		if err != nil {
			return err
		}
		at += int64(len(p))
	}
	switch r.Op {
	case block.Flush:
		return d.f.Sync()
	case block.Discard, block.WriteZeroes:
		return block.ErrUnsupported
	}
	return nil
}

// Abort implements block.Disk. A system call cannot be interrupted.
func (d *Disk) Abort(func(*block.Request) bool) {}

// NextData implements block.Disk. It knows no holes.
func (d *Disk) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }

// OnResize implements block.Disk. The size is fixed.
func (d *Disk) OnResize(func()) {}

// Close closes the file.
func (d *Disk) Close() error { return d.f.Close() }
