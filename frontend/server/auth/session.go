package auth

import (
	"cmp"
	"crypto/rand"
	"maps"
	"net/http"
	"slices"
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
)

// CookieName has the prefix that binds a cookie to one host.
const CookieName = "__Host-ringo"

// session is a browser that has logged in.
type session struct {
	user        *keys.User   // at the login
	grant       *login.Grant // of a directory user
	begun, used time.Time
}

func (s *session) end() time.Time {
	end := s.used.Add(sessionIdle)
	if last := s.begun.Add(sessionLifetime); last.Before(end) {
		return last
	}
	return end
}

// BeginSession starts a session, and sets its cookie.
func (a *Authenticator) BeginSession(w http.ResponseWriter, u *keys.User) v1.Session {
	return a.beginSession(w, u, nil)
}

// BeginExternalSession begins a session for a directory user.
func (a *Authenticator) BeginExternalSession(w http.ResponseWriter, g *login.Grant) (v1.Session, error) {
	u, err := userOf(g)
	if err != nil {
		return v1.Session{}, err
	}
	return a.beginSession(w, u, g), nil
}

func (a *Authenticator) beginSession(w http.ResponseWriter, u *keys.User, g *login.Grant) v1.Session {
	now := time.Now()
	http.SetCookie(w, &http.Cookie{
		Name: CookieName, Value: a.begin(u, g, now), Path: "/",
		Secure: true, HttpOnly: true, SameSite: http.SameSiteStrictMode,
	})
	who := identify(u, BySession)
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
	delete(a.sessions, id)
}

// begin adds a session and gives its ID. It evicts one if need be.
func (a *Authenticator) begin(u *keys.User, g *login.Grant, now time.Time) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.sessions, func(_ string, s *session) bool { return !now.Before(s.end()) })
	if len(a.sessions) >= maxSessions {
		a.evict()
	}
	id := rand.Text()
	a.sessions[id] = &session{user: u, grant: g, begun: now, used: now}
	return id
}

// evict ends the least recently used session of the user who has the most. The caller holds mu.
func (a *Authenticator) evict() {
	counts := map[string]int{}
	for _, s := range a.sessions {
		counts[s.user.Name]++
	}
	delete(a.sessions, slices.MinFunc(slices.Collect(maps.Keys(a.sessions)), func(x, y string) int {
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
	u := a.keys().User(s.user.Name)
	if s.grant != nil {
		if u, _ = userOf(s.grant); u == nil {
			return nil // WatchExternal removes it
		}
	} else if u == nil || u.ID != s.user.ID || u.Password != s.user.Password {
		delete(a.sessions, id)
		return nil
	}
	s.used = now
	who := identify(u, BySession)
	who.Expires, who.session = s.begun.Add(sessionLifetime), id
	return who
}
