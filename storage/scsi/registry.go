package scsi

import (
	"cmp"
	"context"
	"time"

	"ringo/internal/scsiproto"
	"ringo/storage/block"
)

// Registry is a LUN to which many nodes write at once.
type Registry struct {
	d *Disk // its fencing lock serializes Register, Evict and Sweep

	// The disk's lock protects the remaining fields.
	key       uint64 // of the last Register; 0 while that runs, and when the key is lost
	registers int    // counts the calls of Register
	doubts    int    // counts the signs that the reservation may have changed
	checked   int    // doubts before the last check; writes wait while it is behind
	refused   uint64 // the last key that has met a reservation conflict
	bestWrite rank   // the best rank among the registered sessions
	state     block.RegistryState
	info      block.Info // as onChange was last told
	onChange  func()
}

var (
	_ block.Registry        = (*Registry)(nil)
	_ block.Waiver          = (*Registry)(nil)
	_ block.UncheckedWriter = (*Registry)(nil)
)

// OpenRegistry logs in, and returns when one path is up. ctx bounds only the opening.
func OpenRegistry(ctx context.Context, c Config) (*Registry, error) {
	c.Timeouts = cmp.Or(c.Timeouts, RegistryTimeouts)
	d, err := newDisk(c)
	if err != nil {
		return nil, err
	}
	r := &Registry{d: d, bestWrite: rankUnavailable}
	d.policy = r
	for _, p := range d.paths {
		p.markStale(unknownPort) // by this node's last run
	}
	if err := d.start(ctx); err != nil {
		return nil, err
	}
	return r, nil
}

// Info implements block.Disk. WWN is the LUN's name in VPD page 83H.
func (r *Registry) Info() block.Info {
	r.d.mu.Lock()
	defer r.d.mu.Unlock()
	info := r.d.lun.info
	info.WWN = r.d.lun.name
	return info
}

// Submit implements block.Disk.
func (r *Registry) Submit(queue int, requests []*block.Request) { r.d.Submit(queue, requests) }

// Abort implements block.Disk. Only Disconnect gives requests up, and only a fence ends them for certain.
func (r *Registry) Abort(func(*block.Request) bool) {}

// NextData implements block.Disk. It knows no holes.
func (r *Registry) NextData(at uint64) (start, length uint64) { return block.AllData(r, at) }

// OnResize implements block.Disk. A Registry reports a new size through OnChange.
func (r *Registry) OnResize(func()) {}

// Close implements block.Disk. The registrations stay.
func (r *Registry) Close() error { return r.d.Close() }

// Paths returns the multipath status.
func (r *Registry) Paths() []Path { return r.d.Paths() }

// State implements block.Registry.
func (r *Registry) State() block.RegistryState {
	r.d.mu.Lock()
	defer r.d.mu.Unlock()
	return r.state
}

// OnChange implements block.Registry.
func (r *Registry) OnChange(f func()) {
	r.d.mu.Lock()
	defer r.d.mu.Unlock()
	r.onChange = f
}

// Disconnect implements block.Registry.
func (r *Registry) Disconnect() {
	r.d.mu.Lock()
	defer r.d.mu.Unlock()
	for _, p := range r.d.paths {
		if s := p.session; s != nil && s.hasRequests() {
			s.Fail(block.ErrUnanswered)
		}
	}
	r.d.updatePaths()
}

// hasRequests reports whether a request has begun on the session. The disk is locked.
func (s *Session) hasRequests() bool {
	for _, t := range s.tasks {
		if t != nil && t.request != nil {
			return true
		}
	}
	return s.again.first != nil
}

// up reports whether the session takes requests. The disk is locked.
func (s *Session) up() bool { return s.open && s.rank != rankUnavailable }

// registered reports whether a session is up and has the current key. The disk is locked.
func (r *Registry) registered(s *Session) bool { return s.up() && r.key != 0 && s.enrolled == r.key }

// carries reports whether a session may send a request. The disk is locked.
func (r *Registry) carries(s *Session, t *task) bool { return r.registered(s) || s.up() && t.reads() }

func (r *Registry) accept(t *task, _ bool) error {
	if r.state.Registered == 0 && (r.state.Up == 0 || !t.reads()) {
		return block.ErrNotSent
	}
	return nil
}

// spareSlots are kept for internal commands, by which a session learns that a reset has silently
// aborted all others.
const spareSlots = 4

func (r *Registry) next(s *Session) *task {
	if t := s.internal.pop(); t != nil || !s.up() || s.pause || s.full(spareSlots) {
		return t
	}
	writes := r.registered(s) && r.checked == r.doubts
	if t := s.again.popFirst(func(t *task) bool { return writes || t.reads() }); t != nil {
		return t
	}
	reads := s.rank == r.d.best
	switch writes = writes && s.rank == r.bestWrite; {
	case reads && writes && s.leaveToOthers(r.registered):
		return nil
	case reads && writes:
		return r.d.waiting.pop()
	case reads:
		return r.d.waiting.popFirst((*task).reads)
	case writes:
		return r.d.waiting.popFirst(func(t *task) bool { return !t.reads() })
	}
	return nil
}

// resend keeps a request on the session on which it has begun.
func (r *Registry) resend(s *Session, t *task) *task {
	switch {
	case t.aborted:
		t.err = block.ErrAborted
	case !r.carries(s, t):
		t.err = t.undelivered()
	default:
		s.again.push(t)
		return nil
	}
	return t
}

func (r *Registry) conflict(*Session, *task) bool {
	r.refused = cmp.Or(r.key, r.refused)
	r.loseKey("the target reports a reservation conflict")
	return false
}

// attention stops writes until the reservation has been checked. LIO gives one unit attention to all
// sessions of an initiator in a portal group, so each recovers its commands.
func (r *Registry) attention(s *Session, cleared bool) {
	for _, p := range r.d.paths {
		if o := p.session; cleared && o != nil && o != s && o.group == s.group {
			o.abortBefore(o.sequence)
		}
	}
	r.doubts++
	r.d.auditSoon()
}

// pathsChanged counts the paths, and fails the requests that none can take.
func (r *Registry) pathsChanged() {
	d, last := r.d, r.state
	r.state, r.bestWrite = block.RegistryState{}, rankUnavailable
	var over list
	fail := func(from *list, stuck func(*task) bool) {
		taken := from.take(stuck)
		for t := taken.pop(); t != nil; t = taken.pop() {
			t.err = t.undelivered()
			over.push(t)
		}
	}
	for _, p := range d.paths {
		s := p.session
		if s == nil {
			continue
		}
		if s.up() {
			r.state.Up++
		}
		if r.registered(s) {
			r.state.Registered++
			r.bestWrite = min(r.bestWrite, s.rank)
		}
		fail(&s.again, func(t *task) bool { return !r.carries(s, t) })
	}
	fail(&d.waiting, func(t *task) bool { return r.accept(t, true) != nil })
	if over.first != nil {
		go d.finish(over)
	}
	if r.onChange != nil && (r.state != last || r.info != d.lun.info) {
		go r.onChange()
	}
	r.info = d.lun.info
}

// tick asks for a unit attention when a command is overdue: another node's reset may have aborted it.
func (r *Registry) tick(s *Session, now time.Time) {
	if s.err != nil || s.internal.first != nil {
		return
	}
	for _, t := range s.tasks {
		if t != nil && now.Sub(t.sent) >= r.d.config.Timeouts.NopInterval && s.used < s.slots()-1 {
			s.internal.push(&task{cdb: CDB{0: scsiproto.OpTestUnitReady}, reply: make(chan struct{}, 1)})
			s.more.Signal()
			return
		}
	}
}

// loggedIn admits a session for reads. Its login has superseded the path's old connection.
func (r *Registry) loggedIn(_ context.Context, p *path, s *Session) error {
	r.d.mu.Lock()
	defer r.d.mu.Unlock()
	p.staleWrites = false
	return s.admit()
}

func (*Registry) reconnecting(context.Context, *path) {}

// ProbeDrain implements block.Registry. The protocol itself promises that a preemption ends the victim's writes.
func (r *Registry) ProbeDrain(context.Context, uint64) error { return nil }

// RestartTime implements block.Registry.
func (r *Registry) RestartTime() time.Duration { return 0 }
