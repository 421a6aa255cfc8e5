package relocate

import (
	"bytes"
	"context"
	"fmt"
	"sync"

	"ringo/storage/block"
)

const (
	copiers = 3
	// maxCopy is also the largest extent of a cluster volume. A write to a part of a new extent has to pad the rest.
	maxCopy  = 1 << 20
	maxZero  = 16 << 20 // a write to the same range waits for it
	zeroUnit = 64 << 10 // in which zeroes are found
)

// span is a range of bytes.
type span struct{ start, end uint64 }

// Copy makes the destination equal to the source, with zeroes after it, and stable. progress gets
// the offset that it has reached, and the end. After an error only Cancel is left.
func (m *Move) Copy(ctx context.Context, progress func(done, total uint64)) error {
	op := &operation{aborted: m.failed.Done()}
	if m.begin(op) != nil {
		return ErrClosed
	}
	defer m.finish(op)
	defer context.AfterFunc(ctx, func() { m.giveUp(ctx.Err()) })()
	spans := make(chan span)
	var workers sync.WaitGroup
	for range copiers {
		workers.Go(func() {
			buf := make([]byte, maxCopy)
			for s := range spans {
				if err := m.copy(op, s, buf); err != nil {
					m.giveUp(err)
				}
			}
		})
	}
	m.plan(spans, progress)
	close(spans)
	workers.Wait()
	if ctx.Err() != nil {
		m.giveUp(ctx.Err())
	}
	if m.from.Info().Size != m.info.Size {
		m.giveUp(block.ErrResized)
	}
	m.mu.Lock()
	m.equal = m.failed.Err() == nil
	m.mu.Unlock()
	if err := context.Cause(m.failed); err != nil {
		return err
	}
	if err := m.start(op, m.to, block.Request{Op: block.Flush}).wait(); err != nil {
		return fmt.Errorf("the destination: flush: %w", err)
	}
	return nil
}

// plan finds the ranges in which either disk has data. What is written after it has looked goes to
// both disks anyway.
func (m *Move) plan(spans chan<- span, progress func(done, total uint64)) {
	total := m.to.Info().Size
	var source, destination span
	for at := uint64(0); m.failed.Err() == nil; {
		if source.end <= at {
			source = m.sourceData(at, total)
		}
		if destination.end <= at {
			destination = nextData(m.to, at, total)
		}
		if at = max(at, min(source.start, destination.start)); at >= total {
			return
		}
		end := min(at-at%maxCopy+maxCopy, source.end)
		if at < source.start {
			end = min(at+maxZero, source.start, destination.end)
		}
		progress(at, total)
		spans <- span{at, end}
		at = end
	}
}

// nextData returns the next range with data, or an empty one at none.
func nextData(d block.Disk, at, none uint64) span {
	if start, length := d.NextData(at); length > 0 {
		return span{start, start + length}
	}
	return span{none, none}
}

func (m *Move) sourceData(at, none uint64) span {
	if at < m.info.Size {
		return nextData(m.from, at, none)
	}
	return span{none, none}
}

// copy makes a range equal.
func (m *Move) copy(op *operation, s span, buf []byte) error {
	held := m.ranges.Acquire(s.start, s.end-1, op.aborted)
	if held == nil {
		return nil
	}
	defer m.ranges.Release(held)
	for at := s.start; at < s.end; {
		data := m.sourceData(at, s.end)
		if data.start > at {
			if err := m.zero(op, span{at, min(data.start, s.end)}); err != nil {
				return err
			}
			at = data.start
			continue
		}
		p := buf[:min(data.end, s.end, at+maxCopy)-at]
		if err := m.start(op, m.from, transfer(block.Read, p, at)).wait(); err != nil {
			return fmt.Errorf("the source: read at byte %d: %w", at, err)
		}
		if err := m.update(op, p, at); err != nil {
			return err
		}
		at += uint64(len(p))
	}
	return nil
}

func transfer(op block.Op, p []byte, at uint64) block.Request {
	return block.Request{Op: op, Offset: at, Length: uint64(len(p)), Pieces: [][]byte{p}}
}

// update writes p to the destination. With KeepEqual it writes only the parts that differ.
func (m *Move) update(op *operation, p []byte, at uint64) error {
	if !m.KeepEqual {
		return m.write(op, p, at)
	}
	old := make([]byte, len(p))
	if err := m.start(op, m.to, transfer(block.Read, old, at)).wait(); err != nil {
		return fmt.Errorf("the destination: read at byte %d: %w", at, err)
	}
	return eachDifference(old, p, func(from, to int) error { return m.write(op, p[from:to], at+uint64(from)) })
}

// write writes data to the destination, whose holes stay where the data is zeroes.
func (m *Move) write(op *operation, p []byte, at uint64) error {
	isZero := func(from int) bool {
		part := p[from:min(from+zeroUnit, len(p))]
		return bytes.Count(part, []byte{0}) == len(part)
	}
	for from := 0; from < len(p); {
		zero, to := isZero(from), from+zeroUnit
		for to < len(p) && isZero(to) == zero {
			to += zeroUnit
		}
		to = min(to, len(p))
		if zero {
			if err := m.zero(op, span{at + uint64(from), at + uint64(to)}); err != nil {
				return err
			}
		} else if err := m.start(op, m.to, transfer(block.Write, p[from:to], at+uint64(from))).wait(); err != nil {
			return fmt.Errorf("the destination: write at byte %d: %w", at+uint64(from), err)
		}
		from = to
	}
	return nil
}

// zero makes a range of the destination read as zeroes.
func (m *Move) zero(op *operation, s span) error {
	if nextData(m.to, s.start, s.end).start >= s.end {
		return nil
	}
	if err := m.start(op, m.to, block.Request{Op: block.WriteZeroes, Offset: s.start, Length: s.end - s.start, Unmap: true}).wait(); err != nil {
		return fmt.Errorf("the destination: write zeroes at byte %d: %w", s.start, err)
	}
	return nil
}
