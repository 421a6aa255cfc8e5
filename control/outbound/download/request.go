package download

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"ringo/control/outbound"
	"ringo/internal/limits"
)

const maxRedirects = 10

// errRedirect marks a redirect that is refused.
var errRedirect = errors.New("the server redirects")

// get requests u, and follows redirects. The credentials in the first URL are sent only to its origin. The response's
// Request holds the final URL.
func (f *File) get(u *url.URL, header http.Header) (*http.Response, error) {
	c, first := f.config, f.first
	c.Forward = true
	for range maxRedirects + 1 {
		bare := *u
		bare.User = nil
		q := (&http.Request{Method: http.MethodGet, URL: &bare, Header: header.Clone(), Close: true}).WithContext(f.ctx)
		if first.User != nil && outbound.SameOrigin(first, u) {
			password, _ := first.User.Password()
			q.SetBasicAuth(first.User.Username(), password)
		}
		a, err := c.Transport(u).RoundTrip(q)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", limits.Cut(u.Host, limits.QuotedText), err)
		}
		if !slices.Contains([]int{301, 302, 303, 307, 308}, a.StatusCode) {
			return a, nil
		}
		a.Body.Close()
		if u, err = redirected(u, a, f.Verified); err != nil {
			return nil, err
		}
	}
	return nil, fmt.Errorf("%w more than %d times", errRedirect, maxRedirects)
}

// redirected returns the target of a redirect from the URL from. It refuses one from another host to a local address.
// It refuses one from https to http too, unless a checksum verifies the file.
func redirected(from *url.URL, a *http.Response, verified bool) (*url.URL, error) {
	location := a.Header.Get("Location")
	to, err := a.Request.URL.Parse(escapeLoose(location))
	switch {
	case location == "" || err != nil || !isHTTP(to):
		return nil, fmt.Errorf("%w to something that is no HTTP URL", errRedirect)
	case from.Scheme == "https" && to.Scheme != "https" && !verified:
		return nil, fmt.Errorf("%w from https to http, at %s; that is followed only with a checksum", errRedirect, limits.Quote(to.Host))
	case isLocal(to) && to.Hostname() != from.Hostname():
		return nil, fmt.Errorf("%w to the local address %s", errRedirect, limits.Quote(to.Host))
	}
	return to, nil
}

// isLocal reports whether a URL's host is localhost or an address that is not global unicast, such as a loopback
// or link-local one.
func isLocal(u *url.URL) bool {
	a, err := netip.ParseAddr(u.Hostname())
	return err == nil && !a.Unmap().IsGlobalUnicast() || strings.EqualFold(strings.TrimSuffix(u.Hostname(), "."), "localhost")
}
