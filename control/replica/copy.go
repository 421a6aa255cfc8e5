package replica

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"ringo/api/v1"
	"ringo/internal/background"
	"ringo/internal/panics"
	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/pool"
)

const (
	// parallelWrites is how many records of a download are written at once. Each has up to 256 KiB.
	parallelWrites = 16
	// saveTime is between two partial instants of a long sync.
	saveTime = 10 * time.Minute
	// spaceInterval is after how many records the pool's free space is looked at.
	spaceInterval = 16
	// maxTries is how often a download goes on after breaks without any progress.
	maxTries = 3
	// compareSize is how many bytes are read at once to compare the disk with a record.
	compareSize = 64 << 10
)

var (
	compareBuffers = sync.Pool{New: func() any { return new([compareSize]byte) }}
	zeroPiece      [compareSize]byte
)

var errSaveDue = errors.New("it is time to save the progress")

// copyDisk downloads the rest of a disk into its volume. Whatever it returns, the disk is done as far as it says.
func (s *syncing) copyDisk(ctx context.Context, e *v1.Export, x *instant, k *disk, to block.Disk) error {
	defer background.Enter()()
	p, _, err := s.env.Node.Pools.Volume(k.Volume)
	if err != nil {
		return err
	}
	replaces := !k.Incremental && s.complete.findDisk(func(o disk) bool { return o.Volume == k.Volume }) != nil
	begun, paced, records := time.Now(), time.Now(), 0
	for tries := 1; k.Done < k.Size; tries++ {
		w, at, others := newWriter(to, replaces), k.Done, x.done()-k.Done
		var local error // is no reason to try again
		err := s.source.download(ctx, e, k, func(offset, zeroes uint64, data []byte) error {
			records++
			if records%spaceInterval == 1 {
				if all, free := p.Space(); free < pool.ImportReserve(all) {
					local = pool.ErrReserve
				}
			}
			if local = cmp.Or(local, ctx.Err()); local == nil {
				local = w.write(offset, zeroes, data)
			}
			if local != nil {
				return local
			}
			at, s.received = offset+zeroes+uint64(len(data)), s.received+uint64(len(data))
			s.progress(others+at, x.size())
			if s.Rate != 0 {
				paced = later(paced, time.Now().Add(-time.Second)).Add(time.Duration(uint64(len(data)) * uint64(time.Second) / s.Rate))
				wait.Sleep(ctx, time.Until(paced))
			}
			if e.Resumable && time.Since(begun) > saveTime {
				local = errSaveDue
			}
			return local
		})
		if failed := w.wait(); failed != nil {
			return failed
		}
		if at > k.Done {
			tries = 1
		}
		_, refused := errors.AsType[*refusal](err)
		k.Done = at
		if err == nil {
			k.Done = k.Size
		} else if local != nil || refused || tries >= maxTries || !wait.Sleep(ctx, time.Duration(tries)*time.Second) {
			return err
		}
	}
	return nil
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// writer writes records in parallel. They do not overlap.
type writer struct {
	to block.Disk
	// compare skips writes that would not change the disk, so that a full copy keeps sharing space with earlier
	// recovery points.
	compare bool
	buffers chan []byte // the free ones; each is nil until it is needed
	running panics.Group

	mu  sync.Mutex
	err error
}

func newWriter(to block.Disk, compare bool) *writer {
	w := &writer{to: to, compare: compare, buffers: make(chan []byte, parallelWrites)}
	for range parallelWrites {
		w.buffers <- nil
	}
	return w
}

// write begins to write zeroes and the data behind them, and returns the error of an earlier record.
func (w *writer) write(at, zeroes uint64, data []byte) error {
	buf := append((<-w.buffers)[:0], data...)
	w.running.Go(func() {
		_ = w.fail(panics.Catch(func() error { return w.store(at, zeroes, buf) }))
		w.buffers <- buf
	})
	return w.fail(nil)
}

func (w *writer) store(at, zeroes uint64, data []byte) (err error) {
	if zeroes > 0 && !(w.compare && w.hasZeroes(at, at+zeroes)) {
		err = block.Do(w.to, &block.Request{Op: block.WriteZeroes, Offset: at, Length: zeroes, Unmap: true})
	}
	if err == nil && len(data) > 0 && !(w.compare && w.has(data, at+zeroes)) {
		err = block.WriteAt(w.to, data, at+zeroes)
	}
	return err
}

// has reports whether the disk already contains data at offset at. It returns false on a read error, so the range
// is then written.
func (w *writer) has(data []byte, at uint64) bool {
	old := compareBuffers.Get().(*[compareSize]byte)
	defer compareBuffers.Put(old)
	for piece := range slices.Chunk(data, compareSize) {
		if block.ReadAt(w.to, old[:len(piece)], at) != nil || !bytes.Equal(piece, old[:len(piece)]) {
			return false
		}
		at += uint64(len(piece))
	}
	return true
}

// hasZeroes reports whether the disk reads as zeroes from at to end.
func (w *writer) hasZeroes(at, end uint64) bool {
	for at < end {
		start, n := w.to.NextData(at)
		if n == 0 || start >= end {
			break
		}
		if n = min(n, end-start, compareSize); !w.has(zeroPiece[:n], start) {
			return false
		}
		at = start + n
	}
	return true
}

// fail notes an error, and returns the first one.
func (w *writer) fail(err error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.err = cmp.Or(w.err, err)
	return w.err
}

func (w *writer) wait() error {
	w.running.Wait()
	return w.fail(nil)
}
