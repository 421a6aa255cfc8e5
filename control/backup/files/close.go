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

// closeLongestIdle frees the memory of a helper that no request uses, and reports whether it has.
func (m *Manager) closeLongestIdle(ctx context.Context) bool {
	idle := locked.Get(&m.mu, func() *reader {
		i := slices.IndexFunc(m.readers, func(r *reader) bool { return r.requests == 0 })
		if i < 0 {
			return nil
		}
		r := m.readers[i]
		m.retire(r)
		return r
	})
	if idle == nil {
		return false
	}
	select {
	case <-idle.closed:
		return true
	case <-ctx.Done():
		return false
	}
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
