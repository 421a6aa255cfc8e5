package relocate

import (
	"sync"
	"sync/atomic"

	"ringo/storage/block"
)

// Emulate returns a handle of a disk that takes discards and writes of zeroes, which a guest may
// have been offered by the disk that it started with. It is h if that takes them.
func Emulate(h *block.Handle) *block.Handle {
	info := h.Info()
	if info.ReadOnly || info.Discard && info.Zeroes {
		return h
	}
	return block.NewHandle(&emulator{h, info.Discard, info.Zeroes}, false, h.Close)
}

type emulator struct {
	*block.Handle
	discard, zeroes bool // the disk can do it
}

func (e *emulator) Info() block.Info {
	info := e.Handle.Info()
	info.Discard, info.Zeroes = true, true
	return info
}

func (e *emulator) Submit(queue int, batch []*block.Request) {
	first := 0
	for i, r := range batch {
		if (r.Op != block.Discard || e.discard) && (r.Op != block.WriteZeroes || e.zeroes) {
			continue
		}
		e.Handle.Submit(queue, batch[first:i])
		first = i + 1
		info := e.Info()
		if err := info.Check(r); err != nil || r.Op == block.Discard {
			r.Finish(err, false)
		} else {
			go block.Guarded(r, func() { r.Finish(e.writeZeroes(r), false) })
		}
	}
	e.Handle.Submit(queue, batch[first:])
}

var blank = sync.OnceValue(func() []byte { return make([]byte, maxCopy) })

// zeroWriter is the Completer of the writes that stand for a write of zeroes.
type zeroWriter struct {
	of      *block.Request
	done    chan struct{}
	aborted atomic.Bool
}

func (z *zeroWriter) Complete(*block.Request, bool) { z.done <- struct{}{} }

func (e *emulator) writeZeroes(r *block.Request) error {
	z := &zeroWriter{of: r, done: make(chan struct{}, 1)}
	for done := uint64(0); done < r.Length; done += maxCopy {
		if z.aborted.Load() {
			return block.ErrAborted
		}
		w := transfer(block.Write, blank()[:min(r.Length-done, maxCopy)], r.Offset+done)
		w.FUA, w.Done = r.FUA, z
		e.Handle.Submit(0, []*block.Request{&w})
		<-z.done
		if w.Err != nil {
			return w.Err
		}
	}
	return nil
}

// Abort implements block.Disk.
func (e *emulator) Abort(mine func(*block.Request) bool) {
	e.Handle.Abort(func(r *block.Request) bool {
		z, ok := r.Done.(*zeroWriter)
		if !ok {
			return mine(r)
		}
		if mine(z.of) {
			z.aborted.Store(true)
		}
		return z.aborted.Load()
	})
}
