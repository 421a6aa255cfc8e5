package server

import (
	"encoding/json"
	"io"
	"mime"
	"net/http"
	"strconv"
	"time"

	"ringo/api/server/auth"
	"ringo/api/v1"
)

// maxLogin bounds the body of a login, in bytes.
const maxLogin = 1 << 10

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
	body, err := io.ReadAll(io.LimitReader(r.Body, maxLogin+1))
	if err != nil || len(body) > maxLogin || json.Unmarshal(body, &l) != nil {
		refuse(w, r, http.StatusBadRequest, "this is no login", `send {"user": "...", "password": "..."}`)
		return
	}
	u, wait := s.auth.Login(&l, r.RemoteAddr)
	switch {
	case wait > 0:
		w.Header().Set("Retry-After", strconv.Itoa(int(wait/time.Second)+1))
		refuse(w, r, http.StatusTooManyRequests, "too many wrong passwords came from this address", "wait for "+(wait+time.Second).Truncate(time.Second).String())
	case u == nil:
		refuse(w, r, http.StatusUnauthorized, "user or password are wrong", "")
	default:
		reply(w, http.StatusOK, s.auth.BeginSession(w, u))
	}
}
