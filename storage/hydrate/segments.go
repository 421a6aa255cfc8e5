package hydrate

import (
	"context"
	"fmt"
	"math/bits"
	"sync/atomic"
	"time"

	"ringo/internal/oplock"
	"ringo/storage/block"
	"ringo/storage/layer"
)

const (
	// bridgedPages is how many unchanged pages of the map are written along to save a request.
	bridgedPages = 16
	// abortInterval is how often a request is aborted until it has ended: a disk may miss one that is just on its way.
	abortInterval = 100 * time.Millisecond
)

// segmentMap knows which segments are present, and stores that.
type segmentMap struct {
	Header
	disk    block.Disk
	present bitmap
	stored  bitmap        // the bits that are stable on disk; a subset of present
	count   atomic.Uint64 // of the present segments

	// owed counts the guest's changes to segments that were not stored. paid is the count that the last successful
	// commit has covered. While the two are equal, a guest's flush need not store the map.
	owed, paid atomic.Uint64

	committing oplock.Mutex // guards staged
	staged     []uint64     // present, as it was when the commit under way began
}

func loadMap(disk block.Disk, h Header) (*segmentMap, error) {
	words := h.pages() * pageWords
	m := &segmentMap{Header: h, disk: disk, present: make(bitmap, words), stored: make(bitmap, words), staged: make([]uint64, words)}
	content := make([]byte, h.pages()*pageSize)
	if err := block.ReadAt(disk, content, pageSize); err != nil {
		return nil, err
	}
	for page := range h.pages() {
		if err := decodePage(m.staged[page*pageWords:], page, content[page*pageSize:]); err != nil {
			return nil, err
		}
	}
	for i, word := range m.staged {
		m.present[i].Store(word)
		m.stored[i].Store(word)
		m.count.Add(uint64(bits.OnesCount64(word)))
	}
	if beyond := (run{h.segments(), 64 * words}); m.present.find(beyond, true) != beyond.end {
		return nil, fmt.Errorf("%w: it names segments beyond the end", ErrBadMap)
	}
	return m, nil
}

func (m *segmentMap) whole() run { return run{0, m.segments()} }

// touched returns the segments that overlap a range of bytes.
func (m *segmentMap) touched(at, length uint64) run {
	if length == 0 {
		return run{}
	}
	return run{at / m.Segment, (at + length + m.Segment - 1) / m.Segment}
}

// covered returns the segments that lie wholly within a range of bytes. The last segment may be short.
func (m *segmentMap) covered(at, length uint64) run {
	r := run{(at + m.Segment - 1) / m.Segment, (at + length) / m.Segment}
	if at+length == m.Size {
		r.end = m.segments()
	}
	return r
}

// bytesOf returns the range of bytes of a run.
func (m *segmentMap) bytesOf(r run) (at, length uint64) {
	at = r.first * m.Segment
	return at, min(r.end*m.Segment, m.Size) - at
}

// segmentsIn returns how many segments fit into a number of bytes, and at least one.
func (m *segmentMap) segmentsIn(bytes uint64) uint64 { return max(bytes/m.Segment, 1) }

// add makes segments present. The caller holds their range lock, and the volume has completed their writes.
func (m *segmentMap) add(r run) { m.count.Add(m.present.set(r)) }

// presentBytes returns the length of the present segments, of which the last one may be short.
func (m *segmentMap) presentBytes() uint64 {
	end := m.segments()
	hasLast := m.present.all(run{end - 1, end})
	bytes := m.count.Load() * m.Segment
	if hasLast {
		bytes -= min(end*m.Segment-m.Size, bytes) // add may not have counted it yet
	}
	return min(bytes, m.Size)
}

// isStored reports whether a commit would leave the map as it is.
func (m *segmentMap) isStored() bool {
	for i := range m.present {
		if m.present[i].Load() != m.stored[i].Load() {
			return false
		}
	}
	return true
}

// commit makes the volume's content stable, and then the map.
//
// The bits are staged before the flush. A segment that becomes present later may not be covered by that flush.
func (m *segmentMap) commit(ctx context.Context, volume block.Disk) error {
	m.committing.Lock()
	defer m.committing.Unlock()
	owed := m.owed.Load()
	changed := m.stage()
	if err := do(ctx, volume, &block.Request{Op: block.Flush}); err != nil {
		return err
	}
	if len(changed) > 0 {
		if err := m.store(ctx, changed); err != nil {
			return fmt.Errorf("the map of restored ranges: %w", err)
		}
	}
	m.paid.Store(owed)
	return nil
}

// stage copies present to staged, and returns the runs of pages that have to be written.
func (m *segmentMap) stage() (changed []run) {
	for i := range m.staged {
		m.staged[i] = m.present[i].Load()
		if m.staged[i] == m.stored[i].Load() {
			continue
		}
		page := uint64(i / pageWords)
		if last := len(changed) - 1; last >= 0 && page <= changed[last].end+bridgedPages {
			changed[last].end = page + 1
		} else {
			changed = append(changed, run{page, page + 1})
		}
	}
	return changed
}

// store writes pages of staged in place. Each new record is a superset of the old one, so any mix of the two is valid.
func (m *segmentMap) store(ctx context.Context, changed []run) error {
	for _, pages := range changed {
		buffer := layer.NewBuffer((pages.end - pages.first) * pageSize)
		for page := pages.first; page < pages.end; page++ {
			encodePage(buffer.Bytes[(page-pages.first)*pageSize:], page, m.staged[page*pageWords:])
		}
		err := write(ctx, m.disk, buffer.Bytes, (1+pages.first)*pageSize)
		buffer.Free()
		if err != nil {
			return err
		}
	}
	if err := do(ctx, m.disk, &block.Request{Op: block.Flush}); err != nil {
		return err
	}
	for _, pages := range changed {
		for i := pages.first * pageWords; i < pages.end*pageWords; i++ {
			m.stored[i].Store(m.staged[i])
		}
	}
	return nil
}

// completion is the Completer of a request that do waits for.
type completion chan struct{}

func (c completion) Complete(*block.Request, bool) { close(c) }

// do is block.Do, but asks the disk to abort the request when ctx ends.
func do(ctx context.Context, d block.Disk, r *block.Request) error {
	if ctx.Err() != nil {
		return block.ErrAborted
	}
	done := make(completion)
	r.Done = done
	d.Submit(0, []*block.Request{r})
	select {
	case <-done:
	case <-ctx.Done():
		abort(d, r, done)
	}
	return r.Err
}

// abort returns when a request has ended. A guest's further calls of Abort do not reach it, since it is not the guest's.
func abort(d block.Disk, r *block.Request, done completion) {
	for {
		d.Abort(func(other *block.Request) bool { return other == r })
		select {
		case <-done:
			return
		case <-time.After(abortInterval):
		}
	}
}

func write(ctx context.Context, d block.Disk, data []byte, at uint64) error {
	return do(ctx, d, &block.Request{Op: block.Write, Offset: at, Length: uint64(len(data)), Pieces: [][]byte{data}})
}
