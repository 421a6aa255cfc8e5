package access

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/sparse"
)

const (
	// pieceSize is how much of a range is in memory at a time. It is a multiple of every sector size.
	pieceSize = 256 << 10
	// maxExtents bounds the look-ups for one list of extents, and so its size.
	maxExtents = 4096
	// abortInterval is how often a request is aborted until it has ended: a disk may miss one that is just on its way.
	abortInterval = 100 * time.Millisecond
)

var pieces = sync.Pool{New: func() any { return new([pieceSize]byte) }}

// Disk is an open disk during one request of a client. Its methods are called between Enter and Leave of the Gate.
type Disk struct {
	block.Disk
	Gate *Gate
	Heap *budget.Account
	// Ended is the error of a request that the end of the Gate has cut short.
	Ended error
}

// CopyRange writes some bytes of the disk to a writer. The range need not be aligned.
func (d Disk) CopyRange(ctx context.Context, to io.Writer, offset, length uint64) error {
	info := d.Info()
	if offset > info.Size || length > info.Size-offset {
		return errcode.Invalid.Errorf("%d bytes at %d exceed the disk, which has %d", length, offset, info.Size)
	}
	if err := fault.Reserve(d.Heap, pieceSize, "a read"); err != nil {
		return err
	}
	defer d.Heap.Give(pieceSize)
	buf := pieces.Get().(*[pieceSize]byte)
	defer pieces.Put(buf)
	sector, end := uint64(info.Sector), offset+length
	alignedEnd := (end + sector - 1) / sector * sector
	for offset < end {
		at := offset / sector * sector
		p := buf[:min(pieceSize, alignedEnd-at)]
		if err := d.do(ctx, &block.Request{Op: block.Read, Offset: at, Length: uint64(len(p)), Pieces: [][]byte{p}}); err != nil {
			return err
		}
		wanted := p[offset-at : min(uint64(len(p)), end-at)]
		if _, err := to.Write(wanted); err != nil {
			return err
		}
		offset += uint64(len(wanted))
	}
	return nil
}

// completion is the block.Completer of one request.
type completion chan struct{}

func (c completion) Complete(*block.Request, bool) { close(c) }

// do runs a request. It aborts the request once the client has left or the gate is shut, because the storage may never
// answer. It returns only when the disk no longer touches the request's memory.
func (d Disk) do(ctx context.Context, r *block.Request) error {
	select {
	case <-d.Gate.Ended():
		return d.Ended
	default:
	}
	done := make(completion)
	r.Done = done
	d.Submit(0, []*block.Request{r})
	var interrupted error
	select {
	case <-done:
	case <-ctx.Done():
		interrupted = ctx.Err()
	case <-d.Gate.Ended():
		interrupted = d.Ended
	}
	if interrupted != nil {
		d.abort(r, done)
		return interrupted
	}
	if r.Err != nil {
		return fmt.Errorf("%s of %d bytes at %d: %w", r.Op, r.Length, r.Offset, r.Err)
	}
	return nil
}

func (d Disk) abort(r *block.Request, done completion) {
	for {
		d.Abort(func(other *block.Request) bool { return other == r })
		select {
		case <-done:
			return
		case <-time.After(abortInterval):
		}
	}
}

// ListExtents returns the ranges of a disk from an offset on, or the first of them if they are many. Ranges that touch
// become one.
func (d Disk) ListExtents(ctx context.Context, next sparse.Ranges, from uint64) (v1.Extents, error) {
	info := d.Info()
	if from > info.Size {
		return v1.Extents{}, fault.Field("offset", "found %d, and the disk has %d bytes", from, info.Size)
	}
	list := v1.Extents{Extents: []v1.Extent{}, End: from}
	for n := 0; n < maxExtents && list.End < info.Size; n++ {
		if err := ctx.Err(); err != nil { // a look-up may wait for the storage
			return v1.Extents{}, err
		}
		start, length := next(list.End / uint64(info.Sector) * uint64(info.Sector))
		if length == 0 {
			list.End = info.Size
			break
		}
		end := min(start+length, info.Size)
		start = max(start, list.End)
		if last := len(list.Extents) - 1; last >= 0 && start == list.End {
			list.Extents[last].Length += end - start
		} else {
			list.Extents = append(list.Extents, v1.Extent{Offset: start, Length: end - start})
		}
		list.End = end
	}
	return list, nil
}
