package files

import (
	"context"
	"errors"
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
	"ringo/memory/budget"
	"ringo/node"
	"ringo/node/admission"
	"ringo/node/filevm"
	"ringo/node/log"
)

const (
	// maxReaders is how many helper VMs a node has at once, also those that are stopping.
	maxReaders = 4
	// maxRequests is how many requests share a helper.
	maxRequests = 8
	// IdleTime is how long a helper waits for another request.
	IdleTime = 10 * time.Minute
	// stopLimit is how long a request waits for the place of a helper that is stopping.
	stopLimit = 30 * time.Second
	// yieldLimit is how long the start of a VM waits for the memory of a helper.
	yieldLimit = 10 * time.Second
)

var errYielded = errcode.NoMemory.New("the helper VM that read the files has given its memory to a VM", "repeat the request, or ask another node")

var errStopping = errcode.TooMany.New("a helper VM that has read files must stop first, and still waits for its disks", "repeat the request when their pool or target answers")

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

	mu        sync.Mutex    // guards what follows, and the fields of each reader that say so
	readers   []*reader     // that take requests; the one that was used last comes last
	stopping  []*reader     // that are being closed
	stuck     int           // how many helpers could not be stopped; they keep their memory
	forgotten chan struct{} // is closed when a reader leaves stopping; nil while no request waits for that
	closed    bool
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
	for {
		r, err := m.enlist(ctx, s)
		if err != nil {
			return nil, err
		}
		if err = r.begin(ctx); err == nil {
			return r, nil
		}
		m.leave(r)
		if !errors.Is(err, admission.ErrNoMemory) || !m.closeFirst(ctx, m.longestIdle) {
			return nil, err
		}
	}
}

// enlist counts a request for the reader of a source. A new reader may have to wait until another one has stopped.
func (m *Manager) enlist(ctx context.Context, s *source) (*reader, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, stopLimit, errStopping)
	defer cancel()
	for a := (applicant{source: s}); ctx.Err() == nil; {
		if r, err := m.tryToEnlist(&a); r != nil || err != nil {
			return r, err
		}
		select {
		case <-a.retry:
		case <-ctx.Done():
		}
	}
	return nil, context.Cause(ctx)
}

// applicant is a request that has no reader yet.
type applicant struct {
	source *source
	// displaced is the idle reader that was retired for it, or nil.
	displaced *reader
	// retry is closed when a reader has stopped.
	retry <-chan struct{}
}

// tryToEnlist returns neither a reader nor an error if the applicant must wait.
func (m *Manager) tryToEnlist(a *applicant) (*reader, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.reader(a.source.key)
	switch {
	case m.closed:
		return nil, errcode.Unavailable.Errorf("the node is shutting down")
	case r != nil && r.requests == maxRequests:
		return nil, errcode.TooMany.New(fmt.Sprintf("%d requests are reading the %s already", maxRequests, a.source), "wait for the end of one")
	case r != nil && r.requests == 0 && r.isUnfit():
		m.retire(r)
		r = nil
	}
	if r == nil {
		if !m.hasRoomFor(a.source) {
			return nil, m.makeRoom(a)
		}
		r = newReader(m, a.source)
	}
	m.remove(r)
	m.readers = append(m.readers, r)
	r.requests++
	return r, nil
}

// hasRoomFor reports whether a source can get a new helper now. The caller holds mu.
func (m *Manager) hasRoomFor(s *source) bool {
	return len(m.readers)+len(m.stopping)+m.stuck < maxReaders && !m.isStopping(s)
}

// isStopping reports whether the last helper of a source still stops. The next one may need its memory. The caller holds mu.
func (m *Manager) isStopping(s *source) bool {
	return slices.ContainsFunc(m.stopping, func(r *reader) bool { return r.source.key == s.key })
}

// makeRoom retires the reader that has been idle longest, unless one is stopping for the applicant already. It fails if
// there is none to wait for. The caller holds mu.
func (m *Manager) makeRoom(a *applicant) error {
	if idle := m.longestIdle(); idle != nil && !m.isStopping(a.source) && !slices.Contains(m.stopping, a.displaced) {
		a.displaced = idle
		m.retire(a.displaced)
	}
	switch {
	case len(m.stopping) > 0:
	case m.stuck > 0:
		return errcode.TooMany.New(fmt.Sprintf("this node has %d helper VMs that read files, and %d of them cannot be stopped", maxReaders, m.stuck),
			"wait for the end of a download, or restart the node")
	default:
		return errcode.TooMany.New(fmt.Sprintf("this node is reading the files of %d backups or snapshots already", maxReaders), "wait for the end of a download")
	}
	if m.forgotten == nil {
		m.forgotten = make(chan struct{})
	}
	a.retry = m.forgotten
	return nil
}

// remove takes a reader off the list of those that take requests. The caller holds mu.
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
	m.mu.Lock()
	defer m.mu.Unlock()
	r.requests--
	switch {
	case r.requests > 0 || !slices.Contains(m.readers, r):
	case !r.runs():
		m.retire(r)
	default:
		var timer *time.Timer
		timer = time.AfterFunc(IdleTime, func() { m.retireIf(r, func() bool { return r.idle == timer && r.requests == 0 }) })
		r.idle = timer
	}
}
