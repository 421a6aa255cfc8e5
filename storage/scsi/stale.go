package scsi

import (
	"context"
	"errors"
	"fmt"
)

// A lost session can leave stale writes that the target still executes, or even receives. Repeated
// on another path, such a write could be executed once more after a later write to the same
// sectors. So while a path may have stale writes, no write is sent at all, and the target is asked
// to end the old session: at once if another path is up, otherwise when this one is back.

// targetPort identifies the target's end of a session. The portal group tag alone does not: two
// controllers that do not know each other's sessions may both give tag 1.
type targetPort struct {
	tag  int    // of the portal group; 0: not known
	name string // its designators in VPD page 83H; "": it has none
}

// unknownPort is equal to no session's port.
var unknownPort = targetPort{tag: -1}

// markStale records that a session at a port may have left stale writes. The disk is locked.
func (p *path) markStale(at targetPort) {
	if p.staleWrites && p.stalePort != at {
		at = unknownPort
	}
	p.losses++
	p.staleWrites, p.stalePort, p.staleLoss = true, at, p.losses
}

// clearStale records that the path's old session has ended.
func (p *path) clearStale() {
	p.d.mu.Lock()
	p.staleWrites = false
	p.d.updatePaths()
	p.d.mu.Unlock()
}

// endStaleByNewSession ends the path's old session through its new one. The login has done that,
// unless the portal's address has moved to another port.
func (p *path) endStaleByNewSession(ctx context.Context, s *Session) error {
	p.d.mu.Lock()
	moved := p.staleWrites && p.stalePort != s.port
	p.d.mu.Unlock()
	if moved {
		if err := p.resetBy(ctx, s); err != nil {
			return fmt.Errorf("an old session at another port may still write: %w", err)
		}
	}
	p.clearStale()
	return nil
}

// endStaleByOtherPath has the target end the path's old session through another path. Session
// reinstatement ends it with its connection, and is tried wherever the portal group tag is the
// same. Unless that is known to be the same port, the LUN is reset too.
func (p *path) endStaleByOtherPath(ctx context.Context) {
	by, portal, match := p.bestOtherSession()
	if by == nil {
		return
	}
	if !p.d.config.Transport.Quiet(p.portal) {
		return
	}
	var err error
	if match >= sameTag {
		err = p.reinstate(ctx, portal)
	}
	if match < samePort || errors.Is(err, errPortalGroup) {
		err = p.resetBy(ctx, by)
	}
	if err == nil {
		p.clearStale()
	} else if ctx.Err() == nil {
		p.log("writes wait until the target has ended the session by %s: %v", p, err)
	}
}

// portMatch is how much two target ports are known to have in common.
type portMatch int

const (
	otherPort portMatch = iota
	sameTag
	samePort
)

func (a targetPort) match(b targetPort) portMatch {
	switch {
	case a.tag == 0 || a.tag != b.tag || a.name != b.name:
		return otherPort
	case a.name == "":
		return sameTag
	}
	return samePort
}

// bestOtherSession returns the best session through which the target can be asked to end the path's
// old one. It is nil if there is none, or no need. At the path's own portal its next login does that,
// without a reset.
func (p *path) bestOtherSession() (by *Session, portal string, match portMatch) {
	p.d.mu.Lock()
	defer p.d.mu.Unlock()
	for _, q := range p.d.paths {
		if s := q.session; p.staleWrites && s != nil && s.open && !q.samePortal(p) && (by == nil || p.stalePort.match(s.port) > match) {
			by, portal, match = s, q.portal, p.stalePort.match(s.port)
		}
	}
	return by, portal, match
}

var errPortalGroup = errors.New("the portal is in another group than it was")

// reinstate has the target end the path's old session by a login at another portal.
func (p *path) reinstate(ctx context.Context, portal string) error {
	group, err := p.d.config.Transport.Reinstate(ctx, p.number, portal)
	if err == nil && group != p.stalePort.tag {
		return errPortalGroup
	}
	return err
}
