package server

import (
	"encoding/json"
	"io"
	"mime"
	"net/http"
	"strconv"
	"sync"
	"time"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/node/log"
)

// maxLogin bounds the body of a login, in bytes.
const maxLogin = 1 << 10

// login answers POST /v1/login. All of it can come from strangers.
func (s *Server) login(w http.ResponseWriter, r *http.Request) {
	kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	switch {
	case r.Method != http.MethodPost:
		w.Header().Set("Allow", http.MethodPost)
		refuse(w, r, http.StatusMethodNotAllowed, "a login is a POST", "")
		return
	case kind != "application/json":
		refuse(w, r, http.StatusUnsupportedMediaType, "a login is JSON", `send Content-Type: application/json`)
		return
	case foreign.Check(r) != nil:
		refuse(w, r, http.StatusForbidden, errForeign.Error(), "")
		return
	}
	var l v1.Login
	body, err := io.ReadAll(io.LimitReader(r.Body, maxLogin+1))
	if err != nil || len(body) > maxLogin || json.Unmarshal(body, &l) != nil {
		refuse(w, r, http.StatusBadRequest, "this is no login", `send {"user": "...", "password": "..."}`)
		return
	}
	u, wait := s.access.check(&l, r.RemoteAddr)
	switch {
	case wait > 0:
		w.Header().Set("Retry-After", strconv.Itoa(int(wait/time.Second)+1))
		refuse(w, r, http.StatusTooManyRequests, "too many wrong passwords came from this address", "wait for "+(wait+time.Second).Truncate(time.Second).String())
	case u == nil:
		refuse(w, r, http.StatusUnauthorized, "user or password are wrong", "")
	default:
		s.welcome(w, u)
	}
}

// welcome begins a session.
func (s *Server) welcome(w http.ResponseWriter, u *keys.User) {
	now := time.Now()
	http.SetCookie(w, &http.Cookie{
		Name: cookieName, Value: s.access.begin(u, now), Path: "/",
		Secure: true, HttpOnly: true, SameSite: http.SameSiteStrictMode,
	})
	end := now.Add(sessionTime)
	reply(w, http.StatusOK, v1.Session{User: u.Name, Role: u.Role, By: bySession, Expires: &end})
}

// decoy is checked for users that there are not, so that the time tells nobody who
// there is.
var decoy = sync.OnceValue(func() string {
	_, kept := keys.NewPassword()
	return kept
})

// check gives the user of a login, or nil, or how long the address has to wait.
func (a *access) check(l *v1.Login, from string) (*keys.User, time.Duration) {
	address := clientPrefix(from)
	a.checking.Lock()
	defer a.checking.Unlock()
	if wait := a.throttle.wait(address, time.Now()); wait > 0 {
		return nil, wait
	}
	u, kept := a.keys.User(l.User), decoy()
	if u != nil && u.Password != "" {
		kept = u.Password
	}
	if !keys.CheckPassword(l.Password, kept) || u == nil || u.Password == "" {
		a.throttle.failed(address, time.Now())
		a.log.Logf(log.LevelWarn, "a login from %v was refused: user or password are wrong", address)
		return nil, 0
	}
	a.throttle.forget(address)
	a.log.Logf(log.LevelInfo, "%s has logged in from %v", u.Name, address)
	return u, 0
}
