package link

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
)

// ALPN protocols of the connections that carry no messages.
const (
	streamProtocol    = "ringo-storage-1" // block requests
	keyUpdateProtocol = "ringo-keys-1"    // rotated keys for a witness
)

// streamHandler returns the function that serves a protocol; nil for messages.
func (c *Config) streamHandler(protocol string) func(string, net.Conn) {
	switch protocol {
	case streamProtocol:
		return c.Stream
	case keyUpdateProtocol:
		return c.KeyUpdate
	}
	return nil
}

// OpenStream opens an authenticated connection of its own to a member, which gets it by Config.Stream.
// It dials all of the member's addresses, and takes the first that answers.
func (l *Links) OpenStream(ctx context.Context, member string) (net.Conn, error) {
	return l.openStream(ctx, member, streamProtocol)
}

// ErrNoKeyUpdate says that a member runs a version without Config.KeyUpdate.
var ErrNoKeyUpdate = errors.New("its version cannot rotate keys")

// OpenKeyUpdate opens a connection that the member's Config.KeyUpdate serves.
func (l *Links) OpenKeyUpdate(ctx context.Context, member string) (net.Conn, error) {
	conn, err := l.openStream(ctx, member, keyUpdateProtocol)
	if err != nil && strings.Contains(err.Error(), "tls: no application protocol") { // the alert has no exported type
		return nil, ErrNoKeyUpdate
	}
	return conn, err
}

func (l *Links) openStream(ctx context.Context, member, protocol string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		conn net.Conn
		err  error
	}
	addresses, results := l.c.Addresses(member), make(chan result)
	for _, address := range addresses {
		go func() {
			conn, err := l.dialStream(ctx, member, address, protocol)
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

func (l *Links) dialStream(ctx context.Context, member, address, protocol string) (net.Conn, error) {
	raw, err := l.c.DialStream(ctx, address)
	if err != nil {
		return nil, err
	}
	k := l.trust.keys.Load()
	conn := tls.Client(raw, k.tlsConfig(member, []string{protocol}))
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = raw.Close()
		return nil, err
	}
	return l.newStream(k, conn, member)
}

// newStream closes the connection if it fails.
func (l *Links) newStream(k *Keys, conn *tls.Conn, member string) (net.Conn, error) {
	s := stream{conn, &l.trust}
	if err := l.admit(k, conn, member, false); err != nil {
		_ = s.Close()
		return nil, err
	}
	return s, nil
}

// stream closes at once. tls.Conn would first try to tell a peer that may be gone.
type stream struct {
	*tls.Conn
	trust *trust
}

func (s stream) Close() error {
	s.trust.remove(s.Conn)
	return s.NetConn().Close()
}
