package server

import (
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"ringo/internal/locked"
)

// The timeouts of a request. docs/reference/api.md lists them for users.
const (
	// bodyTime is how long a request body may take to arrive. Uploads have stallTime.
	bodyTime = 30 * time.Second
	// answerTime is how long an unauthenticated client has to read its answer.
	answerTime = 2 * time.Minute
	// stallTime is how long an authenticated client may take for each piece of a transfer.
	stallTime = 30 * time.Second
	// tunnelStallTime replaces stallTime for vsock connections, on which a
	// reader that pauses is ordinary flow control.
	tunnelStallTime = 5 * time.Minute
	// beatTime is the interval of keep-alive messages and of session checks on a stream.
	beatTime = 15 * time.Second
)

// setDeadlines bounds a request until a handler renews the deadlines.
//
// A read deadline must be set only while a body is outstanding. Once it has been read,
// net/http clears the deadline and reads in the background to notice a disconnect. A
// timeout of that read cancels the context of the connection: of the running request and
// of all later ones.
func setDeadlines(w http.ResponseWriter, r *http.Request) {
	c := http.NewResponseController(w)
	now := time.Now()
	if r.Body != http.NoBody {
		_ = c.SetReadDeadline(now.Add(bodyTime)) // it fails if the connection is closed
	}
	_ = c.SetWriteDeadline(now.Add(answerTime))
}

// stallReader is a request body that may take any time while it makes progress.
type stallReader struct {
	control *http.ResponseController
	body    io.Reader

	mu   sync.Mutex // guards done: a proxy's transport reads on its own goroutine
	done bool       // the read deadline is net/http's again
}

func newStallReader(w http.ResponseWriter, r *http.Request) *stallReader {
	return &stallReader{control: http.NewResponseController(w), body: r.Body, done: r.Body == http.NoBody}
}

// Read waits stallTime for the next piece.
func (s *stallReader) Read(p []byte) (int, error) {
	locked.Do(&s.mu, func() {
		if !s.done {
			_ = s.control.SetReadDeadline(time.Now().Add(stallTime))
		}
	})
	n, err := s.body.Read(p)
	if err != nil {
		_ = s.Close()
	}
	return n, err
}

// Close stops renewing the deadline. net/http closes the body itself.
func (s *stallReader) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.done = true
	return nil
}

// stallWriter is a response that may take any time while the client keeps reading. The
// time that a handler spends between writes does not count.
type stallWriter struct {
	http.ResponseWriter
	control *http.ResponseController
}

func newStallWriter(w http.ResponseWriter) stallWriter {
	return stallWriter{w, http.NewResponseController(w)}
}

// renew gives the next write stallTime.
func (s stallWriter) renew() { _ = s.control.SetWriteDeadline(time.Now().Add(stallTime)) }

// Write sends p in pieces, each with a deadline of its own.
func (s stallWriter) Write(p []byte) (n int, err error) {
	for {
		s.renew()
		written, err := s.ResponseWriter.Write(p[n:min(n+pieceSize, len(p))])
		n += written
		if err != nil || n == len(p) {
			return n, err
		}
	}
}

// FlushError implements Flush for http.ResponseController.
func (s stallWriter) FlushError() error {
	s.renew()
	return s.control.Flush()
}

// Unwrap lets http.ResponseController find the connection.
func (s stallWriter) Unwrap() http.ResponseWriter { return s.ResponseWriter }

// tunnelConn is the client's side of an upgraded connection to another node. It has no
// CloseWrite, so the proxy closes it as soon as that node has closed its side.
type tunnelConn struct{ net.Conn }

// Write waits tunnelStallTime for a client that does not read.
func (c tunnelConn) Write(p []byte) (int, error) {
	_ = c.SetWriteDeadline(time.Now().Add(tunnelStallTime))
	return c.Conn.Write(p)
}
