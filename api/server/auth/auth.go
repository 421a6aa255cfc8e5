package auth

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"ringo/api/keys"
	"ringo/control"
	"ringo/node/log"
)

// Authentication methods.
const (
	BySession     = "session"
	ByToken       = "token"
	ByCertificate = "certificate"
)

// Identity is the authenticated user of one request.
type Identity struct {
	control.User
	Method  string
	Request string // method and path, for errors

	session string
}

type identityKey struct{}

// With adds an identity to a context.
func With(ctx context.Context, who *Identity) context.Context {
	return context.WithValue(ctx, identityKey{}, who)
}

// From gives the identity that With has added, or nil.
func From(ctx context.Context) *Identity {
	who, _ := ctx.Value(identityKey{}).(*Identity)
	return who
}

// Authenticator checks credentials, and holds the sessions. Any goroutine may use it.
type Authenticator struct {
	keys     *keys.Node
	log      *log.Source
	throttle throttle
	checking sync.Mutex // one password at a time, since each takes a CPU

	mu       sync.Mutex // guards sessions
	sessions map[string]*session
}

// New makes an authenticator without sessions.
func New(k *keys.Node, log *log.Source) *Authenticator {
	return &Authenticator{keys: k, log: log, sessions: map[string]*session{}}
}

// ErrUnknownUser says that the node's keys do not have the user.
var ErrUnknownUser = errors.New("the certificate is that of a user whom this node does not know")

var (
	errAnonymous    = errors.New("nobody is logged in")
	errSessionEnded = errors.New("the session has ended")
	errCrossOrigin  = errors.New("another site's page has sent this")
)

var crossOrigin = http.NewCrossOriginProtection()

// CheckOrigin refuses a request that a browser sends for the page of another site.
func CheckOrigin(r *http.Request) error {
	if crossOrigin.Check(r) != nil {
		return errCrossOrigin
	}
	return nil
}

// Authenticate identifies the user of a request.
func (a *Authenticator) Authenticate(r *http.Request) (*Identity, error) {
	if text, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); ok {
		u, role, end, err := a.keys.CheckToken(text, time.Now())
		if err != nil {
			return nil, err
		}
		return &Identity{User: control.User{Name: u.Name, Role: role, Expires: end}, Method: ByToken}, nil
	}
	// A browser sends cookies and certificates without being asked.
	if err := CheckOrigin(r); err != nil {
		return nil, err
	}
	err := errAnonymous
	if c, no := r.Cookie(CookieName); no == nil {
		if who := a.use(c.Value, time.Now()); who != nil {
			return who, nil
		}
		err = errSessionEnded
	}
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 {
		return nil, err
	}
	c := r.TLS.PeerCertificates[0]
	u := a.keys.User(c.Subject.CommonName)
	if u == nil || !u.Owns(c) {
		return nil, ErrUnknownUser
	}
	return &Identity{User: control.User{Name: u.Name, Role: u.Role}, Method: ByCertificate}, nil
}

// Valid reports whether an identity still holds. Streams call it, which keeps their session alive.
func (a *Authenticator) Valid(who *Identity, now time.Time) bool {
	if who.Method != BySession {
		return who.Expires.IsZero() || now.Before(who.Expires)
	}
	return a.use(who.session, now) != nil
}

// WaitInvalid calls Valid at an interval, until that fails or ctx ends.
func (a *Authenticator) WaitInvalid(ctx context.Context, who *Identity, interval time.Duration) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for a.Valid(who, time.Now()) {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}
