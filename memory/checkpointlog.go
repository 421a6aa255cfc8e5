package memory

import "sync/atomic"

// CheckpointPolicy adapts a dirty log to frequent harvests. Its functions must not block, or access the Space.
type CheckpointPolicy struct {
	// IsHot selects the pages that stay dirty and writable at a Harvest, which saves the guest a fault.
	IsHot func(GPA) bool
	// Once more than Limit pages are dirty, OnLimit is called for each further one until the next Harvest.
	Limit   int64
	OnLimit func()
}

// NewCheckpointLog makes a stopped dirty log of all RAM with a policy.
func (s *Space) NewCheckpointLog(name string, p CheckpointPolicy) DirtyLog {
	return &dirtyLog{space: s, name: name, ranges: []Range{{0, maxGPA}}, limit: &dirtyLimit{CheckpointPolicy: p}}
}

// dirtyLimit applies a CheckpointPolicy.
type dirtyLimit struct {
	CheckpointPolicy
	pages atomic.Int64 // dirtied since the last harvest
}

func (l *dirtyLimit) count() {
	if l.pages.Add(1) > l.Limit {
		l.OnLimit()
	}
}

// keepHot marks the hot pages of a harvested chunk as dirty again. It returns the other pages, which are to be
// write-protected.
func (l *dirtyLimit) keepHot(p *logPart, dirty *dirtyChunk) PageSet {
	cold := dirty.pages
	for i := range dirty.pages.all() {
		if l.IsHot(pageAt(dirty.gpa, i)) {
			cold[i/64] &^= 1 << (i % 64)
		}
	}
	if cold != dirty.pages {
		words := p.chunkWords(dirty.gpa)
		for i := range words {
			words[i].Or(dirty.pages[i] &^ cold[i])
		}
		setBit(p.summary, p.chunkIndex(dirty.gpa))
	}
	return cold
}
