package server

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/frontend/server/auth"
	"ringo/frontend/server/proxy"
	"ringo/internal/limits"
	"ringo/node/log"
)

// retryAfter is when a client may repeat a request that the node had no room for, in seconds.
const retryAfter = "5"

// answer records whether the response has begun.
type answer struct {
	http.ResponseWriter
	begun bool
}

// WriteHeader begins the answer.
func (a *answer) WriteHeader(status int) {
	a.begun = true
	if status == http.StatusTooManyRequests && a.Header().Get("Retry-After") == "" {
		a.Header().Set("Retry-After", retryAfter)
	}
	a.ResponseWriter.WriteHeader(status)
}

// Write writes to the response body.
func (a *answer) Write(p []byte) (int, error) {
	a.begun = true
	return a.ResponseWriter.Write(p)
}

// Unwrap lets http.ResponseController find the connection.
func (a *answer) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// front is the handler of all requests.
func (s *Server) front(w http.ResponseWriter, r *http.Request) {
	a := &answer{ResponseWriter: w}
	defer s.recover(a, r)
	r = limit(a, r)
	header(a.Header())
	switch path := r.URL.Path; {
	case len(r.Header) > limits.RequestHeaders:
		clear(r.Header)
		refuse(a, r, http.StatusRequestHeaderFieldsTooLarge, fmt.Sprintf("the request has more than %d header fields", limits.RequestHeaders), "")
	case s.onMigrationNetwork(r) && (path != proxy.ArrivalsPath || r.Method != http.MethodPost):
		refuse(a, r, http.StatusForbidden, "this address takes only live migrations", "use an address on a network with the role management")
	case path == "/healthz":
		fmt.Fprintln(a, "ok")
	case path == "/v1/openapi.json":
		s.description(a)
	case path == "/v1/login":
		s.login(a, r)
	case strings.HasPrefix(path, "/v1/login/"):
		s.beforeLogin(a, r)
	case path == directoryPath:
		s.exchange(a, r)
	case path == tablesPath:
		s.exchangeTables(a, r)
	case strings.HasPrefix(path, "/v1/") || path == "/metrics":
		s.authenticated(a, r)
	default:
		s.page(a, r)
	}
}

// limit bounds the time and size of a request. It returns a copy: net/http looks at the
// body of the original to decide whether the connection can be used again.
func limit(w http.ResponseWriter, r *http.Request) *http.Request {
	setDeadlines(w, r)
	if c, ok := r.Context().Value(connKey{}).(*conn); ok && c.overdue() {
		w.Header().Set("Connection", "close") // authenticated removes it after a login
	}
	if path := proxy.LocalPath(r.URL.Path); !hasFile(path) && r.URL.Path != directoryPath && r.URL.Path != tablesPath && r.Body != http.NoBody {
		r = r.WithContext(r.Context())
		r.Body = http.MaxBytesReader(w, r.Body, bodyLimit(r))
	}
	return r
}

// hasFile reports whether the body of a request to a path is a file.
func hasFile(path string) bool {
	hasImage := path == updatePath || path == installPath || path == clusterUpdatePath || path == liveUpdatePath
	isWrite := strings.HasPrefix(path, handlePath) && strings.HasSuffix(path, "/data")
	return hasImage || isWrite || strings.HasPrefix(path, uploadPath) || strings.HasPrefix(path, restorePath+"/")
}

// header sets the security headers: no foreign content, no MIME sniffing, no framing.
func header(h http.Header) {
	h.Set("Content-Security-Policy", "default-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; object-src 'none'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-store")
}

// recover turns a panic into an error response.
func (s *Server) recover(a *answer, r *http.Request) {
	p := recover()
	if p == nil {
		return
	}
	if p == http.ErrAbortHandler {
		panic(p) // net/http closes the connection silently
	}
	s.log.Panic("management API: "+asked(r), p)
	if a.begun {
		panic(http.ErrAbortHandler)
	}
	refuse(a, r, http.StatusInternalServerError, "it failed inside Ringo", "the node's log has the reason")
}

// refuse answers with an error.
func refuse(w http.ResponseWriter, r *http.Request, status int, found, do string) {
	reply(w, status, &v1.Error{Status: status, Code: errcode.OfStatus(status), Asked: asked(r), Found: fault.Text(found), Do: do})
}

// noRoute answers a request for an unknown path. Released clients recognize its text.
func noRoute(w http.ResponseWriter, r *http.Request) {
	fail(w, r, errcode.NoRoute.New("there is nothing at this path, or not with this method", "the API is below /v1/; /v1/openapi.json describes it"))
}

// asked describes a request for errors and the log.
func asked(r *http.Request) string {
	const long = 200
	text := r.Method + " " + r.URL.Path
	return log.Printable(text[:min(len(text), long)])
}

// reply answers with JSON.
func reply(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}

// authenticated authenticates a request, and forwards or dispatches it.
func (s *Server) authenticated(w http.ResponseWriter, r *http.Request) {
	who, err := s.auth.Authenticate(r)
	if err != nil {
		if !auth.Anonymous(err) || r.Method != http.MethodGet {
			s.audit.refused(s.entryOf(r, who), r.Method, r.URL.Path, err)
		}
		w.Header().Set("WWW-Authenticate", `Bearer realm="ringo"`)
		refuse(w, r, http.StatusUnauthorized, err.Error(), "log in, or send a token or a certificate of this installation")
		return
	}
	if c, ok := r.Context().Value(connKey{}).(*conn); ok {
		if err := c.admit(who.Role); err != nil {
			failAdmission(w, r, err)
			return
		}
	}
	if path := r.URL.Path; who.NeedsTOTP() && path != "/v1/session" && path != "/v1/session/totp" && path != "/v1/logout" {
		refuse(w, r, http.StatusForbidden, who.Name+" must have one-time codes", "set them up on the web page, or by /v1/session/totp")
		return
	}
	s.noteReached(r, who)
	w.Header().Del("Connection")
	out := newStallWriter(w)
	defer out.renew() // for what net/http flushes after the handler
	who.Request = asked(r)
	r = r.WithContext(auth.With(r.Context(), who))
	s.catchUp(out, r, who)
	switch to, path, err := s.route(r, who); {
	case err != nil:
		fail(out, r, err)
	case to != "":
		s.forward(out, r, who, to, path)
	default:
		s.api().mux.ServeHTTP(out, r)
	}
}

// page serves the web page, or says that there is none.
func (s *Server) page(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		refuse(w, r, http.StatusMethodNotAllowed, "there is nothing to change here", "the API is below /v1/")
	case s.cfg.Page == nil:
		noRoute(w, r)
	default:
		w.Header().Del("Cache-Control")
		s.cfg.Page.ServeHTTP(w, r)
	}
}
