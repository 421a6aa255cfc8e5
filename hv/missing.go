package hv

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"ringo/memory"
)

const (
	pageSize = uint64(memory.Page4K)
	// readAhead is the number of pages that are fetched for one fault.
	readAhead = 8
)

// Missing is the destination side of post-copy: the pages that are still at the source. It is safe
// for concurrent use. A page stays on its lists until it is supplied or discarded, so a lost request
// is repeated.
type Missing struct {
	board  *board
	demand chan struct{} // has a token after an access to a missing page
	done   chan struct{}
	once   sync.Once // closes done
	lost   atomic.Bool

	mu     sync.Mutex     // guards the fields below; taken under the lock of a chunk
	wanted []memory.GPA   // that the VM waits for
	rest   []memory.Range // in the order of the background transfer
}

// StartPostCopy marks pages as missing, before State. Finish or Lose must follow.
func (a *MigrationDestination) StartPostCopy(ranges []memory.Range) (*Missing, error) {
	m := &Missing{board: a.board, demand: make(chan struct{}, 1), done: make(chan struct{}), rest: ranges}
	err := a.vm.operate("arrive", func() error {
		if err := a.checkState(); err != nil {
			return err
		}
		a.board.missing = m
		a.board.space.PostCopy().SetSource(m.request)
		return a.board.space.PostCopy().MarkRemote(ranges...)
	})
	if err != nil {
		return nil, err
	}
	return m, nil
}

func (m *Missing) request(g memory.GPA) {
	m.mu.Lock()
	m.wanted = append(m.wanted, g)
	m.mu.Unlock()
	select {
	case m.demand <- struct{}{}:
	default:
	}
}

// Demand returns a channel that signals when Wanted may have more pages.
func (m *Missing) Demand() <-chan struct{} { return m.demand }

// Wanted returns up to limit bytes of the pages that the VM waits for, and of their neighbours.
func (m *Missing) Wanted(limit uint64) (list []memory.Range) {
	space := m.board.space
	m.mu.Lock()
	defer m.mu.Unlock()
	m.wanted = slices.DeleteFunc(m.wanted, func(g memory.GPA) bool { return !space.PostCopy().IsRemote(g) })
	for _, g := range m.wanted[:min(uint64(len(m.wanted)), limit/pageSize/readAhead)] {
		r := memory.Range{GPA: g, Size: pageSize}
		for r.Size < readAhead*pageSize && space.PostCopy().IsRemote(g+memory.GPA(r.Size)) {
			r.Size += pageSize
		}
		list = append(list, r)
	}
	return list
}

// Next returns up to limit bytes of the first missing pages.
func (m *Missing) Next(limit uint64) (list []memory.Range) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, r := range m.rest {
		for at := uint64(0); at < r.Size; at += pageSize {
			g := r.GPA + memory.GPA(at)
			if !m.board.space.PostCopy().IsRemote(g) {
				continue
			}
			if len(list) == 0 { // all before it have arrived
				defer m.skip(i, at)
			}
			list, limit = addPage(list, g), limit-pageSize
			if limit < pageSize {
				return list
			}
		}
	}
	return list
}

// skip drops the given number of ranges, and then of bytes, from the start of rest. mu is held.
func (m *Missing) skip(ranges int, bytes uint64) {
	m.rest = m.rest[ranges:]
	m.rest[0].GPA += memory.GPA(bytes)
	m.rest[0].Size -= bytes
}

// Supply installs whole pages from the source. It may wait for frames.
func (m *Missing) Supply(g memory.GPA, p []byte) error { return m.board.space.PostCopy().Supply(g, p) }

// Left returns the number of missing bytes. It is 0 once Done is closed.
func (m *Missing) Left() uint64 {
	select {
	case <-m.done:
		return 0
	default:
		return m.board.space.Usage().Remote
	}
}

// Finish ends post-copy when no more pages are needed, and has the large pages restored.
func (m *Missing) Finish() {
	m.once.Do(func() {
		close(m.done)
		m.board.space.Reclaimer().WantCollapse()
	})
}

// Lose crashes the VM because its missing pages will never arrive.
func (m *Missing) Lose(why error) {
	m.once.Do(func() {
		m.lost.Store(true)
		m.board.end(Reason{Cause: CauseSourceLost, Detail: fmt.Sprintf("%d KiB of its memory have not arrived: %v", m.Left()>>10, why)})
		m.board.space.PostCopy().SetSource(nil)
		close(m.done)
	})
}

// Done is closed by Finish or Lose, and when the VM is turned off.
func (m *Missing) Done() <-chan struct{} { return m.done }

// whole returns an error while pages are missing, for operations that read all memory of a board.
func (b *board) whole() error {
	if n := b.space.Usage().Remote; n != 0 {
		return fmt.Errorf("VM %s: %w: %d KiB of its memory are still on their way here; try again when they have arrived", b.vm.Name(), ErrMoving, n>>10)
	}
	return nil
}
