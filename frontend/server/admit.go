package server

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/frontend/server/auth"
	"ringo/frontend/server/proxy"
	"ringo/frontend/server/quota"
	"ringo/internal/limits"
)

// unsharedBytes is the length of a body or an answer that the charge of its connection covers.
const unsharedBytes = 16 << 10

// acquire waits for memory for an authenticated request.
func (s *Server) acquire(q *http.Request, class quota.Class, bytes uint64) (*quota.Share, error) {
	who := auth.From(q.Context())
	return s.gate.Acquire(q.Context(), who.Role, who.Name, class, bytes)
}

// failAdmission refuses a request that was not begun. No other 503 has Retry-After, so a client may
// repeat one that has it, whatever its method.
func failAdmission(w http.ResponseWriter, q *http.Request, err error) {
	e := fault.Describe(asked(q), err)
	if e.Status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", retryAfter)
	}
	reply(w, e.Status, e)
}

// disconnect returns a function that closes the connection of a request.
func disconnect(q *http.Request) func() {
	if c, ok := q.Context().Value(connKey{}).(*conn); ok {
		return func() { _ = c.Close() } // the handler fails at its next read or write
	}
	return nil
}

// admit reads and checks the body of an operation, and waits until there is memory for its work. The
// caller releases the share.
func (s *Server) admit(op *huma.Operation, q *http.Request) (body []byte, share *quota.Share, err error) {
	who := auth.From(q.Context())
	if op.RequestBody != nil {
		var reading *quota.Share
		if body, reading, err = s.readBody(q, who.Role, who.Name, bodyLimit(q)); err != nil {
			return nil, nil, err
		}
		defer reading.Release() // the cost includes the body
	}
	class, cost, err := s.cost(op, q, body)
	if err != nil {
		return nil, nil, errcode.Invalid.New("the body is refused: "+err.Error(), "/v1/openapi.json describes what is expected")
	}
	if share, err = s.gate.Acquire(q.Context(), s.laneRole(q), who.Name, class, cost); err != nil {
		return nil, nil, err
	}
	return body, share, nil
}

// laneRole returns the role whose lanes the work of a request takes. A node asks another while the
// user's request holds a share, so in the user's lanes two busy nodes would wait for each other.
func (s *Server) laneRole(q *http.Request) string {
	if o, _ := s.proxy.OriginOf(q); o.By == proxy.ByNode {
		return systemRole
	}
	return auth.From(q.Context()).Role
}

// bodyLimit returns the most bytes of a body that is no file.
func bodyLimit(q *http.Request) int64 {
	switch proxy.LocalPath(q.URL.Path) {
	case restorePath:
		return limits.RestoreRequestBytes
	case appliancePath:
		return limits.ApplianceRequestBytes
	}
	return limits.RequestBytes
}

// readBody reads a body of at most so many bytes. A long one comes with a share.
func (s *Server) readBody(q *http.Request, role, user string, most int64) ([]byte, *quota.Share, error) {
	tooLarge := func() error {
		return errcode.TooLarge.New(fmt.Sprintf("the request body is too large: at most %d KiB are allowed", most>>10), "")
	}
	size := q.ContentLength
	if size > most {
		_, _ = io.CopyN(io.Discard, q.Body, most) // so that a client which is still sending gets the answer
		return nil, nil, tooLarge()
	}
	var body bytes.Buffer
	var share *quota.Share
	_, err := body.ReadFrom(io.LimitReader(q.Body, unsharedBytes+1))
	if err == nil && body.Len() > unsharedBytes {
		if size < 0 {
			size = most
		}
		if share, err = s.gate.Acquire(q.Context(), role, user, quota.Body, uint64(size)); err != nil {
			_, _ = io.CopyN(io.Discard, q.Body, most)
			return nil, nil, err
		}
		share.AwaitClient(uint64(size), disconnect(q))
		body.Grow(int(size) - body.Len() + 1 + bytes.MinRead)
		_, err = body.ReadFrom(io.LimitReader(q.Body, most+1-int64(body.Len())))
		share.Resume()
	}
	switch _, cut := errors.AsType[*http.MaxBytesError](err); {
	case cut || int64(body.Len()) > most:
		err = tooLarge()
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = &v1.Error{Status: http.StatusRequestTimeout, Found: "the request body has not arrived in time", Do: "send it again"}
	case err != nil:
		err = errcode.BadRequest.New("the request body has broken off: "+err.Error(), "send it again")
	default:
		return body.Bytes(), share, nil
	}
	share.Release()
	return nil, nil, err
}

// awaitReader reduces a share, which may be nil, to what an answer needs while the client reads it.
func awaitReader(q *http.Request, share *quota.Share, answer []byte) {
	if share == nil || len(answer) <= unsharedBytes {
		share.Release()
		return
	}
	share.AwaitClient(uint64(cap(answer)), disconnect(q))
}
