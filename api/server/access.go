package server

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"ringo/api/keys"
	"ringo/node/log"
)

// Ways to show who one is.
const (
	bySession     = "session"
	byToken       = "token"
	byCertificate = "certificate"
)

// identity is who asks.
type identity struct {
	user, role, by string
	expires        time.Time // zero: does not
	session        string
	asked          string // what for, this time
}

type identityKey struct{}

func with(ctx context.Context, who *identity) context.Context {
	return context.WithValue(ctx, identityKey{}, who)
}

// whoIs is the identity behind a request that has passed access.
func whoIs(ctx context.Context) *identity { return ctx.Value(identityKey{}).(*identity) }

// Times of a session.
const (
	sessionIdle = time.Hour
	sessionTime = 12 * time.Hour
	maxSessions = 1024
)

// cookieName has a prefix by which browsers take the cookie from this host alone.
const cookieName = "__Host-ringo"

// session is a browser that has logged in.
type session struct {
	user        *keys.User
	begun, used time.Time
}

func (s *session) end() time.Time {
	end := s.used.Add(sessionIdle)
	if last := s.begun.Add(sessionTime); last.Before(end) {
		return last
	}
	return end
}

// access knows who may come in.
type access struct {
	keys     *keys.Node
	log      *log.Source
	throttle throttle
	checking sync.Mutex // one password at a time: it costs a processor

	mu       sync.Mutex
	sessions map[string]*session
}

var (
	errNobody  = errors.New("nobody is logged in")
	errStale   = errors.New("the session has ended")
	errUnknown = errors.New("the certificate is that of a user whom this node does not know")
	errForeign = errors.New("another site's page has sent this")
)

// foreign finds requests that a browser sends for the page of another site.
var foreign = http.NewCrossOriginProtection()

// who finds out who asks.
func (a *access) who(r *http.Request) (*identity, error) {
	if text, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); ok {
		u, role, end, err := a.keys.CheckToken(text, time.Now())
		if err != nil {
			return nil, err
		}
		return &identity{user: u.Name, role: role, by: byToken, expires: end}, nil
	}
	// What follows, a browser sends by itself.
	if foreign.Check(r) != nil {
		return nil, errForeign
	}
	err := errNobody
	if c, no := r.Cookie(cookieName); no == nil {
		if who := a.use(c.Value, time.Now()); who != nil {
			return who, nil
		}
		err = errStale
	}
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 {
		return nil, err
	}
	c := r.TLS.PeerCertificates[0]
	u := a.keys.User(c.Subject.CommonName)
	if u == nil || !u.Owns(c) {
		return nil, errUnknown
	}
	return &identity{user: u.Name, role: u.Role, by: byCertificate}, nil
}

// begin makes a session and gives the text of its cookie.
func (a *access) begin(u *keys.User, now time.Time) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	oldest := ""
	for id, s := range a.sessions {
		if !now.Before(s.end()) {
			delete(a.sessions, id)
		} else if oldest == "" || s.used.Before(a.sessions[oldest].used) {
			oldest = id
		}
	}
	if len(a.sessions) >= maxSessions {
		delete(a.sessions, oldest)
	}
	id := rand.Text()
	a.sessions[id] = &session{user: u, begun: now, used: now}
	return id
}

// use gives the identity of a session, which lasts longer by it; nil if it has ended.
func (a *access) use(id string, now time.Time) *identity {
	a.mu.Lock()
	defer a.mu.Unlock()
	s := a.sessions[id]
	if s == nil || !now.Before(s.end()) {
		return nil
	}
	s.used = now
	return &identity{user: s.user.Name, role: s.user.Role, by: bySession, expires: s.begun.Add(sessionTime), session: id}
}

// end ends a session.
func (a *access) end(id string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.sessions, id)
}

// good says whether somebody who came in before may still be here. Streams ask, and an
// open stream counts as use of its session.
func (a *access) good(who *identity, now time.Time) bool {
	if who.by != bySession {
		return who.expires.IsZero() || now.Before(who.expires)
	}
	return a.use(who.session, now) != nil
}
