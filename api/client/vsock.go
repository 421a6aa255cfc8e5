package client

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"github.com/coder/websocket"
)

// maxPiece bounds what one message carries to a guest, in bytes.
const maxPiece = 32 << 10

// Stream is a connection to a program in a VM. One goroutine may read and one write.
type Stream struct {
	ctx    context.Context
	socket *websocket.Conn
	rest   []byte // of the last message
}

// Dial connects to a program in a VM that listens on a port of AF_VSOCK. The connection
// ends with ctx.
func (c *Client) Dial(ctx context.Context, vm string, port uint32) (*Stream, error) {
	s, err := c.socket(ctx, vmPath(vm)+fmt.Sprintf("/vsock/%d", port))
	if err != nil {
		return nil, err
	}
	return &Stream{ctx: ctx, socket: s}, nil
}

// socket opens a WebSocket. If the node refuses, it returns the node's error.
func (c *Client) socket(ctx context.Context, path string) (*websocket.Conn, error) {
	h := http.Header{}
	if c.token != "" {
		h.Set("Authorization", "Bearer "+c.token)
	}
	s, answer, err := websocket.Dial(ctx, "wss://"+c.host+c.path(path), &websocket.DialOptions{HTTPClient: c.http, HTTPHeader: h})
	if err != nil {
		if answer != nil && answer.StatusCode >= http.StatusBadRequest {
			return nil, refusal(answer, "GET "+path)
		}
		return nil, err
	}
	s.SetReadLimit(maxMessage)
	return s, nil
}

// Read returns what the program sends, and io.EOF after the program has closed
// its side.
func (s *Stream) Read(p []byte) (int, error) {
	for len(s.rest) == 0 {
		_, message, err := s.socket.Read(s.ctx)
		if websocket.CloseStatus(err) == websocket.StatusNormalClosure {
			return 0, io.EOF
		}
		if err != nil {
			return 0, err
		}
		s.rest = message
	}
	n := copy(p, s.rest)
	s.rest = s.rest[n:]
	return n, nil
}

// Write sends p.
func (s *Stream) Write(p []byte) (n int, err error) {
	for n < len(p) {
		piece := p[n:min(n+maxPiece, len(p))]
		if err := s.socket.Write(s.ctx, websocket.MessageBinary, piece); err != nil {
			return n, err
		}
		n += len(piece)
	}
	return n, nil
}

// CloseWrite closes the sending side of the stream. Read still works.
func (s *Stream) CloseWrite() error { return s.socket.Write(s.ctx, websocket.MessageText, nil) }

// Close ends the connection.
func (s *Stream) Close() error { return s.socket.CloseNow() }
