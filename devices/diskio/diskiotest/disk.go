package diskiotest

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"

	"ringo/storage/block"
)

const unit = 512

// Disk is a disk of any size in memory. What was not written reads as Pattern with its Seed.
// Its fields are set while nothing else uses it.
type Disk struct {
	Properties block.Info
	Seed       byte
	Stall      bool  // requests wait for Release or Abort
	Deaf       bool  // Abort has no effect
	Err        error // the result of requests that are valid

	mu       sync.Mutex
	written  map[uint64][]byte
	waiting  []*block.Request
	log      []string
	onResize func()
}

// NewDisk makes a disk with a write cache that can discard and write zeroes.
func NewDisk(size uint64, sector uint32) *Disk {
	return &Disk{
		Properties: block.Info{Size: size, Sector: sector, Physical: 4096, Queues: 1, Cache: true, Discard: true, Zeroes: true},
		written:    map[uint64][]byte{},
	}
}

// Pattern is n bytes in which each word of 8 has its offset and the seed.
func Pattern(seed byte, offset uint64, n int) []byte {
	p := make([]byte, 0, n)
	for len(p) < n {
		p = binary.LittleEndian.AppendUint64(p, (offset+uint64(len(p)))<<8|uint64(seed))
	}
	return p
}

// Info implements block.Disk.
func (d *Disk) Info() block.Info { return d.Properties }

// NextData implements block.Disk.
func (d *Disk) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }

// Close implements block.Disk.
func (d *Disk) Close() error { return nil }

// OnResize implements block.Disk.
func (d *Disk) OnResize(f func()) { d.onResize = f }

// Resize changes the size.
func (d *Disk) Resize(size uint64) {
	d.Properties.Size = size
	d.onResize()
}

// Submit implements block.Disk.
func (d *Disk) Submit(_ int, batch []*block.Request) {
	d.mu.Lock()
	d.waiting = append(d.waiting, batch...)
	d.mu.Unlock()
	if !d.Stall {
		d.Release()
	}
}

// take removes requests from those that wait, and gives them with the last one first.
func (d *Disk) take(which func(*block.Request) bool) (taken []*block.Request) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.waiting = slices.DeleteFunc(d.waiting, func(r *block.Request) bool {
		if !which(r) {
			return false
		}
		taken = append(taken, r)
		return true
	})
	slices.Reverse(taken)
	return taken
}

// Release carries out the requests that wait, the last one first, and gives their number.
func (d *Disk) Release() int {
	all := d.take(func(*block.Request) bool { return true })
	for _, r := range all {
		r.Finish(d.execute(r), false)
	}
	return len(all)
}

// Abort implements block.Disk.
func (d *Disk) Abort(mine func(*block.Request) bool) {
	for _, r := range d.take(func(r *block.Request) bool { return !d.Deaf && mine(r) }) {
		r.Finish(block.ErrAborted, false)
	}
}

func (d *Disk) execute(r *block.Request) error {
	if err := d.Properties.Check(r); err != nil {
		return err
	}
	if d.Err != nil {
		return d.Err
	}
	d.note(r)
	switch r.Op {
	case block.Read:
		data := d.Content(r.Offset, int(r.Length))
		for _, p := range r.Pieces {
			data = data[copy(p, data):]
		}
	case block.Write:
		d.mu.Lock()
		defer d.mu.Unlock()
		for at, data := uint64(0), bytes.Join(r.Pieces, nil); at < r.Length; at += unit {
			d.written[r.Offset+at] = data[at : at+unit]
		}
	}
	return nil
}

func (d *Disk) note(r *block.Request) {
	line := r.Op.String()
	if r.Op != block.Flush {
		line += fmt.Sprintf(" %d+%d", r.Offset, r.Length)
	}
	if r.FUA {
		line += " FUA"
	}
	if r.Unmap {
		line += " unmap"
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.log = append(d.log, line)
}

// Done describes the requests that have succeeded since the last call, as "write 512+4096 FUA".
func (d *Disk) Done() (lines []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	lines, d.log = d.log, nil
	return lines
}

// Content returns whole sectors. Only writes change them.
func (d *Disk) Content(offset uint64, n int) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	p := Pattern(d.Seed, offset, n)
	for at := 0; at < n; at += unit {
		copy(p[at:], d.written[offset+uint64(at)])
	}
	return p
}
