package diskimage

import (
	"cmp"
	"errors"
	"io"
	"slices"
)

const (
	// applyRuns is how many ranges Apply sorts at once.
	applyRuns   = 1 << 17
	applyBuffer = 1 << 20
)

// Target is a disk that takes the content of a layer. Ranges need not be whole sectors.
type Target interface {
	Write(p []byte, at uint64) error
	Zero(at, length uint64) error
}

// A run is a range of the disk, with the offset at which a file stores it.
type run struct{ at, offset, length uint64 }

// applier copies the extents of an image. A delta stores its grains in the order in which the guest first wrote them.
// So the applier collects the extents, and reads them in the order of the file.
type applier struct {
	to     Target
	buffer []byte
	runs   []run
	file   File // the whole file in which runs lie
	part   uint64
	zeroes run // not yet written
}

// Apply writes the image's content onto a disk that holds its parent's content. It writes in no particular order.
func (m *Image) Apply(to Target) error {
	a := &applier{to: to, buffer: make([]byte, applyBuffer)}
	if err := m.walk(&walker{emit: a.add, zero: a.addZeroes, size: m.Size, room: m.stored}); err != nil {
		return err
	}
	if err := a.flushZeroes(); err != nil {
		return err
	}
	return a.flush()
}

func (a *applier) add(e extent) error {
	if e.stored.size == 0 {
		r, err := e.open()
		if err != nil {
			return err
		}
		return a.copy(r, e.at, e.length)
	}
	if e.part != a.part || len(a.runs) == applyRuns {
		if err := a.flush(); err != nil {
			return err
		}
	}
	a.file, a.part = File{r: e.stored.r, size: 2 * maxSize}, e.part
	if n := len(a.runs); n > 0 {
		if last := &a.runs[n-1]; last.at+last.length == e.at && last.offset+last.length == e.stored.base {
			last.length += e.length
			return nil
		}
	}
	a.runs = append(a.runs, run{e.at, e.stored.base, e.length})
	return nil
}

func (a *applier) flush() error {
	slices.SortFunc(a.runs, func(x, y run) int { return cmp.Compare(x.offset, y.offset) })
	for _, r := range a.runs {
		if err := a.copy(io.NewSectionReader(a.file, int64(r.offset), int64(r.length)), r.at, r.length); err != nil {
			return err
		}
	}
	a.runs = a.runs[:0]
	return nil
}

func (a *applier) copy(r io.Reader, at, length uint64) error {
	for end := at + length; at < end; {
		piece := a.buffer[:min(end-at, applyBuffer)]
		if _, err := io.ReadFull(r, piece); err == io.EOF {
			return io.ErrUnexpectedEOF
		} else if err != nil {
			return err
		}
		if err := a.to.Write(piece, at); err != nil {
			return err
		}
		at += uint64(len(piece))
	}
	return nil
}

func (a *applier) addZeroes(at, length uint64) error {
	if a.zeroes.at+a.zeroes.length != at {
		if err := a.flushZeroes(); err != nil {
			return err
		}
		a.zeroes = run{at: at}
	}
	a.zeroes.length += length
	return nil
}

func (a *applier) flushZeroes() error {
	if a.zeroes.length == 0 {
		return nil
	}
	return a.to.Zero(a.zeroes.at, a.zeroes.length)
}

// Head returns the first n bytes of the disk, or all of a smaller one.
func (c Chain) Head(n uint64) ([]byte, error) {
	head := make([]byte, min(n, c.Size()))
	part := func(at, length uint64) []byte { return head[at:min(at+length, uint64(len(head)))] }
	for _, l := range c {
		err := l.walk(&walker{size: l.Size, room: l.stored,
			zero: func(at, length uint64) error {
				if at < uint64(len(head)) {
					clear(part(at, length))
				}
				return nil
			},
			emit: func(e extent) error {
				if e.at >= uint64(len(head)) {
					return errStopped
				}
				r, err := e.open()
				if err == nil {
					_, err = io.ReadFull(r, part(e.at, e.length))
				}
				return err
			},
		})
		if err != nil && !errors.Is(err, errStopped) {
			return nil, err
		}
	}
	return head, nil
}

// Within restricts a base image to some ranges. The result reads as zeroes everywhere else, without reading the file
// there. next returns the first range that ends after an offset, or a length of 0 if there is none.
func (m *Image) Within(next func(at uint64) (start, length uint64, err error)) *Image {
	part := *m
	part.walk = func(w *walker) error {
		emit := w.emit
		w.emit = func(e extent) error {
			if e.stored.size == 0 {
				return emit(e)
			}
			for at, end := e.at, e.at+e.length; at < end; {
				start, length, err := next(at)
				if err != nil || length == 0 || start >= end {
					return err
				}
				from, to := max(at, start), min(end, start+length)
				if to <= from {
					return errors.New("the ranges of the disk are not in order")
				}
				if err := emit(storedExtent(from, File{e.stored.r, e.stored.base + from - e.at, to - from}, e.part)); err != nil {
					return err
				}
				at = to
			}
			return nil
		}
		return m.walk(w)
	}
	return &part
}
