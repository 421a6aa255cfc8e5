package nbd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
)

// maxConnections leaves room for 16 disks that are copied at once, each by nbdcopy's four connections.
const maxConnections = 64

// Server offers some exports. The first is also the default export, whose name is empty.
type Server struct {
	Exports []*Export
	// Failed is told of each request that is refused or fails, before the client is. An unknown command does not count.
	Failed func(error)
	// Refused is told why a client's connection was closed.
	Refused func(error)
}

// Serve answers the clients of a listener until ctx ends, and returns nil then. It closes the listener, and returns when
// no call of a backend is in progress.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer l.Close()
	context.AfterFunc(ctx, func() { _ = l.Close() })
	slots := make(chan struct{}, maxConnections)
	for {
		c, err := l.Accept()
		if err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
		select {
		case slots <- struct{}{}:
			running.Go(func() {
				defer func() { <-slots }()
				s.serveConn(ctx, c)
			})
		default:
			s.Refused(fmt.Errorf("%d connections are open already", maxConnections))
			_ = c.Close()
		}
	}
}

// violation is a message after which the connection cannot go on.
type violation struct{ error }

func violationf(format string, args ...any) error { return violation{fmt.Errorf(format, args...)} }

func (s *Server) serveConn(ctx context.Context, c net.Conn) {
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	in := bufio.NewReader(c)
	h := handshake{server: s, in: in, out: c}
	export, err := h.run()
	if export != nil && err == nil {
		t := &transmission{server: s, export: export, contexts: h.contextsOf(export), in: in}
		t.out.conn = c
		t.out.structured = h.structured
		err = t.run(ctx)
	}
	// Any other error says that the client has gone, which it may do at any time.
	if v, ok := errors.AsType[violation](err); ok {
		s.Refused(v.error)
	}
}

func (s *Server) find(name string) *Export {
	for _, e := range s.Exports {
		if e.Name == name || name == "" {
			return e
		}
	}
	return nil
}

func discard(in io.Reader, n uint32) error {
	_, err := io.CopyN(io.Discard, in, int64(n))
	return err
}
