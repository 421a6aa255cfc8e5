package outbound

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"ringo/internal/limits"
)

// Transport makes HTTP requests to one origin. A server may send its response slowly or without end, so
// the caller gives each request a deadline, and limits what it reads.
type Transport struct {
	origin *url.URL
	inner  *http.Transport
}

// Transport returns an HTTP transport for the scheme, host and port of origin.
func (c Config) Transport(origin *url.URL) *Transport {
	forward := c.FindProxy
	if proxy, err := url.Parse(c.Proxy); c.Forward && origin.Scheme == "http" && err == nil && proxy.Scheme == "http" {
		forward, c.Proxy = http.ProxyURL(proxy), ""
	}
	return &Transport{origin, &http.Transport{
		Proxy:                  forward,
		DialContext:            func(ctx context.Context, _, address string) (net.Conn, error) { return c.Connect(ctx, address) },
		TLSClientConfig:        c.TLS(origin.Hostname()),
		TLSHandshakeTimeout:    connectTimeout,
		IdleConnTimeout:        30 * time.Second,
		MaxIdleConnsPerHost:    8,
		MaxResponseHeaderBytes: maxHeader,
		DisableCompression:     true,
	}}
}

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(q *http.Request) (*http.Response, error) {
	if !SameOrigin(q.URL, t.origin) {
		if q.Body != nil {
			q.Body.Close()
		}
		return nil, fmt.Errorf("%s is not the configured server", limits.Quote(q.URL.Scheme+"://"+q.URL.Host))
	}
	return t.inner.RoundTrip(q)
}

// CloseIdleConnections closes the connections that no request uses.
func (t *Transport) CloseIdleConnections() { t.inner.CloseIdleConnections() }

// Client returns a client for one origin, to which a redirect is a response like any other. Its errors
// are *url.Error, and quote the URL.
func (c Config) Client(origin *url.URL) *http.Client {
	return &http.Client{Transport: c.Transport(origin), CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// SameOrigin reports whether two HTTP URLs have the same scheme, host and port.
func SameOrigin(a, b *url.URL) bool {
	return a.Scheme == b.Scheme && strings.EqualFold(addressOf(a), addressOf(b))
}

// addressOf returns HOST:PORT of an HTTP URL.
func addressOf(u *url.URL) string {
	port := "80"
	if u.Scheme == "https" {
		port = "443"
	}
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port))
}
