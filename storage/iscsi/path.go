package iscsi

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"strings"
	"time"

	"ringo/storage/block"
	"ringo/storage/iscsi/pdu"
)

// path is one way to the unit.
type path struct {
	d      *Disk
	portal string
	isid   [6]byte

	// The disk's lock protects what follows.
	now     *session   // nil while there is none
	ghost   bool       // a lost session had writes under way, and the target may still do them
	ghostAt targetPort // where that session was
	why     error      // why there is no session
	hurry   context.CancelFunc
}

// newISID is the initiator's part of the name of a path's session. It is the same whenever
// the path is opened: the target then ends an older session before it begins the new one,
// and keeps its reservations.
func newISID(c *Config, path int) (id [6]byte) {
	const random = 0x80
	h := fnv.New32a()
	fmt.Fprintf(h, "%s %s %d", strings.ToLower(c.Initiator), strings.ToLower(c.Target), c.LUN)
	sum := h.Sum(nil)
	return [6]byte{random, sum[0], sum[1], sum[2], sum[3], byte(path)}
}

// open makes a session and looks at the unit through it.
func (p *path) open(ctx context.Context) (*session, error) {
	l, err := connect(ctx, &p.d.config, p.portal, p.isid)
	if err != nil {
		return nil, err
	}
	s := newSession(p.d, l)
	p.d.mu.Lock()
	p.now = s
	p.d.review()
	p.d.mu.Unlock()
	p.d.work.Go(func() { p.serve(s) })
	stop := context.AfterFunc(ctx, func() { s.end(ctx.Err()) })
	defer stop()
	if err = s.findLUN(); err == nil {
		err = s.look()
	}
	if err == nil {
		err = p.layBy(ctx, s)
	}
	if err == nil {
		err = s.admit()
	}
	if err != nil {
		s.end(err)
		<-s.over
		return nil, err
	}
	return s, nil
}

// admit lets requests take the session, once the unit is ours by it.
func (s *session) admit() error {
	s.d.mu.Lock()
	s.ready = s.err == nil
	s.d.mu.Unlock()
	if !s.d.fencing.lock(s.gone) { // a Fence that holds it may be waiting for the next session
		return s.err
	}
	defer s.d.fencing.unlock()
	if err := s.enroll(); err != nil {
		return err
	}
	s.d.mu.Lock()
	defer s.d.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	if s.open = true; s.stale {
		s.lookAgain()
	}
	s.d.review()
	for _, p := range s.d.paths {
		if p.now == nil && p.ghost && p.hurry != nil {
			p.hurry() // now there is somebody who can end its old session
		}
	}
	return nil
}

// end gives a session up.
func (s *session) end(err error) {
	s.d.mu.Lock()
	s.fail(err)
	s.d.mu.Unlock()
}

// logout ends the path's session in good order, if the target helps.
func (p *path) logout() {
	p.d.mu.Lock()
	s := p.now
	if s != nil && s.err == nil {
		h := pdu.Header{0: byte(pdu.LogoutReq)}
		s.control(&h)
	}
	p.d.mu.Unlock()
	if s == nil {
		return
	}
	select {
	case <-s.over:
	case <-time.After(time.Second):
		s.end(block.ErrGone)
	}
}

// attention notes that something has happened to the unit, before the command with this
// CmdSN arrived. LIO reports only one of several unit attentions, so any of them may hide
// one about the reservation. The disk is locked.
func (s *session) attention(code uint16, cmdSN uint32) {
	const modes, inquiries, states, failed = 0x2a01, 0x3f03, codeALUA, 0x2a07
	const restarted, cleared = 0x29, 0x2f // power on or a reset; commands cleared
	switch {
	case code == codeCapacity || code == modes || code == inquiries || code == states || code == failed:
		s.lookAgain()
	case code == codePreempted || code == codeUnregistered:
		s.d.preempted = true
		s.recall(cmdSN) // PREEMPT AND ABORT ends commands without a status
	case code>>8 == restarted && !s.ready: // some targets give one to every new session
		return
	case code>>8 == restarted || code>>8 == cleared:
		s.recall(cmdSN)
	}
	s.d.doubt()
}

// lookAgain learns anew what the unit is, and what the path is good for. The disk is
// locked.
func (s *session) lookAgain() {
	if s.stale = true; s.looks || !s.open {
		return
	}
	s.looks = true
	s.d.work.Go(func() {
		s.d.mu.Lock()
		defer s.d.mu.Unlock()
		for s.stale && s.err == nil {
			s.stale = false
			s.d.mu.Unlock()
			err := s.look()
			s.d.mu.Lock()
			if errors.Is(err, errBusy) || errors.Is(err, errRecalled) {
				s.stale = true // the session is sound, and ask has paused
			} else if err != nil {
				s.fail(err)
			}
		}
		s.looks = false
	})
}

// serve runs a session to its end, and takes back what it had.
func (p *path) serve(s *session) {
	s.serve()
	p.d.mu.Lock()
	over, ghost := s.takeBack()
	p.now, p.why = nil, s.err
	if ghost {
		p.haunt(s.port)
	}
	p.d.review()
	p.d.mu.Unlock()
	p.d.finish(over)
	close(s.over)
}

// visit asks for the unit's attentions from time to time, until the session is over. A
// path that takes no requests now is asked more often.
func (s *session) visit() {
	limits := &s.d.config.times
	for {
		s.d.mu.Lock()
		wait := limits.visit
		if s.rank == useless {
			wait = min(wait, limits.retry)
		}
		s.d.mu.Unlock()
		select {
		case <-s.over:
			return
		case <-time.After(wait):
		}
		_, _ = s.do(cdb{0: testUnitReady}, nil)
		s.d.mu.Lock()
		if s.alua {
			s.lookAgain()
		}
		s.d.mu.Unlock()
	}
}

// keep has a session all the time, until the context ends.
func (p *path) keep(ctx context.Context, s *session) {
	limits, wait := &p.d.config.times, time.Duration(0)
	lost, began := time.Time{}, time.Now()
	for said := ""; ; {
		if s != nil {
			s.visit()
			if ctx.Err() != nil {
				return
			}
			p.log("lost the path by %s: %v", p.portal, s.err)
			if said = ""; time.Since(began) > limits.retry {
				wait = 0 // else it comes and goes, and is not asked all the time
			}
			lost = time.Now()
		}
		var err error
		s, err = p.again(ctx, wait)
		began = time.Now()
		switch {
		case ctx.Err() != nil && s == nil:
			return
		case err == nil && lost.IsZero():
			p.log("there is a path by %s too", p.portal)
			continue
		case err == nil:
			p.log("the path by %s is there again after %v", p.portal, time.Since(lost).Round(time.Millisecond))
			continue
		case errors.Is(err, context.Canceled):
			wait = 0
			continue
		}
		p.d.mu.Lock()
		p.why = err
		p.d.mu.Unlock()
		if text := err.Error(); text != said {
			p.log("no path by %s: %v", p.portal, err)
			said = text
		}
		wait = min(max(2*wait, 10*time.Millisecond), limits.retry)
	}
}

func (p *path) log(format string, args ...any) {
	p.d.config.Log("iSCSI: "+p.d.config.Target+": "+format, args...)
}

// again makes a new session after a time. Before that it has the target end the old one,
// if there is another path by which it can be asked. The context is cancelled when there
// is one.
func (p *path) again(ctx context.Context, wait time.Duration) (*session, error) {
	ctx, hurry := context.WithCancel(ctx)
	defer hurry()
	p.d.mu.Lock()
	p.hurry = hurry
	p.d.mu.Unlock()
	p.lay(ctx)
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(wait):
	}
	return p.open(ctx)
}
