package files

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/control/backup/catalog"
	"ringo/control/user/owners"
	"ringo/control/user/users"
	"ringo/control/vm/vms"
	"ringo/internal/locked"
	"ringo/internal/panics"
	"ringo/memory/budget"
	"ringo/node"
	"ringo/node/filevm"
	"ringo/node/log"
)

const (
	// maxReaders is how many helper VMs a node runs at once.
	maxReaders = 4
	// maxRequests is how many requests share a helper.
	maxRequests = 8
	// IdleTime is how long a helper waits for another request.
	IdleTime = 10 * time.Minute
)

// Helper is a helper VM; see filevm.VM.
type Helper interface {
	Dial(context.Context) (net.Conn, error)
	Life() context.Context
	Close() error
}

// Starter starts helper VMs; see filevm.Starter.
type Starter interface {
	Check() error
	Start([]filevm.Disk) (Helper, error)
}

// InVMs returns the Starter of a node's real helpers.
func InVMs(s *filevm.Starter) Starter { return vmStarter{s} }

type vmStarter struct{ *filevm.Starter }

func (s vmStarter) Start(disks []filevm.Disk) (Helper, error) {
	v, err := s.Starter.Start(disks)
	if err != nil {
		return nil, err
	}
	return v, nil
}

// Manager has the helpers of a node. Any goroutine may use it.
type Manager struct {
	Node    *node.Node
	Heap    *budget.Account
	Log     *log.Source
	VMs     *vms.Manager
	Owners  *owners.Manager
	Targets *catalog.Manager
	Starter Starter

	failures failures

	mu      sync.Mutex // guards what follows, and the fields of each reader that say so
	readers []*reader  // the one that was used last comes last
	closed  bool
}

// sourceOf returns the source of the reader with a key, or nil.
func (m *Manager) sourceOf(key string) *source {
	m.mu.Lock()
	defer m.mu.Unlock()
	if r := m.reader(key); r != nil {
		return r.source
	}
	return nil
}

// reader returns the reader that takes the requests for a key, or nil. The caller holds mu.
func (m *Manager) reader(key string) *reader {
	if i := slices.IndexFunc(m.readers, func(r *reader) bool { return r.source.key == key }); i >= 0 {
		return m.readers[i]
	}
	return nil
}

// acquire returns the reader of a source, with its disks open and its helper started. The caller calls release.
func (m *Manager) acquire(ctx context.Context, u users.User, q v1.FileSource) (*reader, error) {
	if err := m.Starter.Check(); err != nil {
		return nil, err
	}
	s, err := m.find(ctx, u, q)
	if err != nil {
		return nil, err
	}
	r, displaced, err := m.enlist(s)
	if displaced != nil {
		displaced.close() // first, since the new helper may need its memory
	}
	if err != nil {
		return nil, err
	}
	if err := r.begin(ctx); err != nil {
		m.leave(r)
		return nil, err
	}
	return r, nil
}

// enlist counts a request for the reader of a source. A new reader displaces an idle one that is unfit, or one too many.
func (m *Manager) enlist(s *source) (r, displaced *reader, _ error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return nil, nil, errcode.Unavailable.Errorf("the node is shutting down")
	}
	r = m.reader(s.key)
	switch {
	case r != nil && r.requests == 0 && r.isUnfit():
		displaced, r = r, nil
	case r != nil && r.requests == maxRequests:
		return nil, nil, errcode.TooMany.New(fmt.Sprintf("%d requests are reading the %s already", maxRequests, s), "wait for the end of one")
	case r == nil && len(m.readers) == maxReaders:
		i := slices.IndexFunc(m.readers, func(other *reader) bool { return other.requests == 0 })
		if i < 0 {
			return nil, nil, errcode.TooMany.New(fmt.Sprintf("this node is reading the files of %d backups or snapshots already", maxReaders), "wait for the end of a download")
		}
		displaced = m.readers[i]
	}
	if r == nil {
		r = newReader(m, s)
	}
	m.remove(displaced)
	m.remove(r)
	m.readers = append(m.readers, r)
	r.requests++
	return r, displaced, nil
}

// remove takes a reader, which may be nil, off the list. The caller holds mu.
func (m *Manager) remove(r *reader) (was bool) {
	i := slices.Index(m.readers, r)
	if i < 0 {
		return false
	}
	m.readers = slices.Delete(m.readers, i, i+1)
	if r.idle != nil {
		r.idle.Stop()
	}
	return true
}

// release ends a request that acquire has begun.
func (m *Manager) release(r *reader) {
	r.end()
	m.leave(r)
}

// leave undoes enlist. After the last request a reader waits IdleTime for the next, unless it has no helper that runs.
func (m *Manager) leave(r *reader) {
	useless := locked.Get(&m.mu, func() bool {
		r.requests--
		if r.requests > 0 || !slices.Contains(m.readers, r) {
			return false
		}
		if !r.runs() {
			return m.remove(r)
		}
		var timer *time.Timer
		timer = time.AfterFunc(IdleTime, func() { m.closeIf(r, func() bool { return r.idle == timer && r.requests == 0 }) })
		r.idle = timer
		return false
	})
	if useless {
		r.close()
	}
}

// closeIf closes a reader that is on the list, if a condition holds under mu.
func (m *Manager) closeIf(r *reader, condition func() bool) {
	if locked.Get(&m.mu, func() bool { return condition() && m.remove(r) }) {
		r.close()
	}
}

// Close ends the helper of a source now, and so its downloads. It is no error if there is none.
func (m *Manager) Close(ctx context.Context, u users.User, q v1.FileSource) error {
	s, err := m.find(ctx, u, q)
	if err != nil {
		return err
	}
	if r := locked.Get(&m.mu, func() *reader { return m.reader(s.key) }); r != nil {
		m.closeIf(r, func() bool { return true })
	}
	return nil
}

// CloseIdle ends the helpers of a backup that no request uses, so that their holds do not prevent its deletion.
func (m *Manager) CloseIdle(target, id string) {
	for _, r := range locked.Get(&m.mu, func() []*reader { return slices.Clone(m.readers) }) {
		if about := &r.source.about; about.Target == target && about.Backup == id {
			m.closeIf(r, func() bool { return r.requests == 0 })
		}
	}
}

// CloseAll ends all helpers, and refuses further requests.
func (m *Manager) CloseAll() {
	all := locked.Get(&m.mu, func() []*reader {
		m.closed = true
		return slices.Clone(m.readers)
	})
	var closing panics.Group
	for _, r := range all {
		closing.Go(func() { m.closeIf(r, func() bool { return true }) })
	}
	closing.Wait()
}
