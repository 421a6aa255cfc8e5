package memory

import "sync"

// loadSet has the loads that are in flight, one for each Loading page, by the page's record. A load is
// added and removed under its chunk's lock.
type loadSet struct {
	mu      sync.Mutex // guards buckets, and the loads' next
	buckets [64]*load
}

// bucket hashes the record of a Loading page, whose frame no other has.
func (ls *loadSet) bucket(r record) **load {
	return &ls.buckets[r>>recordFrame%record(len(ls.buckets))]
}

func (ls *loadSet) add(l *load) {
	ls.mu.Lock()
	b := ls.bucket(l.record)
	l.next, *b = *b, l
	ls.mu.Unlock()
}

// end removes the load of a page that ceases to be Loading.
func (ls *loadSet) end(r record) {
	ls.mu.Lock()
	link := ls.bucket(r)
	for (*link).record != r {
		link = &(*link).next
	}
	l := *link
	*link, l.next, l.ended = l.next, nil, true
	ls.mu.Unlock()
}
