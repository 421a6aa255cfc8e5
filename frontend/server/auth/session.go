package auth

import (
	"cmp"
	"crypto/rand"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/control/user/login"
	"ringo/internal/limits"
)

// Limits of sessions.
const (
	sessionIdle     = time.Hour
	sessionLifetime = 12 * time.Hour
	maxSessions     = limits.Sessions
	nameLength      = 10
)

// CookieName has the prefix that binds a cookie to one host.
const CookieName = "__Host-ringo"

// session is a browser that has logged in.
type session struct {
	user        *keys.User   // at the login
	grant       *login.Grant // of a directory user
	begun, used time.Time

	name    string // for lists; unlike the ID it is no secret
	client  Client
	streams int
	ended   chan struct{} // closed when somebody has ended it
}

func (s *session) end() time.Time {
	end := s.used.Add(sessionIdle)
	if last := s.begun.Add(sessionLifetime); last.Before(end) {
		return last
	}
	return end
}

// isListed reports whether the session is valid, or has a download that has outlasted it. Somebody may want to end that.
func (s *session) isListed(now time.Time) bool { return now.Before(s.end()) || s.streams > 0 }

// BeginSession starts a session, and sets its cookie.
func (a *Authenticator) BeginSession(w http.ResponseWriter, c Client, u *keys.User) v1.Session {
	return a.beginSession(w, c, u, nil)
}

// BeginExternalSession begins a session for a directory user.
func (a *Authenticator) BeginExternalSession(w http.ResponseWriter, c Client, g *login.Grant) (v1.Session, error) {
	u, err := userOf(g)
	if err != nil {
		return v1.Session{}, err
	}
	return a.beginSession(w, c, u, g), nil
}

func (a *Authenticator) beginSession(w http.ResponseWriter, c Client, u *keys.User, g *login.Grant) v1.Session {
	now := time.Now()
	http.SetCookie(w, &http.Cookie{
		Name: CookieName, Value: a.begin(c, u, g, now), Path: "/",
		Secure: true, HttpOnly: true, SameSite: http.SameSiteStrictMode,
	})
	who := identifyLocal(a.keys(), u, BySession)
	who.Expires = now.Add(sessionLifetime)
	return who.Describe()
}

// Describe is the identity as the API shows it.
func (who *Identity) Describe() v1.Session {
	s := v1.Session{User: who.Name, Role: who.Role, By: who.Method, Tags: v1.NamesOf(who.Tags...), TOTP: who.TOTP, NeedsTOTP: who.NeedsTOTP()}
	if !who.Expires.IsZero() {
		s.Expires = &who.Expires
	}
	if directory, _, ok := keys.SplitExternal(who.Name); ok {
		s.Directory = directory
	}
	if who.InGroups() {
		who.describeGroups(&s)
	}
	return s
}

// EndSession ends the session of an identity, and clears its cookie.
func (a *Authenticator) EndSession(w http.ResponseWriter, who *Identity) {
	a.drop(who.session)
	http.SetCookie(w, &http.Cookie{Name: CookieName, Path: "/", MaxAge: -1, Secure: true, HttpOnly: true, SameSite: http.SameSiteStrictMode})
}

func (a *Authenticator) drop(id string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.end(id)
}

// end removes a session, and ends its streams. The caller holds mu.
func (a *Authenticator) end(id string) {
	if s := a.sessions[id]; s != nil {
		close(s.ended)
		delete(a.sessions, id)
	}
}

// begin adds a session and gives its ID. It evicts one if need be.
func (a *Authenticator) begin(c Client, u *keys.User, g *login.Grant, now time.Time) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.sessions, func(_ string, s *session) bool { return !s.isListed(now) })
	if len(a.sessions) >= maxSessions {
		a.evict()
	}
	id := rand.Text()
	a.sessions[id] = &session{
		user: u, grant: g, begun: now, used: now,
		name: strings.ToLower(rand.Text()[:nameLength]), client: c, ended: make(chan struct{}),
	}
	return id
}

// evict ends the least recently used session of the user who has the most. The caller holds mu.
func (a *Authenticator) evict() {
	counts := map[string]int{}
	for _, s := range a.sessions {
		counts[s.user.Name]++
	}
	a.end(slices.MinFunc(slices.Collect(maps.Keys(a.sessions)), func(x, y string) int {
		s, o := a.sessions[x], a.sessions[y]
		return cmp.Or(counts[o.user.Name]-counts[s.user.Name], s.used.Compare(o.used))
	}))
}

// use renews a session and gives its identity; nil if it has ended.
func (a *Authenticator) use(id string, now time.Time) *Identity {
	a.mu.Lock()
	defer a.mu.Unlock()
	s := a.sessions[id]
	if s == nil || !now.Before(s.end()) {
		return nil
	}
	who := a.identifySession(id, s)
	if who != nil {
		s.used = now
	}
	return who
}

// identifySession gives the identity of a session; nil if its user has lost access. The caller holds mu.
func (a *Authenticator) identifySession(id string, s *session) *Identity {
	k := a.keys()
	u := k.User(s.user.Name)
	if s.grant != nil {
		if u, _ = userOf(s.grant); u == nil {
			return nil // WatchExternal removes it
		}
	} else if u == nil || u.ID != s.user.ID || u.Password != s.user.Password {
		delete(a.sessions, id)
		return nil
	}
	who := identifyLocal(k, u, BySession)
	who.Expires, who.session, who.live = s.begun.Add(sessionLifetime), id, s
	return who
}
