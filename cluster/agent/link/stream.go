package link

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	"ringo/internal/cork"
)

// streamProtocol is the ALPN protocol of a connection that carries block requests instead of messages.
const streamProtocol = "ringo-storage-1"

// OpenStream opens an authenticated connection of its own to a member, which gets it by Config.Stream.
// It dials all of the member's addresses, and takes the first that answers.
func (l *Links) OpenStream(ctx context.Context, member string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		conn net.Conn
		err  error
	}
	addresses, results := l.c.Addresses(member), make(chan result)
	for _, address := range addresses {
		go func() {
			conn, err := l.dialStream(ctx, member, address)
			results <- result{conn, err}
		}()
	}
	var first net.Conn
	var errs []error
	for range addresses {
		switch r := <-results; {
		case r.err != nil:
			errs = append(errs, r.err)
		case first == nil:
			first = r.conn
			cancel()
		default:
			_ = r.conn.Close()
		}
	}
	if first == nil {
		return nil, fmt.Errorf("none of the %d addresses of %s answers: %v", len(addresses), member, errors.Join(errs...))
	}
	return first, nil
}

func (l *Links) dialStream(ctx context.Context, member, address string) (net.Conn, error) {
	raw, err := l.c.DialStream(ctx, address)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(raw, l.c.tlsConfigFor(member, []string{streamProtocol}))
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = raw.Close()
		return nil, err
	}
	return stream{conn, raw}, nil
}

// stream closes at once. tls.Conn would first try to tell a peer that may be gone.
type stream struct {
	*tls.Conn
	raw net.Conn
}

func (s stream) Close() error { return s.raw.Close() }

func (s stream) Write(p []byte) (int, error) {
	defer cork.For(s.Conn, len(p))()
	return s.Conn.Write(p)
}
