package server

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"net"
	"net/http"

	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/frontend/server/auth"
	"ringo/frontend/server/quota"
)

// forward has another node answer a request.
func (s *Server) forward(w http.ResponseWriter, r *http.Request, who *auth.Identity, to, path string) {
	share, err := s.acquire(r, quota.Stream, baseCost)
	if err != nil {
		failAdmission(w, r, err)
		return
	}
	defer share.Release()
	if r.Method == http.MethodGet || hasFile(path) { // the other node may not have heard of a revocation
		defer s.endWithAccess(r, "")()
	}
	// The other node sees a token, so this one has to notice the end of the session.
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	if who.Method == auth.BySession {
		s.spawn("a forwarded request", func() {
			defer cancel()
			s.auth.WaitInvalid(ctx, who, beatTime)
		})
	}
	body := newStallReader(w, r)
	defer body.Close()
	r = r.WithContext(ctx)
	r.Body = guardedBody{body, func() error { return s.checkAccess(who, "") }}
	s.proxy.Forward(relayed{w}, r, who, to, path, func(w http.ResponseWriter, r *http.Request, err error) {
		err = cmp.Or(s.checkAccess(who, ""), err)
		if r.Method != http.MethodGet { // else the other node records it
			e := s.entryOf(r, who)
			e.Action = r.Method
			e.Object = path
			e.Result = v1.AuditFailed
			e.Error = fault.Summary(err)
			s.audit.record(e, who.Ceiling())
		}
		fail(w, r, err)
	})
	if r.Method != http.MethodGet {
		s.control.Overview.Invalidate()
	}
}

// guardedBody is the body of a forwarded request. It breaks off when the user's access ends, of which the
// other node may not know.
type guardedBody struct {
	io.ReadCloser
	check func() error
}

// Read drops what has arrived too late.
func (b guardedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if refused := b.check(); refused != nil {
		return 0, refused
	}
	return n, err
}

// relayed is the response to a forwarded request.
type relayed struct{ http.ResponseWriter }

// Hijack hands the proxy an upgraded connection whose writes have deadlines.
func (r relayed) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c, buffered, err := http.NewResponseController(r.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	return tunnelConn{c}, buffered, nil
}

// Unwrap lets http.ResponseController find the connection.
func (r relayed) Unwrap() http.ResponseWriter { return r.ResponseWriter }
