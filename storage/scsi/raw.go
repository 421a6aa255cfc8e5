package scsi

import (
	"context"
	"errors"
)

// This file gives single commands to the tests of transports and of targets.

// OpenSession connects one path, and sends nothing but what its caller executes. End closes it.
func OpenSession(ctx context.Context, c Config, number int) (*Session, error) {
	d, err := newDisk(c)
	if err != nil {
		return nil, err
	}
	p := d.paths[number]
	d.policy, d.closed, d.paths = failover{d}, true, nil
	l, err := c.Transport.Connect(ctx, number, p.portal)
	if err != nil {
		return nil, err
	}
	s := newSession(d, l)
	go p.serve(s)
	return s, nil
}

// Session returns the session of a path, or nil.
func (d *Disk) Session(path int) *Session {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.paths[path].session
}

// Session returns the session of a path; see Disk.Session.
func (r *Registry) Session(path int) *Session { return r.d.Session(path) }

// Link returns the session's link.
func (s *Session) Link() Link { return s.link }

// SenseOf returns the sense key, and ASC with ASCQ, of a command that has ended with CHECK CONDITION.
func SenseOf(err error) (key byte, code uint16, ok bool) {
	f, ok := errors.AsType[*senseError](err)
	if !ok {
		return 0, 0, false
	}
	return f.Key, f.Code, true
}
