package files

import (
	"context"
	"slices"

	"ringo/api/v1"
	"ringo/control/user/users"
	"ringo/internal/locked"
	"ringo/internal/panics"
)

// retire begins to close a reader, unless that has begun. The reader keeps its place until its helper has stopped, since
// the helper's memory is in use so long. The caller holds mu.
func (m *Manager) retire(r *reader) {
	if !m.remove(r) {
		return
	}
	m.stopping = append(m.stopping, r)
	r.stop(errClosed)
	panics.Go(func() {
		stopped := false
		defer func() { m.forget(r, stopped) }()
		stopped = r.close()
	})
}

// forget frees the place of a reader that is closed, if its helper has stopped.
func (m *Manager) forget(r *reader, stopped bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stopping = slices.DeleteFunc(m.stopping, func(other *reader) bool { return other == r })
	if !stopped {
		m.stuck++
	}
	close(r.closed)
	if m.forgotten != nil {
		close(m.forgotten)
		m.forgotten = nil
	}
}

// retireIf retires a reader if a condition holds under mu.
func (m *Manager) retireIf(r *reader, condition func() bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if condition() {
		m.retire(r)
	}
}

// closeWhere closes the readers for which a condition holds under mu. It also waits for those that were stopping already.
func (m *Manager) closeWhere(condition func(*reader) bool) {
	chosen := locked.Get(&m.mu, func() []*reader {
		all := slices.DeleteFunc(slices.Concat(m.readers, m.stopping), func(r *reader) bool { return !condition(r) })
		for _, r := range all {
			m.retire(r)
		}
		return all
	})
	for _, r := range chosen {
		<-r.closed
	}
}

// closeFirst frees the memory of one helper, and reports whether it has. choose returns it under mu, or nil.
func (m *Manager) closeFirst(ctx context.Context, choose func() *reader) bool {
	chosen := locked.Get(&m.mu, func() *reader {
		r := choose()
		if r != nil {
			r.stop(errYielded)
			m.retire(r)
		}
		return r
	})
	if chosen == nil {
		return false
	}
	select {
	case <-chosen.closed:
		return true
	case <-ctx.Done():
		return false
	}
}

// longestIdle returns nil if each reader has a request. The caller holds mu.
func (m *Manager) longestIdle() *reader {
	if i := slices.IndexFunc(m.readers, func(r *reader) bool { return r.requests == 0 }); i >= 0 {
		return m.readers[i]
	}
	return nil
}

// Yield ends a helper for a VM that needs its memory, and reports whether one has ended. A helper that is in use goes last.
func (m *Manager) Yield() bool {
	ctx, cancel := context.WithTimeout(context.Background(), yieldLimit)
	defer cancel()
	return m.closeFirst(ctx, func() *reader {
		if len(m.stopping) > 0 {
			return m.stopping[0]
		}
		if idle := m.longestIdle(); idle != nil || len(m.readers) == 0 {
			return idle
		}
		return m.readers[0]
	})
}

// Close ends the helper of a source now, and so its downloads. It is no error if there is none.
func (m *Manager) Close(ctx context.Context, u users.User, q v1.FileSource) error {
	ctx, cancel := context.WithTimeoutCause(ctx, answerLimit, errSourceHangs)
	defer cancel()
	_, err := inTime(ctx, m.Heap, func() (*source, error) {
		s, err := m.find(ctx, u, q)
		if err == nil && ctx.Err() == nil { // a later request may have started another helper
			m.closeWhere(func(r *reader) bool { return r.source.key == s.key })
		}
		return s, err
	}, func(*source) {})
	return err
}

// CloseIdle ends the helpers of a backup that no request uses, so that their holds do not prevent its deletion.
func (m *Manager) CloseIdle(target, id string) {
	m.closeWhere(func(r *reader) bool {
		return r.source.about.Target == target && r.source.about.Backup == id && r.requests == 0
	})
}

// CloseAll ends all helpers, and refuses further requests.
func (m *Manager) CloseAll() {
	locked.Do(&m.mu, func() { m.closed = true })
	m.closeWhere(func(*reader) bool { return true })
}
