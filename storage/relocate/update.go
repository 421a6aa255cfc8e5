package relocate

import (
	"bytes"
	"context"
	"fmt"

	"ringo/storage/block"
)

// compareUnit is the unit in which data is compared with what a destination has.
const compareUnit = 16 << 10

// Sink receives the data and the holes of a disk.
type Sink interface {
	Write(at uint64, p []byte) error
	Zero(at, n uint64) error
}

// Send passes a range of a disk to a sink. Holes are passed as Zero without being read.
func Send(ctx context.Context, d block.Disk, at, length uint64, to Sink) error {
	end := at + length
	buf := make([]byte, min(length, maxCopy))
	for data := (span{}); at < end; {
		if err := ctx.Err(); err != nil {
			return err
		}
		if data.end <= at {
			data = nextData(d, at, end)
		}
		var n uint64
		var err error
		if at < data.start {
			n = min(data.start, end) - at
			err = to.Zero(at, n)
		} else if n = min(data.end, end, at+maxCopy) - at; n > 0 {
			if err = block.ReadAt(d, buf[:n], at); err == nil {
				err = to.Write(at, buf[:n])
			}
		}
		if err != nil {
			return err
		}
		at += n
	}
	return nil
}

// Updater is a Sink that writes only what differs from the content of a disk. So a volume goes on sharing the
// rest with its snapshots. One goroutine at a time may use it.
type Updater struct {
	Disk block.Disk
	old  []byte
}

// Write implements Sink.
func (u *Updater) Write(at uint64, p []byte) error {
	if len(u.old) < len(p) {
		u.old = make([]byte, len(p))
	}
	old := u.old[:len(p)]
	if err := block.ReadAt(u.Disk, old, at); err != nil {
		return err
	}
	return eachDifference(old, p, func(from, to int) error { return block.WriteAt(u.Disk, p[from:to], at+uint64(from)) })
}

// Zero implements Sink.
func (u *Updater) Zero(at, n uint64) error {
	end := at + n
	if end < at || end > u.Disk.Info().Size {
		return fmt.Errorf("zeroes at byte %d: %w", at, block.ErrRange)
	}
	for {
		data := nextData(u.Disk, at, end)
		if at = max(at, data.start); at >= end {
			return nil
		}
		n := min(data.end, end, (at/maxZero+1)*maxZero) - at
		if err := u.zero(at, n); err != nil {
			return err
		}
		at += n
	}
}

// zero writes zeroes to a range unless it already reads as zeroes. The range may lie in an extent that also has data,
// and a needless write would unshare that extent.
func (u *Updater) zero(at, n uint64) error {
	old := make([]byte, min(n, maxCopy))
	for done := uint64(0); done < n; done += maxCopy {
		p := old[:min(n-done, maxCopy)]
		if err := block.ReadAt(u.Disk, p, at+done); err != nil {
			return err
		}
		if bytes.Count(p, []byte{0}) != len(p) {
			return block.Do(u.Disk, &block.Request{Op: block.WriteZeroes, Offset: at, Length: n, Unmap: true})
		}
	}
	return nil
}

// eachDifference compares two slices of equal length in steps of compareUnit, and calls f for each run that differs.
func eachDifference(old, p []byte, f func(from, to int) error) error {
	differs := func(at int) bool {
		end := min(at+compareUnit, len(p))
		return !bytes.Equal(old[at:end], p[at:end])
	}
	for from := 0; from < len(p); from += compareUnit {
		to := from
		for to < len(p) && differs(to) {
			to += compareUnit
		}
		if to > from {
			if err := f(from, min(to, len(p))); err != nil {
				return err
			}
			from = to
		}
	}
	return nil
}
