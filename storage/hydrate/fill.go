package hydrate

import (
	"bytes"
	"context"
	"errors"
	"math"
	"time"

	"ringo/internal/oplock"
	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/layer"
)

const (
	// The pause before another attempt at the source doubles from minRetry to maxRetry.
	minRetry = 250 * time.Millisecond
	maxRetry = 5 * time.Second
	// sparseUnit is the smallest range of zeroes that is left unallocated. It is the usual extent of a small pool.
	sparseUnit = 64 << 10
)

var zeroes [sparseUnit]byte

// outage marks an error of the source that another attempt may not have.
type outage struct{ error }

func (o outage) Unwrap() error { return o.error }

// noteSource records the result of a call of the source, and marks an outage.
func (d *Disk) noteSource(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return block.ErrAborted
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case err == nil:
		d.outage = nil
		return nil
	case errors.Is(err, ErrDamaged):
		d.outage, d.damage = nil, err
		return err
	}
	d.outage = err
	return outage{err}
}

// outlast repeats try for as long as it fails with an outage.
func outlast(ctx context.Context, try func() error) error {
	for pause := minRetry; ; pause = min(2*pause, maxRetry) {
		err := try()
		if _, again := errors.AsType[outage](err); !again {
			return err
		}
		if !wait.Sleep(ctx, pause) {
			return block.ErrAborted
		}
	}
}

// locked calls f with the range lock of some segments.
func (d *Disk) locked(ctx context.Context, r run, f func() error) error {
	held := d.locks.Acquire(r.first, r.end-1, ctx.Done())
	if held == nil {
		return block.ErrAborted
	}
	defer d.locks.Release(held)
	return f()
}

// fetch makes segments present, and waits for a source that is away. It holds no lock between two attempts.
func (d *Disk) fetch(ctx context.Context, r run, turn *oplock.Mutex) error {
	return outlast(ctx, func() error {
		return d.locked(ctx, r, func() error { return d.fill(ctx, r, turn) })
	})
}

// fill copies the missing segments of a run into the volume. The caller holds their range lock. If turn is not nil,
// it is held for the writes.
func (d *Disk) fill(ctx context.Context, r run, turn *oplock.Mutex) error {
	m := d.segments
	for {
		missing := m.present.gap(r, math.MaxUint64)
		if missing.empty() {
			return nil
		}
		at, length := m.bytesOf(missing)
		buffer := layer.NewBuffer(length)
		err := d.noteSource(ctx, d.source.ReadAt(ctx, buffer.Bytes, at))
		if err == nil {
			err = d.writeSparse(ctx, buffer.Bytes, at, turn)
		}
		buffer.Free()
		if err != nil {
			return err
		}
		m.add(missing)
	}
}

// writeSparse writes data to the volume, and allocates no space for its ranges of zeroes.
func (d *Disk) writeSparse(ctx context.Context, data []byte, at uint64, turn *oplock.Mutex) error {
	if turn != nil {
		turn.Lock()
		defer turn.Unlock()
	}
	// The zeroes come first. Afterwards the extents of the data beside them would look as if they needed clearing.
	for _, wantZeroes := range []bool{true, false} {
		for from := 0; from < len(data); {
			length, areZeroes := leadingRun(data[from:])
			var err error
			switch {
			case areZeroes && wantZeroes:
				err = d.clear(ctx, at+uint64(from), uint64(length))
			case !areZeroes && !wantZeroes:
				err = write(ctx, d.Below, data[from:][:length], at+uint64(from))
			}
			if err != nil {
				return err
			}
			from += length
		}
	}
	return nil
}

// leadingRun returns the length of the first units of data that are all zeroes, or that all are not.
func leadingRun(data []byte) (length int, areZeroes bool) {
	for length < len(data) {
		unit := data[length:min(length+sparseUnit, len(data))]
		isZeroes := bytes.Equal(unit, zeroes[:len(unit)])
		if length > 0 && isZeroes != areZeroes {
			break
		}
		length, areZeroes = length+len(unit), isZeroes
	}
	return length, areZeroes
}

// clear makes a range of the volume read as zeroes. That takes no request unless a power cut has left data there.
func (d *Disk) clear(ctx context.Context, at, length uint64) error {
	start, _ := d.Below.NextData(at)
	if start >= at+length {
		return nil
	}
	return do(ctx, d.Below, &block.Request{Op: block.WriteZeroes, Offset: start, Length: at + length - start, Unmap: true})
}
