package scsi

import (
	"context"
	"fmt"
	"time"

	"ringo/storage/block"
)

// policy is what a Disk and a Registry do differently: which session takes a request, and what
// follows when a session or the reservation is lost. The disk is locked for the methods that have
// no context.
type policy interface {
	// accept returns the error with which a new request fails at once, or nil. needed says that
	// the request needs a command.
	accept(t *task, needed bool) error
	// next returns the task that a session sends next, or nil.
	next(s *Session) *task
	// resend queues a request that s had, for its next command or the same one again. If the
	// request is to end instead, it sets the error and returns the task.
	resend(s *Session, t *task) (ended *task)
	// conflict handles a RESERVATION CONFLICT, and reports whether the command is sent again.
	conflict(s *Session, t *task) bool
	// attention handles a unit attention. cleared says that the target has cleared its task set.
	attention(s *Session, cleared bool)
	// pathsChanged follows each change of a path's state or of the LUN's properties.
	pathsChanged()
	// tick is called for each session at least once per NopInterval.
	tick(s *Session, now time.Time)

	// loggedIn admits a new session that leads to the right LUN.
	loggedIn(ctx context.Context, p *path, s *Session) error
	// reconnecting precedes each attempt to open a path again.
	reconnecting(ctx context.Context, p *path)
	// auditor watches the reservation until the context ends.
	auditor(ctx context.Context)
}

// failover is the policy of a Disk: requests wait for a path, and go on by any.
type failover struct{ *Disk }

func (d failover) accept(t *task, needed bool) error {
	err := d.refusal(t.request)
	if err == nil && d.noPathExpired && needed && (d.best == rankUnavailable || t.write) {
		return d.noPath()
	}
	return err
}

func (d failover) next(s *Session) *task {
	if s.used >= s.depth {
		return nil
	}
	if t := s.internal.pop(); t != nil || !s.open || s.pause || s.full(0) || s.rank != d.best || s.rank == rankUnavailable {
		return t
	}
	switch {
	case s.leaveToOthers((*Session).mayWrite):
		return nil
	case !s.mayWrite():
		return d.waiting.popFirst((*task).reads)
	case d.stalePaths > 0:
		return d.waiting.popFirst(func(t *task) bool { return !t.write })
	}
	return d.waiting.pop()
}

func (t *task) reads() bool { return t.request.Op == block.Read }

func (d failover) resend(_ *Session, t *task) *task { return d.requeue(t) }

// conflict lets a write wait for the check of the reservation. Only this path's registration may be
// gone, or the command may be older than the last Fence.
func (d failover) conflict(_ *Session, t *task) bool {
	if t.tries >= maxTries {
		d.setFenced(fmt.Errorf("%w: the target names this node as the owner, and refuses its writes", block.ErrFenced))
		return false
	}
	d.revalidate()
	return !t.reads() && (d.key != 0 || d.fenced != nil)
}

func (d failover) attention(*Session, bool) { d.revalidate() }

func (failover) tick(*Session, time.Time) {}

// loggedIn admits a session when the path's old one has ended, and the new one is enrolled in the
// reservation.
func (d failover) loggedIn(ctx context.Context, p *path, s *Session) error {
	if err := p.endStaleByNewSession(ctx, s); err != nil {
		return err
	}
	d.mu.Lock()
	s.ready = s.err == nil
	d.mu.Unlock()
	if !d.fencing.lock(s.gone) { // a Fence that holds it may be waiting for the next session
		return s.err
	}
	defer d.fencing.unlock()
	if err := s.enroll(); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := s.admit(); err != nil {
		return err
	}
	for _, o := range d.paths {
		if o.session == nil && o.staleWrites && o.reconnectNow != nil && !o.samePortal(p) {
			o.reconnectNow() // this session can end that path's old one
		}
	}
	return nil
}

// reconnecting has the target end the path's old session, if another path is up.
func (failover) reconnecting(ctx context.Context, p *path) { p.endStaleByOtherPath(ctx) }
