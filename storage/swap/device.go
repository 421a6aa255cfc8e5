package swap

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
	"time"

	"ringo/memory"
	"ringo/storage/block"
)

const (
	pageSize = int(memory.Page4K)
	// ExtentSize is the unit in which VMs take swap.
	ExtentSize = uint64(memory.Page2M)
	// BufferBytes is the heap that a Device takes.
	BufferBytes = 9 << 20

	writeBuffers, writePages = 16, 64
	pageBuffers, runBuffers  = 256, 16

	retryTime = time.Second
	// pauseTime is how long no write begins after one that the disk has refused.
	pauseTime = 10 * time.Second
)

var errBusy = errors.New("swap takes no write now")

// Device is the swap of one node. Any goroutine may use it.
type Device struct {
	disk  block.Disk
	total uint32 // extents
	fua   bool

	mu               sync.Mutex // guards what follows, and the areas with their extents
	fresh            uint32     // extents from this one on were never given out
	free             []uint32
	writes           []*write // idle
	pages            readers  // for reads of one page
	runs             readers  // for longer ones
	reading, writing progress
	paused           time.Time // no write begins before
}

// Open takes a disk that is blank or this node's swap. The caller closes the disk after all areas.
// fua is for a disk that can lose its write cache while the node runs, such as an array's LUN.
func Open(disk block.Disk, node string, fua bool) (*Device, error) {
	if err := Claim(disk, node); err != nil {
		return nil, err
	}
	return New(disk, fua), nil
}

// Claim is the part of Open that reads and writes the disk.
func Claim(disk block.Disk, node string) error {
	switch info := disk.Info(); {
	case info.ReadOnly:
		return block.ErrReadOnly
	case info.Size < 2*ExtentSize:
		return fmt.Errorf("it has %d bytes, and swap needs 4 MiB at least", info.Size)
	}
	return claim(disk, node, make([]byte, checked))
}

// New is the rest of Open. No request may reach the medium before Claim has succeeded.
func New(disk block.Disk, fua bool) *Device {
	d := &Device{disk: disk, fua: fua, total: uint32(min(disk.Info().Size/ExtentSize-1, 1<<31))}
	// Each buffer begins at a page, for DMA, and has a further one behind it, for a tag.
	room := make([]byte, (writeBuffers*(writePages+1)+pageBuffers*2+runBuffers*(memory.SwapReadPages+1))*pageSize)
	cut := func(pages int) (buf []byte) {
		buf, room = room[:(pages+1)*pageSize], room[(pages+1)*pageSize:]
		return buf
	}
	for range writeBuffers {
		d.writes = append(d.writes, &write{buf: cut(writePages)})
	}
	for range pageBuffers {
		d.pages.idle = append(d.pages.idle, &reader{device: d, pool: &d.pages, buf: cut(1)})
	}
	for range runBuffers {
		d.runs.idle = append(d.runs.idle, &reader{device: d, pool: &d.runs, buf: cut(memory.SwapReadPages)})
	}
	return d
}

// Size is the bytes of all extents.
func (d *Device) Size() uint64 { return uint64(d.total) * ExtentSize }

// Busy reports whether all buffers for writes are in use, and one is likely to be free soon.
func (d *Device) Busy() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.writes) == 0 && d.writing.moving()
}

// Moving reports whether the writes that are under way are likely to end soon.
func (d *Device) Moving() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.writing.moving()
}

// Problem says why the disk fails or does not answer.
func (d *Device) Problem() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return cmp.Or(d.writing.problem(), d.reading.problem())
}

// takeExtent is false if all are in use. mu is held.
func (d *Device) takeExtent() (n uint32, ok bool) {
	if last := len(d.free) - 1; last >= 0 {
		n, d.free = d.free[last], d.free[:last]
		return n, true
	}
	if d.fresh == d.total {
		return 0, false
	}
	d.fresh++
	return d.fresh - 1, true
}

// ended undoes progress.began. mu is held.
func (d *Device) ended(p *progress, e *extent) {
	p.pending--
	d.drop(e)
}

// drop ends one use of an extent. After the last, no request can reach it and another VM may have it.
func (d *Device) drop(e *extent) {
	e.users--
	if e.users == 0 {
		d.free = append(d.free, e.number)
		e.seals.free()
	}
}

// transient reports whether the same request may succeed later.
func transient(err error) bool {
	for _, final := range []error{block.ErrMedium, block.ErrNoSpace, block.ErrReadOnly, block.ErrRange, block.ErrUnsupported} {
		if errors.Is(err, final) {
			return false
		}
	}
	return err != nil
}
