package scsi

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/internal/scsiproto"
	"ringo/storage/block"
)

// path is one connection to the LUN through a portal.
type path struct {
	d *Disk
	*portalState
	number int // as for the Transport

	// The disk's lock protects the remaining fields.
	session      *Session   // nil while there is none
	staleWrites  bool       // a lost session had writes in flight, which the target may still execute
	stalePort    targetPort // where that session was
	staleLoss    int        // the portal's count of losses when staleWrites was last set
	lastErr      error      // why there is no session
	reconnectNow context.CancelFunc
	stalls       int           // sessions in a row that fell silent with requests, soon after their login
	penalty      block.Penalty // keeps it down while other paths take the requests
	unwanted     bool          // SetPortals has left it out
	retired      bool          // and so it gets no more sessions
}

// open logs in and scans the LUN through the new session.
func (p *path) open(ctx context.Context) (*Session, error) {
	l, err := p.d.config.Transport.Connect(ctx, p.number, p.portal)
	if err != nil {
		return nil, err
	}
	s := newSession(p.d, l)
	p.d.mu.Lock()
	p.session = s
	if p.retired { // during the login
		s.Fail(errRetired)
	}
	p.d.updatePaths()
	p.d.mu.Unlock()
	p.d.work.Go(func() { p.serve(s) })
	stop := context.AfterFunc(ctx, func() { s.End(ctx.Err()) })
	defer stop()
	if err = s.findLUN(); err == nil {
		err = s.scan()
	}
	if err == nil {
		err = p.d.policy.loggedIn(ctx, p, s)
	}
	if err != nil {
		s.End(err)
		<-s.cleanedUp
		return nil, err
	}
	return s, nil
}

// admit opens the session for requests. The disk is locked.
func (s *Session) admit() error {
	if s.err != nil {
		return s.err
	}
	s.ready, s.open = true, true
	if s.rescanDue {
		s.rescan()
	}
	s.d.updatePaths()
	return nil
}

// logout logs the path's session out, or drops it if the target does not respond.
func (p *path) logout() {
	p.d.mu.Lock()
	s := p.session
	if s != nil && s.err == nil {
		s.link.Logout()
	}
	p.d.mu.Unlock()
	if s == nil {
		return
	}
	select {
	case <-s.cleanedUp:
	case <-time.After(time.Second):
		s.End(block.ErrGone)
	}
}

// unitAttention handles a UNIT ATTENTION that was raised before the command with this sequence
// number arrived. LIO reports only one of several, so any of them may hide one about the reservation. The
// disk is locked.
func (s *Session) unitAttention(code uint16, sequence uint32) {
	const modes, inquiries, states, failed = 0x2a01, 0x3f03, codeALUA, 0x2a07
	const restarted, cleared = 0x29, 0x2f // power on or a reset; commands cleared
	aborted := false
	switch {
	case code == codeCapacity || code == modes || code == inquiries || code == states || code == failed:
		s.rescan()
	case code == codePreempted || code == codeUnregistered:
		s.d.preempted = true
		s.abortBefore(sequence) // PREEMPT AND ABORT ends commands without a status
	case code>>8 == restarted && !s.ready: // some targets give one to every new session
		return
	case code>>8 == restarted || code>>8 == cleared:
		s.abortBefore(sequence)
		aborted = true
	}
	s.d.policy.attention(s, aborted)
}

// rescan starts a new scan of the LUN and of the path's ALUA state. The disk is locked.
func (s *Session) rescan() {
	s.rescanDue = true
	if s.scanning || !s.open {
		return
	}
	s.scanning = true
	s.d.work.Go(func() {
		s.d.mu.Lock()
		defer s.d.mu.Unlock()
		for s.rescanDue && s.err == nil {
			s.rescanDue = false
			s.d.mu.Unlock()
			err := s.scan()
			s.d.mu.Lock()
			if errors.Is(err, errBusy) || errors.Is(err, errTaskAborted) {
				s.rescanDue = true // the session is sound, and Exec has paused
			} else if err != nil {
				s.Fail(err)
			}
		}
		s.scanning = false
	})
}

// serve runs a session to its end, and requeues its tasks.
func (p *path) serve(s *Session) {
	began := time.Now()
	s.link.Serve()
	p.d.mu.Lock()
	p.judge(s, time.Since(began))
	over, staleWrites := s.reclaimTasks()
	p.session, p.lastErr = nil, s.err
	if staleWrites {
		p.markStale(s.port)
	}
	p.d.updatePaths()
	p.d.mu.Unlock()
	p.d.finish(over)
	close(s.cleanedUp)
}

// stallPenalty is the least time for which a path that keeps stalling stays down.
const stallPenalty = 30 * time.Second

// judge penalizes a path that takes logins and stalls under load, as with a wrong MTU on one port. Each
// stall holds all writes up. The disk is locked.
func (p *path) judge(s *Session, lasted time.Duration) {
	stalled := s.hasRequests() && (errors.Is(s.err, ErrNoResponse) || errors.Is(s.err, ErrCommandTimeout))
	if !stalled || lasted > 2*s.d.config.Timeouts.Command {
		p.stalls = 0
	}
	if !stalled {
		return
	}
	p.stalls++
	if p.stalls > 1 {
		p.penalty.Impose(fmt.Errorf("it is avoided, since it takes logins and stalls under load: %w", s.err), stallPenalty)
	}
}

// avoided reports whether the path has a penalty, and the disk can do without it.
func (p *path) avoided() bool {
	p.d.mu.Lock()
	defer p.d.mu.Unlock()
	if !p.penalty.Active() || p.d.best == rankUnavailable || !p.d.blockedSince.IsZero() {
		return false
	}
	p.lastErr = p.penalty.Why
	return true
}

// poll sends TEST UNIT READY from time to time to collect unit attentions, until the session is
// over. An unavailable path is polled more often.
func (s *Session) poll() {
	limits := &s.d.config.Timeouts
	for {
		s.d.mu.Lock()
		wait := limits.Poll
		if s.rank == rankUnavailable {
			wait = min(wait, limits.Retry)
		}
		s.d.mu.Unlock()
		select {
		case <-s.cleanedUp:
			return
		case <-time.After(wait):
		}
		_, _ = s.ExecOnce(CDB{0: scsiproto.OpTestUnitReady}, nil)
		s.d.mu.Lock()
		if s.alua {
			s.rescan()
		}
		s.d.mu.Unlock()
	}
}

// maintain reconnects the path whenever its session ends, until the context ends.
func (p *path) maintain(ctx context.Context, s *Session) {
	limits, wait := &p.d.config.Timeouts, time.Duration(0)
	lost, began := time.Time{}, time.Now()
	for logged := ""; ; {
		if s != nil {
			s.poll()
			if ctx.Err() != nil {
				return
			}
			p.log("lost the path by %s: %v", p, s.err)
			logged = ""
			if time.Since(began) > limits.Retry {
				wait = 0 // otherwise the path is flapping, and the backoff stays
			}
			lost = time.Now()
		}
		var err error
		attempt := time.Now().Add(wait)
		s, err = p.reconnect(ctx, wait)
		began = time.Now()
		switch {
		case ctx.Err() != nil && s == nil:
			return
		case err == nil && lost.IsZero():
			p.log("there is a path by %s too", p)
			continue
		case err == nil:
			p.log("the path by %s is there again after %v", p, time.Since(lost).Round(time.Millisecond))
			continue
		case errors.Is(err, context.Canceled):
			wait = 0
			continue
		}
		p.d.mu.Lock()
		p.lastErr = err
		p.d.mu.Unlock()
		if text := err.Error(); text != logged {
			p.log("no path by %s: %v", p, err)
			logged = text
		}
		wait = min(max(2*wait, 10*time.Millisecond), limits.Retry)
		if limits.Dial != 0 {
			wait = max(wait-time.Since(attempt), 0)
		}
	}
}

func (p *path) log(format string, args ...any) {
	p.d.config.Log("%s: %s", p.d.config.Name, fmt.Sprintf(format, args...))
}

// reconnect opens a new session after a wait. reconnectNow cancels the attempt.
func (p *path) reconnect(ctx context.Context, wait time.Duration) (*Session, error) {
	ctx, reconnectNow := context.WithCancel(ctx)
	defer reconnectNow()
	p.d.mu.Lock()
	p.reconnectNow = reconnectNow
	p.d.mu.Unlock()
	p.d.policy.reconnecting(ctx, p)
	for waiting := true; waiting; waiting, wait = p.avoided(), backoff {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(wait):
		}
	}
	if p.isRetired() {
		return nil, errRetired
	}
	return p.open(ctx)
}
