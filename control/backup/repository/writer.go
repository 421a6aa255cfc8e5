package repository

import (
	"errors"
	"fmt"
	"time"

	"ringo/control/backup"
)

// checkpointTime is between two saves of a partial backup.
const checkpointTime = time.Minute

// errRestart stops a stream of the source: the writer needs another one, from its position on.
var errRestart = errors.New("the stream is restarted")

var zeroBlock [4 << 10]byte

// diskWriter completes a disk, region by region. It never downloads data: changes become extents over the
// old ones, and a region that must be whole is read from the source.
type diskWriter struct {
	*session
	disk     *backup.Disk
	at       uint64 // up to where the stream was taken
	changes  bool   // the stream has only changes
	received uint64

	page     *page // the page that contains start; nil if it is not loaded
	pageAt   uint64
	plan     [pageRegions]action
	modified bool
	lost     bool // the old page cannot be read, so the new one is valid only when it is complete

	start   uint64  // of the current region
	old     *region // nil until the region is entered
	updates region
	pending []byte // the data of the next chunk of updates
}

// CopyDisk implements backup.Session.
func (s *session) CopyDisk(d *backup.Disk, read backup.ReadFunc) error {
	if d.Size%sector != 0 || d.Done%regionSize != 0 {
		return fmt.Errorf("its size is not a multiple of %d bytes", sector)
	}
	w := &diskWriter{session: s, disk: d, at: d.Done, start: d.Done}
	err := errRestart
	for errors.Is(err, errRestart) {
		if err = w.enter(); err == nil {
			w.changes = !w.needsAll()
			if err = read(w.at, w.changes, w.write); err == nil {
				err = w.skip(d.Size)
			}
		}
	}
	if err != nil {
		_ = w.storePage() // else the disk stays as it was last
	}
	return err
}

func (w *diskWriter) index() int  { return int(w.start % pageSpan / regionSize) }
func (w *diskWriter) end() uint64 { return min(w.start+regionSize, w.disk.Size) }

// needsAll reports whether the current region is read whole.
func (w *diskWriter) needsAll() bool { return !w.disk.Incremental || w.plan[w.index()] != keep }

// enter begins the current region.
func (w *diskWriter) enter() error {
	if w.page == nil {
		if err := w.loadPage(); err != nil {
			return err
		}
	}
	w.at, w.old, w.pending = w.start, w.page.region(w.index()), w.pending[:0]
	w.updates = region{w.updates.chunks[:0], w.updates.extents[:0]}
	return nil
}

// loadPage reads the page of the current region, and plans its regions. What cannot be read is read
// from the source, unless an earlier run has done a part of the page.
func (w *diskWriter) loadPage() error {
	w.pageAt, w.modified, w.lost = w.start/pageSpan, false, false
	entry := w.disk.Index[w.pageAt]
	var p *page
	var err error
	if entry != (backup.Sum{}) {
		err = w.require(w.usable, decodePageRef(entry).use(), unusable)
	}
	if err == nil {
		p, err = w.readPage(w.ctx, entry)
	}
	if errors.Is(err, backup.ErrDamaged) && w.index() == 0 {
		w.noteDamage(err)
		for i := range w.plan {
			w.plan[i] = reread
		}
		w.page, w.modified, w.lost = new(page), true, true
		return nil
	} else if err != nil {
		return err
	}
	w.page, w.plan = p, planPage(p, w.index(), func(u packUse) uint32 {
		if err := w.require(w.usable, u, unusable); err != nil {
			w.noteDamage(err)
			return 0
		}
		return w.usable.state(u.pack).size()
	})
	for i := range p.regions { // the disk may have shrunk
		if w.pageAt*pageSpan+uint64(i)*regionSize >= w.disk.Size && len(p.regions[i]) > 0 {
			p.regions[i], w.modified = nil, true
		}
	}
	return nil
}

// write implements backup.WriteFunc.
func (w *diskWriter) write(at, zeroes uint64, data []byte) error {
	length := uint64(len(data))
	if at < w.at || at > w.disk.Size || zeroes > w.disk.Size-at || length > w.disk.Size-at-zeroes || (at|zeroes|length)%sector != 0 {
		return fmt.Errorf("the range of %d bytes at %d is out of order, or not in whole sectors", zeroes+length, at)
	}
	err := w.skip(at)
	if err == nil && !w.changes && zeroes < uint64(len(zeroBlock)) { // this bounds the extents of a whole region
		err, zeroes = w.addData(zeroBlock[:zeroes]), 0
	}
	for err == nil && zeroes > 0 {
		n := min(zeroes, w.end()-w.at)
		w.updates.add(extent{at: uint32(w.at - w.start), length: uint32(n), chunk: hole})
		err, zeroes = w.advance(n), zeroes-n
	}
	if err != nil {
		return err
	}
	return w.addData(data)
}

// skip moves over what has not changed.
func (w *diskWriter) skip(to uint64) (err error) {
	for err == nil && w.at < to {
		if !w.changes {
			return fmt.Errorf("the stream of the whole disk lacks the range from %d to %d", w.at, to)
		}
		err = w.advance(min(to, w.end()) - w.at)
	}
	return err
}

// addData gathers data into chunks. A whole region is cut at fixed offsets, so that the same content gives
// the same chunks again.
func (w *diskWriter) addData(data []byte) (err error) {
	for err == nil && len(data) > 0 {
		n := min(uint64(len(data)), w.end()-w.at, chunkSize-w.at%chunkSize, uint64(chunkSize-len(w.pending)))
		w.updates.add(extent{uint32(w.at - w.start), uint32(n), int32(len(w.updates.chunks)), uint32(len(w.pending))})
		w.received += n
		if n == chunkSize {
			err = w.addChunk(data[:n])
		} else if w.pending = append(w.pending, data[:n]...); len(w.pending) == chunkSize {
			err = w.flushChunk()
		}
		data = data[n:]
		if err == nil {
			err = w.advance(n)
		}
	}
	return err
}

func (w *diskWriter) flushChunk() error {
	data := w.pending
	w.pending = w.pending[:0]
	if len(data) == 0 {
		return nil
	}
	return w.addChunk(data)
}

// addChunk stores data, unless the region has had a chunk with it.
func (w *diskWriter) addChunk(data []byte) error {
	var sum [tagSize]byte
	w.sums.Seal(sum[:0], zeroNonce[:], nil, data)
	for _, c := range w.old.chunks {
		if c.sum == sum && int(c.length) == len(data) && w.plan[w.index()] != rewrite && w.require(w.usable, packUse{c.pack, c.end()}, unusable) == nil {
			w.updates.chunks = append(w.updates.chunks, c)
			return nil
		}
	}
	c, err := w.packer.addChunk(data, sum)
	w.updates.chunks = append(w.updates.chunks, c)
	return err
}

// advance moves on within the current region, and at its end into the next one.
func (w *diskWriter) advance(n uint64) error {
	before := w.at
	w.at += n
	if w.at == w.end() || !w.changes && w.at/chunkSize != before/chunkSize {
		if err := w.flushChunk(); err != nil {
			return err
		}
	}
	if w.at < w.end() {
		return nil
	}
	under := w.old
	if !w.changes {
		under = new(region)
	}
	changed, fits := w.page.set(w.index(), under.overlay(&w.updates, uint32(w.end()-w.start)))
	if !fits && w.changes {
		w.plan[w.index()] = reread
		return errRestart
	} else if !fits {
		return errors.New("a whole region does not fit its page")
	}
	w.modified, w.start = w.modified || changed, w.at
	if err := w.checkpoint(); err != nil || w.at == w.disk.Size {
		return err
	}
	if err := w.enter(); err != nil || w.needsAll() != w.changes {
		return err
	}
	return errRestart
}

func (w *diskWriter) pageDone() bool { return w.start/pageSpan != w.pageAt || w.start == w.disk.Size }

// checkpoint stores the page at its end, and saves the backup when that is due.
func (w *diskWriter) checkpoint() error {
	last, due := w.pageDone(), time.Since(w.saved) >= checkpointTime
	if last || due {
		if err := w.storePage(); err != nil {
			return err
		}
	}
	if last {
		w.page = nil
	}
	if due {
		return w.Save()
	}
	return w.ctx.Err()
}

// storePage enters the regions before the current one into the disk.
func (w *diskWriter) storePage() error {
	if w.page == nil || w.start == w.disk.Done || w.lost && !w.pageDone() {
		return nil
	}
	d := w.disk
	if w.modified {
		ref, err := w.packer.addPage(w.page)
		if err != nil {
			return err
		}
		d.Index[w.pageAt], w.modified = ref.encode(), false
	}
	d.Done, d.Received, d.Stored = w.start, d.Received+w.received, d.Stored+w.packer.stored
	w.received, w.packer.stored = 0, 0
	return nil
}
