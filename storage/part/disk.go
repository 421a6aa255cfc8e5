package part

import (
	"fmt"
	"sync/atomic"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// Disk is a range of another disk, which it does not close.
type Disk struct {
	below block.Disk
	start uint64
	info  block.Info
	gate  layer.Gate
	gone  atomic.Bool
}

// New makes a disk of size bytes of d from start on.
func New(d block.Disk, start, size uint64) (*Disk, error) {
	info := d.Info()
	if size == 0 || size > info.Size || start > info.Size-size || (start|size)%uint64(info.Sector) != 0 {
		return nil, fmt.Errorf("range of %d bytes at %d of a disk of %d bytes with sectors of %d: %w",
			size, start, info.Size, info.Sector, block.ErrRange)
	}
	info.Size = size
	return &Disk{below: d, start: start, info: info}, nil
}

// Info returns the underlying disk's Info, with the size of the partition.
func (p *Disk) Info() block.Info { return p.info }

// Submit hands the requests on.
func (p *Disk) Submit(queue int, batch []*block.Request) {
	b := layer.Begin(&p.gate, queue)
	for _, r := range batch {
		j := b.Job(r)
		if err := p.check(r); err != nil {
			j.Drop()
			r.Finish(err, false)
			continue
		}
		j.To(p.below, p.start+r.Offset, r.Length)
		b.Add(j)
	}
	b.End()
}

func (p *Disk) check(r *block.Request) error {
	if p.gone.Load() {
		return block.ErrGone
	}
	return p.info.Check(r)
}

// Abort implements block.Disk.
func (p *Disk) Abort(mine func(*block.Request) bool) { p.gate.Abort(p.below, mine) }

// NextData implements block.Disk.
func (p *Disk) NextData(at uint64) (start, length uint64) {
	size := p.info.Size
	start, length = p.below.NextData(p.start + min(at, size))
	if length == 0 || start >= p.start+size {
		return size, 0
	}
	start -= p.start
	return start, min(length, size-start)
}

// OnResize implements block.Disk. A range keeps its size when the disk below grows.
func (p *Disk) OnResize(func()) {}

// Close waits for the requests under way.
func (p *Disk) Close() error {
	p.gone.Store(true)
	p.gate.Wait()
	return nil
}
