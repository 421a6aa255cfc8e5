package memory

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
)

// dirtyLogs are the running dirty logs of a Space.
type dirtyLogs struct {
	views  atomic.Pointer[[]*logView] // nil if nobody needs to know of writes
	shadow *Shadow                    // or nil
	slots  *slotList
	writes WriteLogger // the stage-2 table, if the processor can log writes

	mu sync.Mutex // serializes changes of views
}

// add starts a log. It calls parts when no slot can be added any more.
func (dl *dirtyLogs) add(v *logView, parts func() []logPart) error {
	dl.mu.Lock()
	defer dl.mu.Unlock()
	var views []*logView
	if old := dl.views.Load(); old != nil {
		views = *old
	}
	if slices.ContainsFunc(views, func(other *logView) bool { return other.name == v.name }) {
		return fmt.Errorf("dirty log %s: start: %w", v.name, ErrStarted)
	}
	dl.slots.freeze()
	v.parts = parts()
	if len(views) == 0 {
		dl.startWriteLog()
	}
	views = append(slices.Clone(views), v)
	dl.views.Store(&views)
	return nil
}

// remove ends a running log.
func (dl *dirtyLogs) remove(v *logView) {
	dl.mu.Lock()
	defer dl.mu.Unlock()
	defer dl.slots.thaw()
	views := slices.DeleteFunc(slices.Clone(*dl.views.Load()), func(o *logView) bool { return o == v })
	if len(views) == 0 && dl.shadow == nil {
		dl.views.Store(nil)
	} else {
		dl.views.Store(&views)
	}
	if len(views) == 0 {
		dl.endWriteLog()
	}
}

// attach has writes reported to a Shadow too.
func (dl *dirtyLogs) attach(s *Shadow) {
	dl.mu.Lock()
	defer dl.mu.Unlock()
	dl.shadow = s
	dl.views.CompareAndSwap(nil, new([]*logView))
}

// running reports whether there is a log. A Shadow is attached.
func (dl *dirtyLogs) running() bool { return len(*dl.views.Load()) != 0 }

// mark notes a write of [g, g+n) in every log that runs there. n is not 0 and
// the range is RAM.
func (dl *dirtyLogs) mark(g GPA, n uint64) {
	if dl.views.Load() == nil {
		return
	}
	dl.markLogs(g, n)
	if dl.shadow != nil {
		dl.shadow.written(g, n)
	}
}

// markLogs marks a range in the dirty logs. Unlike mark it makes no shadow table stale.
func (dl *dirtyLogs) markLogs(g GPA, n uint64) {
	views := dl.views.Load()
	if views == nil {
		return
	}
	for _, v := range *views {
		for i := range v.parts {
			v.parts[i].mark(g, g+GPA(n))
		}
	}
}

// logged reports whether a log runs somewhere in [g, g+n).
func (dl *dirtyLogs) logged(g GPA, n uint64) bool {
	views := dl.views.Load()
	if views == nil {
		return false
	}
	for _, v := range *views {
		for i := range v.parts {
			if p := &v.parts[i]; p.gpa < g+GPA(n) && g < p.end {
				return true
			}
		}
	}
	return false
}

// startWriteLog has the processor note writes, if it can, for the first log
// that runs; endWriteLog ends it after the last. mu is held.
func (dl *dirtyLogs) startWriteLog() {
	if dl.writes != nil {
		dl.writes.LogWrites(func(g GPA) { dl.markLogs(dl.slots.home(g), uint64(Page4K)) })
	}
}

func (dl *dirtyLogs) endWriteLog() {
	if dl.writes != nil {
		dl.writes.LogWrites(nil)
	}
}

// collectWrites marks what the processor has noted.
func (dl *dirtyLogs) collectWrites() {
	if dl.writes != nil {
		dl.writes.Collect()
	}
}

// expectWrites makes the next write of each page in [g, g+n), which the guest
// may write, known to the logs: the processor notes it, or it faults. It takes
// effect with the next flush.
func (dl *dirtyLogs) expectWrites(sl *slot, g GPA, n uint64) error {
	if dl.writes == nil {
		return sl.table.Protect(g, n, sl.prot()&^Write)
	}
	if m, ok := sl.table.(apertureTable); ok {
		return m.inAperture(g, func(at GPA) error { return dl.writes.Clean(at, n) })
	}
	return dl.writes.Clean(g, n)
}
