package iscsi

import (
	"context"
	"errors"
	"fmt"
)

// A session that is lost can leave writes behind that the target still carries out, or
// even receives. Repeated over another path, such a write could come once more after a
// later one to the same place. So while there is such a ghost no write is sent at all,
// and the target is asked to end it: at once where another path is there, else when this
// one is back.

// targetPort tells the ends of sessions apart. The portal group tag alone does not: two
// controllers that do not know each other's sessions may both give tag 1.
type targetPort struct {
	tag  int    // of the portal group; 0: not known
	name string // its designators in VPD page 83H; "": it has none
}

// unknownPort is equal to no session's port.
var unknownPort = targetPort{tag: -1}

// haunt notes that a session at a port has left writes behind. The disk is locked.
func (p *path) haunt(at targetPort) {
	if p.ghost && p.ghostAt != at {
		at = unknownPort
	}
	p.ghost, p.ghostAt = true, at
}

// laid notes that the path's old session has ended.
func (p *path) laid() {
	p.d.mu.Lock()
	p.ghost = false
	p.d.review()
	p.d.mu.Unlock()
}

// layBy ends the path's old session by its new one. The login has done that, unless the
// portal's address has moved to another port.
func (p *path) layBy(ctx context.Context, s *session) error {
	p.d.mu.Lock()
	moved := p.ghost && p.ghostAt != s.port
	p.d.mu.Unlock()
	if moved {
		if err := s.reset(ctx); err != nil {
			return fmt.Errorf("an old session at another port may still write: %w", err)
		}
	}
	p.laid()
	return nil
}

// lay has the target end the path's old session by way of another path. A login ends it
// with its connection, and is tried wherever the portal group tag is the same. Unless that
// is known to be the same port, the unit is reset too.
func (p *path) lay(ctx context.Context) {
	by, portal, match := p.witness()
	if by == nil {
		return
	}
	var err error
	if match >= sameTag {
		err = p.supersede(ctx, portal)
	}
	if match < samePort || errors.Is(err, errGroup) {
		err = by.reset(ctx)
	}
	if err == nil {
		p.laid()
	} else if ctx.Err() == nil {
		p.log("writes wait until the target has ended the session by %s: %v", p.portal, err)
	}
}

// likeness is how much two target ports are known to have in common.
type likeness int

const (
	otherPort likeness = iota
	sameTag
	samePort
)

func (a targetPort) like(b targetPort) likeness {
	switch {
	case a.tag == 0 || a.tag != b.tag || a.name != b.name:
		return otherPort
	case a.name == "":
		return sameTag
	}
	return samePort
}

// witness is the best session by which the target can be asked to end the path's old one.
// It is nil if there is none, or no need.
func (p *path) witness() (by *session, portal string, match likeness) {
	p.d.mu.Lock()
	defer p.d.mu.Unlock()
	for _, q := range p.d.paths {
		if s := q.now; p.ghost && s != nil && s.open && (by == nil || p.ghostAt.like(s.port) > match) {
			by, portal, match = s, q.portal, p.ghostAt.like(s.port)
		}
	}
	return by, portal, match
}

var errGroup = errors.New("the portal is in another group than it was")

// supersede begins a session of the same name elsewhere, before which the target ends the
// old one, and gives it up.
func (p *path) supersede(ctx context.Context, portal string) error {
	l, err := connect(ctx, &p.d.config, portal, p.isid)
	if err != nil {
		return err
	}
	_ = l.Close()
	if l.group != p.ghostAt.tag {
		return errGroup
	}
	return nil
}
