package auth

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/control/user/users"
	"ringo/control/vm/locate"
	"ringo/internal/vmid"
)

// Authentication methods.
const (
	BySession     = "session"
	ByToken       = "token"
	ByCertificate = "certificate"
)

// Identity is the authenticated user of one request.
type Identity struct {
	users.User
	Method  string
	Request string   // method and path, for errors
	Stale   bool     // the node could not confirm that its copy of the cluster state is current
	Unheard []string // the members that were asked for the request's VM, but did not answer
	// Forwarded is set if another member has sent the request.
	Forwarded bool
	// VM is the VM in the path of the request, as it was resolved when the request arrived.
	VM vmid.Ref
	// Lost is set if this node answers from another member's inventory: it shows the VM of a lost node, or clones a template.
	Lost  *locate.Remote
	Token string // the name of the token, or its ID
	TOTP  bool   // a login needs a one-time code

	account    *keys.User // as it was when the request came
	membership            // of a user who is in groups
	live       *session
	session    string
	token      string
	authority  *x509.Certificate // that has signed the certificate
}

// identify makes the identity of a user.
func identify(u *keys.User, method string) *Identity {
	return &Identity{Name: u.Name, ID: u.ID, Role: u.Role, Tags: u.Tags, Method: method, TOTP: u.TOTP != "", account: u}
}

// NeedsTOTP reports whether the session's user must set up one-time codes
// before doing anything else.
func (who *Identity) NeedsTOTP() bool {
	return who.Method == BySession && who.RequiresTOTP() && !who.TOTP
}

// RequiresTOTP reports whether the user must have one-time codes.
func (who *Identity) RequiresTOTP() bool { return who.account != nil && who.account.RequireTOTP }

// CanExpire reports whether the user's access can end although nobody edits the
// users. That is so for directory users, and for users with an expiry date.
func (who *Identity) CanExpire() bool { return who.External() || who.account.Expires != 0 }

type identityKey struct{}

// With adds an identity to a context.
func With(ctx context.Context, who *Identity) context.Context {
	return context.WithValue(ctx, identityKey{}, who)
}

// From returns the identity that With has added, or nil.
func From(ctx context.Context) *Identity {
	who, _ := ctx.Value(identityKey{}).(*Identity)
	return who
}

// Authenticator checks credentials, and holds the sessions. Any goroutine may use it.
type Authenticator struct {
	keys func() *keys.Node // with the present users

	checking  sync.Mutex // one password at a time, since each takes a CPU; guards what follows
	addresses throttle[netip.Addr]
	accounts  throttle[string] // throttles clients that know the password, or have a session
	steps     map[string]int64 // the time step of each user's last one-time code

	external throttle[netip.Addr] // logins at directories
	flowKey  string               // see flow

	mu       sync.Mutex // guards sessions
	sessions map[string]*session
}

// New makes an authenticator without sessions.
func New(present func() *keys.Node) *Authenticator {
	return &Authenticator{keys: present, flowKey: rand.Text(), steps: map[string]int64{}, sessions: map[string]*session{}}
}

// ErrUnknownUser says that the node's keys do not have the user.
var ErrUnknownUser = errors.New("the certificate is that of a user whom this node does not know")

var (
	errAnonymous    = errors.New("nobody is logged in")
	errSessionEnded = errors.New("the session has ended")
	errRetiredCA    = errors.New("the certificate is of a CA that was replaced")
	errCrossOrigin  = errors.New("another site's page has sent this")
)

var crossOrigin = http.NewCrossOriginProtection()

// Anonymous reports whether an error of Authenticate says no more than that nobody is logged in.
func Anonymous(err error) bool { return err == errAnonymous || err == errSessionEnded }

// CheckOrigin refuses a request that a browser sends for the page of another site.
func CheckOrigin(r *http.Request) error {
	if crossOrigin.Check(r) != nil {
		return errCrossOrigin
	}
	return nil
}

// Authenticate identifies the user of a request. Beside an error it may give whose credentials were
// refused.
func (a *Authenticator) Authenticate(r *http.Request) (*Identity, error) {
	who, err := a.identifyRequest(r)
	if err == nil && who.account != nil {
		err = who.account.CheckEnabled(time.Now())
	}
	return who, err
}

func (a *Authenticator) identifyRequest(r *http.Request) (*Identity, error) {
	if text, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); ok {
		return a.byToken(text)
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
	return a.byCertificate(r.TLS.VerifiedChains[0])
}

func (a *Authenticator) byCertificate(chain []*x509.Certificate) (*Identity, error) {
	k, c, authority := a.keys(), chain[0], chain[len(chain)-1]
	u, refused := k.User(c.Subject.CommonName), identify(&keys.User{Name: c.Subject.CommonName}, ByCertificate)
	switch {
	case !k.Trust().HasAuthority(authority): // it was at the handshake
		return refused, errRetiredCA
	case u == nil || !u.Owns(c):
		return refused, ErrUnknownUser
	}
	who := identifyLocal(k, u, ByCertificate)
	who.authority = authority
	return who, nil
}

func (a *Authenticator) byToken(text string) (*Identity, error) {
	if id, ok := strings.CutPrefix(text, v1.SessionTokenPrefix); ok {
		if who := a.use(id, time.Now()); who != nil {
			return who, nil
		}
		return nil, errSessionEnded
	}
	if strings.HasPrefix(text, keys.AssertionPrefix) {
		return a.byAssertion(text)
	}
	k := a.keys()
	u, role, end, err := k.CheckToken(text, time.Now())
	if u == nil {
		return nil, err
	}
	who := identifyLocal(k, u, ByToken)
	who.Expires, who.token = end, text
	who.limitTo(role)
	id := keys.TokenID(text)
	if t := k.Token(id); t != nil {
		who.Token = t.Name
	}
	who.Token = cmp.Or(who.Token, id)
	return who, err
}

// Revoked reports whether the user was removed or got other rights since the request came, or its
// credentials were withdrawn.
func (a *Authenticator) Revoked(who *Identity) bool {
	if who.External() {
		return a.externalRevoked(who)
	}
	k, was := a.keys(), who.account
	u := k.User(who.Name)
	if u == nil || u.ID != was.ID || u.Role != was.Role || !slices.Equal(u.Tags, was.Tags) || u.CheckEnabled(time.Now()) != nil {
		return true
	}
	if who.groupsChanged(k, u) {
		return true
	}
	switch who.Method {
	case ByCertificate:
		return !k.Trust().HasAuthority(who.authority)
	case ByToken:
		_, _, _, err := k.CheckToken(who.token, time.Time{}) // Valid looks at its date
		return err != nil
	}
	return u.Password != was.Password
}

// Valid reports whether an identity still holds. Streams call it, which keeps their session alive.
func (a *Authenticator) Valid(who *Identity, now time.Time) bool {
	if a.Revoked(who) {
		return false
	}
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
