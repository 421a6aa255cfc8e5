package qos

import "ringo/storage/block"

// below is a disk under a layer, with the methods that the layer only passes on.
type below struct{ disk block.Disk }

// Info implements block.Disk.
func (b below) Info() block.Info { return b.disk.Info() }

// NextData implements block.Sparse.
func (b below) NextData(at uint64) (start, length uint64) { return block.NextData(b.disk, at) }

// OnResize implements block.Resizer.
func (b below) OnResize(f func()) {
	if r, ok := b.disk.(block.Resizer); ok {
		r.OnResize(f)
	}
}

// Abort implements block.Aborter.
func (b below) Abort(mine func(*block.Request) bool) {
	if a, ok := b.disk.(block.Aborter); ok {
		a.Abort(mine)
	}
}

// dataBytes is how many bytes a request transfers.
func dataBytes(r *block.Request) uint64 {
	if r.Op > block.Write {
		return 0
	}
	return r.Length
}
