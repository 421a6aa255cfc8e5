package memory

import "sync/atomic"

// frameAccount takes the frames of a Space from its allocator, within its quota, and frees them
// once nobody can reach them.
type frameAccount struct {
	alloc   PageAllocator
	source  FrameSource // alloc, if the Space is dynamic
	stage2  Stage2
	waiters *waitQueue
	records *recordStore
	quota   uint64 // 0: no limit

	used    atomic.Uint64 // bytes in frames
	freed   atomic.Uint64 // how often frames were freed
	readers readers
}

// take gets a frame within the quota.
func (fa *frameAccount) take(size PageSize) (HPA, error) {
	for {
		used := fa.used.Load()
		if fa.quota != 0 && used+uint64(size) > fa.quota {
			return 0, ErrQuota
		}
		if fa.used.CompareAndSwap(used, used+uint64(size)) {
			break
		}
	}
	h, err := fa.alloc.Alloc(size)
	if err != nil && size == Page4K && fa.source != nil && fa.waiters.waitMode() == WaitUrgently {
		h, err = fa.source.Overdraw()
	}
	if err != nil {
		fa.used.Add(-uint64(size))
	}
	return h, err
}

// give frees a frame that nobody can reach.
func (fa *frameAccount) give(h HPA, size PageSize) {
	fa.alloc.Free(h, size)
	fa.used.Add(-uint64(size))
}

// quiesce returns when neither a CPU nor a Section can use a frame that was not Present at the call.
// It frees the page records that were retired before.
func (fa *frameAccount) quiesce() {
	retired := fa.records.takeRetired()
	fa.stage2.Flush()
	fa.freed.Add(1) // before the wait: see Generation
	fa.readers.wait()
	for _, h := range retired {
		fa.records.give(h)
	}
}
