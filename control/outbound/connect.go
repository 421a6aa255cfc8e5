package outbound

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"
)

const (
	// connectTimeout bounds a connection's setup, and again its TLS handshake.
	connectTimeout = 20 * time.Second
	// DefaultIdle is Config.Idle if that is zero.
	DefaultIdle = 2 * time.Minute
	// maxHeader bounds the head of an HTTP response, in bytes.
	maxHeader = 64 << 10
)

// Dialer opens a TCP connection.
type Dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// Config says how a server is reached.
type Config struct {
	Dial Dialer // nil: the operating system's dialer
	CA   string // certificates in PEM format; "": the public CAs
	// Pin, if set, validates the server's certificate. It replaces the usual checks of the CA and the host name.
	Pin   func(certificate []byte) error
	Proxy string // http://HOST:PORT of a proxy that takes CONNECT; "": none
	// Forward makes plain HTTP requests go through the proxy without CONNECT, because most proxies allow CONNECT
	// only to the HTTPS port.
	Forward bool
	// FindProxy chooses a proxy per request, like http.Transport.Proxy. Only programs on a PC set it.
	FindProxy func(*http.Request) (*url.URL, error)
	// Idle is how long a connection may move no data in either direction before it fails.
	Idle time.Duration
}

// Connect opens a connection to HOST:PORT. ctx bounds only its setup.
func (c Config) Connect(ctx context.Context, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	if c.Dial == nil {
		c.Dial = new(net.Dialer).DialContext
	}
	if c.Idle == 0 {
		c.Idle = DefaultIdle
	}
	connect := c.tunnel
	if c.Proxy == "" {
		connect = c.Dial
	}
	conn, err := connect(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return watchIdle(conn, c.Idle), nil
}

// tunnel connects through the proxy (RFC 9110, section 9.3.6).
func (c Config) tunnel(ctx context.Context, network, address string) (net.Conn, error) {
	proxy, err := url.Parse(c.Proxy)
	if err != nil || proxy.Scheme != "http" || proxy.Host == "" {
		return nil, errors.New("the proxy is not given as http://HOST:PORT")
	}
	conn, err := c.Dial(ctx, network, addressOf(proxy))
	if err == nil {
		stop := context.AfterFunc(ctx, func() { conn.Close() })
		err = askProxy(conn, address)
		if !stop() {
			err = ctx.Err()
		}
		if err == nil {
			return conn, nil
		}
		conn.Close()
	}
	return nil, fmt.Errorf("proxy %s: %w", proxy.Host, err)
}

func askProxy(conn net.Conn, address string) error {
	q := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: address}, Host: address}
	if err := q.Write(conn); err != nil {
		return err
	}
	// The server behind the proxy may speak first, so nothing is read ahead.
	a, err := http.ReadResponse(bufio.NewReader(byteReader{io.LimitReader(conn, maxHeader)}), q)
	if err == nil && a.StatusCode/100 != 2 {
		err = fmt.Errorf("it answers %d to a request for %s", a.StatusCode, address)
	}
	return err
}

// byteReader reads one byte at a time.
type byteReader struct{ io.Reader }

func (r byteReader) Read(p []byte) (int, error) { return r.Reader.Read(p[:min(1, len(p))]) }

// TLS returns the configuration that verifies a host.
func (c Config) TLS(host string) *tls.Config {
	t := &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12}
	if c.Pin != nil {
		t.InsecureSkipVerify = true
		t.VerifyConnection = func(s tls.ConnectionState) error { return c.Pin(s.PeerCertificates[0].Raw) }
	} else if c.CA != "" {
		t.RootCAs = x509.NewCertPool()
		t.RootCAs.AppendCertsFromPEM([]byte(c.CA)) // without a certificate it trusts nobody
	} else {
		loadPublicCAs()
	}
	return t
}
