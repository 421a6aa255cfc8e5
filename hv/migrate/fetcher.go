package migrate

import (
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"ringo/hv"
	"ringo/memory"
)

// fetcherExpiry is how long a destination remembers how post-copy has ended, for a source that has
// missed it.
const fetcherExpiry = 10 * time.Minute

// fetcher is the destination's side of post-copy. It fetches pages on the channels that the source
// opens, and crashes the VM if it hears nothing of the source for ReconnectTime.
type fetcher struct {
	ranges  []memory.Range // that were announced
	started chan struct{}  // closed when missing is set
	ended   chan struct{}  // closed when err is set
	err     error
	expire  func() // is called once it has ended

	mu       sync.Mutex // guards what follows, and the closing of the channels
	missing  *hv.Missing
	watchdog *time.Timer
}

// newFetcher makes the fetcher of a migration. From now on the source may open channels for it.
func (t *Destination) newFetcher(id string) *fetcher {
	f := &fetcher{started: make(chan struct{}), ended: make(chan struct{})}
	f.expire = func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.fetchers, id)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.fetchers == nil {
		t.fetchers = map[string]*fetcher{}
	}
	t.fetchers[id] = f
	return f
}

// serveChannel fetches on a connection until that breaks or post-copy has ended.
func (t *Destination) serveChannel(l *stream, q question) error {
	t.mu.Lock()
	f := t.fetchers[q.ID]
	t.mu.Unlock()
	if f == nil {
		return l.refuse(errors.New("the destination does not know this migration; it was probably restarted"))
	}
	if closed(f.ended) && f.err != nil {
		return l.refuse(f.err)
	}
	if err := l.sendJSON(kindAnswer, answer{}); err != nil {
		return err
	}
	return f.serve(l, q.Urgent)
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// announced takes a message of kindPostponed. f is nil if the source has not asked for post-copy.
func (f *fetcher) announced(p []byte) error {
	list, err := decodeRanges(p)
	if err != nil {
		return err
	}
	if f == nil || len(f.ranges) >= maxPostponed {
		return fmt.Errorf("%w: ranges for post-copy", ErrProtocol)
	}
	f.ranges = append(f.ranges, list...)
	return nil
}

// maxPostponed bounds the ranges: every other page of 128 GiB.
const maxPostponed = 1 << 24

// start begins to fetch, before the VM's state is restored, which may need pages. f may be nil.
func (f *fetcher) start(vm Incoming) error {
	if f == nil || len(f.ranges) == 0 {
		return nil
	}
	m, err := vm.StartPostCopy(f.ranges)
	f.ranges = nil
	if err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.missing = m
	f.watchdog = time.AfterFunc(ReconnectTime, func() {
		f.lose(fmt.Errorf("the source has not answered for %v", ReconnectTime))
	})
	close(f.started)
	return nil
}

// decided is told whether the VM is this node's. f may be nil.
func (f *fetcher) decided(runs bool) {
	switch {
	case f == nil:
	case !runs:
		f.end(errors.New("the destination has discarded the VM"), (*hv.Missing).Finish)
	case !closed(f.started):
		f.end(nil, nil)
	}
}

// lose crashes the VM, unless it needs no page any more.
func (f *fetcher) lose(why error) {
	if m := f.current(); m != nil && m.Left() == 0 {
		f.end(nil, (*hv.Missing).Finish)
	}
	f.end(why, func(m *hv.Missing) { m.Lose(why) })
}

// end sets the outcome, once, and tells the VM if it has missed pages.
func (f *fetcher) end(err error, tell func(*hv.Missing)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if closed(f.ended) {
		return
	}
	if f.missing != nil {
		f.watchdog.Stop()
		tell(f.missing)
	}
	f.err, f.missing = err, nil
	close(f.ended)
	time.AfterFunc(fetcherExpiry, f.expire)
}

// current is nil before start and after the end.
func (f *fetcher) current() *hv.Missing {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.missing
}

func (f *fetcher) heard() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.missing != nil {
		f.watchdog.Reset(ReconnectTime)
	}
}

// serve fetches on one channel: the urgent one takes the pages that the VM waits for, and the other
// one all in order.
func (f *fetcher) serve(l *stream, urgent bool) error {
	buf := make([]byte, fetchMax)
	for {
		m, list := f.next(urgent)
		switch {
		case !closed(f.ended):
		case f.err != nil:
			return nil // the source is told when it connects again
		default:
			_ = l.sendNow(kindFetched) // likewise; and it may have heard it on the other channel
			return nil
		}
		if err := f.fetch(l, m, list, buf); err != nil && !closed(f.ended) {
			return err
		} else if err != nil {
			return nil
		}
	}
}

// next waits for pages to fetch. After heartbeatInterval it gives none, which tests the connection.
func (f *fetcher) next(urgent bool) (*hv.Missing, []memory.Range) {
	idle := time.NewTimer(heartbeatInterval)
	defer idle.Stop()
	for {
		m, wake := f.current(), (<-chan struct{})(f.started)
		if m != nil {
			if m.Left() == 0 {
				f.end(nil, (*hv.Missing).Finish)
			}
			pages := m.Next
			wake = nil
			if urgent {
				pages, wake = m.Wanted, m.Demand()
			}
			if list := pages(fetchMax); len(list) != 0 {
				return m, list
			}
		}
		select {
		case <-wake:
		case <-f.ended:
			return nil, nil
		case <-idle.C:
			return nil, nil
		}
	}
}

// fetch asks for pages and gives them to the VM.
func (f *fetcher) fetch(l *stream, m *hv.Missing, list []memory.Range, buf []byte) error {
	if err := l.sendNow(kindFetch, encodeRanges(list)); err != nil {
		return err
	}
	k, p, err := l.receiveAlive(buf, f.heard)
	var refusal answer
	switch {
	case err != nil:
		return err
	case k == kindAnswer && json.Unmarshal(p, &refusal) == nil && m != nil:
		f.lose(fmt.Errorf("the source cannot read them: %w", PrecheckError(refusal.Obstacles)))
		return nil
	case k != kindPages || uint64(len(p)) != sizeOf(list):
		return fmt.Errorf("%w: %q of %d bytes instead of pages", ErrProtocol, k, len(p))
	}
	f.heard()
	if m == nil {
		return nil
	}
	err = l.withHeartbeats(func() error { return eachRange(list, p, m.Supply) }, func(error) { f.heard() })
	if err != nil {
		f.lose(err)
	}
	return nil
}
