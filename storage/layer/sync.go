package layer

import (
	"errors"

	"ringo/storage/block"
)

type waiter chan struct{}

func (w waiter) Complete(*block.Request, bool) { w <- struct{}{} }

// Now runs the job that build makes of a request, and waits for it. The request itself is not
// completed.
func Now(g *Gate, r *block.Request, build func(*Job)) error {
	done := make(waiter, 1)
	inner := &block.Request{Op: r.Op, Offset: r.Offset, Length: r.Length, Pieces: r.Pieces, Priority: r.Priority, Done: done}
	defer g.leave(g.enter()) // not left to the job, which a panic never ends
	b := Begin(new(Gate), 0)
	j := b.Job(inner)
	build(j)
	b.Add(j)
	b.End()
	<-done
	return inner.Err
}

// blank holds the zeroes that Clear writes to a disk without WriteZeroes.
var blank [64 << 10]byte

// Clear makes a range read as zeroes, on any disk.
func Clear(d block.Disk, off, n uint64) error {
	if n == 0 {
		return nil
	}
	if d.Info().Zeroes {
		err := block.Do(d, &block.Request{Op: block.WriteZeroes, Offset: off, Length: n})
		if !errors.Is(err, block.ErrUnsupported) {
			return err
		}
	}
	for n > 0 {
		now := min(n, uint64(len(blank)))
		if err := block.WriteAt(d, blank[:now], off); err != nil {
			return err
		}
		off, n = off+now, n-now
	}
	return nil
}
