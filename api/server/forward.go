package server

import (
	"bufio"
	"context"
	"net"
	"net/http"

	"ringo/api/server/auth"
)

// forward has another node answer a request.
func (s *Server) forward(w http.ResponseWriter, r *http.Request, who *auth.Identity, to, path string) {
	// The other node sees a token, so this one has to notice the end of the session.
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	if who.Method == auth.BySession {
		go s.guard("a forwarded request", func() {
			defer cancel()
			s.auth.WaitInvalid(ctx, who, beatTime)
		})
	}
	body := newStallReader(w, r)
	defer body.Close()
	r = r.WithContext(ctx)
	r.Body = body
	s.proxy.Forward(relayed{w}, r, who.User, to, path, fail)
	if r.Method != http.MethodGet {
		s.control.Overview.Invalidate()
	}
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
