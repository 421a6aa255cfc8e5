package server

import (
	"encoding/json"
	"errors"
	"io"
	"mime"
	"net/http"
	"strconv"
	"time"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/frontend/server/auth"
	"ringo/internal/limits"
)

// login answers POST /v1/login. All of its input is untrusted.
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
	}
	if err := auth.CheckOrigin(r); err != nil {
		refuse(w, r, http.StatusForbidden, err.Error(), "")
		return
	}
	var l v1.Login
	body, err := io.ReadAll(io.LimitReader(r.Body, limits.LoginBytes+1))
	if err != nil || len(body) > limits.LoginBytes || json.Unmarshal(body, &l) != nil {
		refuse(w, r, http.StatusBadRequest, "this is no login", `send {"user": "...", "password": "..."}`)
		return
	}
	if keys.IsExternal(l.User) {
		s.ldapLogin(w, r, &l)
		return
	}
	u, err := s.auth.Login(&l, r.RemoteAddr)
	e := s.entryOf(r, nil)
	if u != nil { // any other name may be a password that was typed into the wrong field
		e.Object = u.Name
	}
	wait, throttled := errors.AsType[auth.Throttled](err)
	switch {
	case err == nil:
		e.User = u.Name
		e.By = auth.BySession
		e.Action = "login"
		e.Result = v1.AuditDone
		s.audit.record(e, s.control.Users.Keys().Access(u).All().Ceiling())
		reply(w, http.StatusOK, s.auth.BeginSession(w, clientOf(r), u))
		return
	case errors.Is(err, auth.ErrCodeNeeded):
		w.Header().Set(v1.CodeHeader, "true")
		refuse(w, r, http.StatusUnauthorized, err.Error(), `send it as "code"`)
		return
	case throttled:
		refuseThrottled(w, r, wait)
	default:
		refuse(w, r, http.StatusUnauthorized, err.Error(), "")
	}
	s.audit.refused(e, "login", e.Object, err)
}

func refuseThrottled(w http.ResponseWriter, r *http.Request, wait auth.Throttled) {
	w.Header().Set("Retry-After", strconv.Itoa(int(time.Duration(wait)/time.Second)+1))
	refuse(w, r, http.StatusTooManyRequests, wait.Error(), waitAdvice(wait))
}

func waitAdvice(wait auth.Throttled) string {
	return "wait for " + (time.Duration(wait) + time.Second).Truncate(time.Second).String()
}
