package memory

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
)

// dirtyLog is one consumer's DirtyLog. While it runs, guest pages in its
// ranges are write-protected until they are written; Harvest protects again
// what it takes, or has the processor note the next write where it can.
type dirtyLog struct {
	space  *Space
	name   string
	ranges []Range     // in ascending order
	limit  *dirtyLimit // of a checkpoint log, or nil

	mu   sync.Mutex
	view *logView // nil while stopped
}

var _ DirtyLog = (*dirtyLog)(nil)

// harvestBatch is the number of chunks after which Harvest flushes and reports.
const harvestBatch = 256

// NewDirtyLog makes a stopped dirty log for a consumer. It watches the RAM in
// ranges, which are whole pages and do not overlap, or all RAM if there are
// none. It takes no memory until Start.
func (s *Space) NewDirtyLog(name string, ranges ...Range) (DirtyLog, error) {
	if len(ranges) == 0 {
		ranges = []Range{{0, maxGPA}}
	}
	ranges = slices.Clone(ranges)
	slices.SortFunc(ranges, func(a, b Range) int {
		if a.GPA < b.GPA {
			return -1
		}
		return 1
	})
	for i, r := range ranges {
		switch {
		case r.Size == 0 || (uint64(r.GPA)|r.Size)&pageMask != 0:
			return nil, rangeError("dirty log "+name, r.GPA, r.Size, ErrAlignment)
		case uint64(r.GPA) > maxGPA || r.Size > maxGPA-uint64(r.GPA):
			return nil, rangeError("dirty log "+name, r.GPA, r.Size, ErrOutOfRange)
		case i > 0 && ranges[i-1].GPA+GPA(ranges[i-1].Size) > r.GPA:
			return nil, rangeError("dirty log "+name, r.GPA, r.Size, ErrOverlap)
		}
	}
	return &dirtyLog{space: s, name: name, ranges: ranges}, nil
}

// Start begins to record. It is ErrStarted if this log, or another of the
// same name, runs.
func (d *dirtyLog) Start() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.space.logs.collectWrites() // of logs that run already
	v := &logView{name: d.name, batch: make([]dirtyChunk, 0, harvestBatch)}
	if err := d.space.logs.add(v, d.parts); err != nil {
		return err
	}
	d.view = v
	err := v.each(func(p *logPart, g, end GPA) error {
		c := p.slot.chunk(g)
		c.mu.Lock()
		defer c.mu.Unlock()
		if !c.touched() {
			return nil
		}
		return p.slot.table.Protect(g, uint64(end-g), p.slot.prot()&^Write)
	})
	d.space.stage2.Flush()
	if err != nil {
		d.end().finish()
		return fmt.Errorf("dirty log %s: start: %w", d.name, err)
	}
	return nil
}

// parts cuts the ranges at the slots that the guest can write.
func (d *dirtyLog) parts() []logPart {
	var parts []logPart
	for _, sl := range d.space.slots.all() {
		for _, r := range d.ranges {
			g, end := max(r.GPA, sl.GPA), min(r.GPA+GPA(r.Size), sl.end())
			if g < end && !sl.ReadOnly {
				parts = append(parts, newLogPart(sl, g, end))
				parts[len(parts)-1].limit = d.limit
			}
		}
	}
	return parts
}

// Harvest calls f with each page that was written since Start or the last
// Harvest, in ascending order, and clears it. A write that comes meanwhile is
// in this Harvest or in the next. f may access the guest's memory.
func (d *dirtyLog) Harvest(f func(GPA)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.view == nil {
		return fmt.Errorf("dirty log %s: harvest: %w", d.name, ErrStopped)
	}
	d.space.logs.collectWrites()
	if d.limit != nil {
		d.limit.pages.Store(0)
	}
	var err error
	for i := 0; i < len(d.view.parts) && err == nil; i++ {
		p := &d.view.parts[i]
		err = p.eachMarked(func(g GPA) error {
			if len(d.view.batch) == harvestBatch {
				d.report(f)
			}
			return d.take(p, g)
		})
	}
	d.report(f)
	if err != nil {
		return fmt.Errorf("dirty log %s: harvest: %w", d.name, err)
	}
	return nil
}

// take moves the bits of the chunk at g to the batch, and makes the next writes
// of its pages known. The bits are cleared first: a write that the processor
// notes right after may be marked at once, and must not be taken for an earlier
// one. An error loses none.
func (d *dirtyLog) take(p *logPart, g GPA) error {
	words := p.chunkWords(g)
	if !anySet(words) {
		return nil
	}
	c := p.slot.chunk(g)
	c.mu.Lock()
	defer c.mu.Unlock()
	dirty := dirtyChunk{gpa: g &^ largeMask}
	for i := range words {
		dirty.pages[i] = words[i].Swap(0)
	}
	cold := dirty.pages
	if d.limit != nil {
		cold = d.limit.keepHot(p, &dirty)
	}
	err := cold.runs(dirty.gpa, func(g GPA, n uint64) error {
		return d.space.logs.expectWrites(p.slot, g, n)
	})
	if err != nil {
		for i := range words {
			words[i].Or(dirty.pages[i])
		}
		return err
	}
	d.view.batch = append(d.view.batch, dirty)
	return nil
}

func anySet(words []atomic.Uint64) bool {
	for i := range words {
		if words[i].Load() != 0 {
			return true
		}
	}
	return false
}

// report flushes the changes of take, and passes the batch to f. It flushes also if take changed
// nothing: another log may have taken it and not be flushed.
func (d *dirtyLog) report(f func(GPA)) {
	if len(d.view.batch) == 0 {
		return
	}
	d.space.stage2.Flush()
	for i := range d.view.batch {
		d.view.batch[i].each(f)
	}
	d.view.batch = d.view.batch[:0]
}

// Stop ends the recording, forgets what was not harvested, and removes the write
// protection.
func (d *dirtyLog) Stop() error {
	u, err := d.End()
	if err == nil {
		u.finish()
	}
	return err
}

// End stops the log like Stop, but leaves the write protection for the caller to remove.
func (d *dirtyLog) End() (*Unprotector, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.view == nil {
		return nil, fmt.Errorf("dirty log %s: stop: %w", d.name, ErrStopped)
	}
	return d.end(), nil
}

func (d *dirtyLog) end() *Unprotector {
	u := &Unprotector{space: d.space}
	for _, p := range d.view.parts {
		u.left = append(u.left, Range{p.gpa, uint64(p.end - p.gpa)})
	}
	d.space.logs.remove(d.view)
	d.view = nil
	return u
}
