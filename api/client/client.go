package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"ringo/api/errcode"
	"ringo/api/keys"
	v1 "ringo/api/v1"
)

// Config says which node to talk to, and as whom.
type Config struct {
	Address string // HOST or HOST:PORT
	// Node is the name against which the node's certificate is checked. The
	// address is not checked, because it may change or belong to a forwarded
	// port.
	Node      string
	Authority *x509.Certificate
	User      *keys.Pair // nil with a token
	Token     string
	// Rotated holds the extra credentials that a folder has during or after a
	// key rotation: further authorities, revoked certificates, and the user's
	// certificates from those authorities. It may be nil.
	Rotated *keys.Credentials
	// Via names the member of the cluster that answers the requests. The
	// connected node forwards them. If Via is empty, the connected node
	// answers.
	Via string
	// Retry is the pause before a broken transfer is resumed. The pause grows
	// with each attempt that makes no progress. Retry is also the unit of a
	// busy node's Retry-After. 0 means one second.
	Retry time.Duration
	// Dial opens the TCP connections; nil uses this machine's network.
	Dial Dialer
}

// Dialer opens connections, as a *net.Dialer does.
type Dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// DialWith turns a function into a Dialer. The result is a pointer, so that
// Configs stay comparable.
func DialWith(f func(ctx context.Context, network, address string) (net.Conn, error)) Dialer {
	return (*dialFunc)(&f)
}

type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// DialContext implements Dialer.
func (f *dialFunc) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return (*f)(ctx, network, address)
}

// Client talks to one node. It is safe for concurrent use.
type Client struct {
	host  string
	via   string
	token string
	// signature goes with each file that Send sends.
	signature string
	retry     time.Duration
	http      *http.Client
	// relayed is true for a client that Over made.
	relayed bool
	stale   *atomic.Bool
	missing *atomic.Pointer[string]
}

const (
	defaultPort = "443"
	dialTime    = 10 * time.Second
	// answerTime is how long a node may take to begin its answer. It is longer than the
	// 2 minutes that a node waits for another one, so that its error arrives.
	answerTime = 2*time.Minute + 15*time.Second
	// idleTime is shorter than the node's 2 minutes, so that no request is sent on a
	// connection that the node is closing.
	idleTime = 90 * time.Second
	// maxAnswer bounds what is read of an answer, in bytes.
	maxAnswer = 256 << 20
)

// New returns a client. It connects only when it sends its first request.
func New(c Config) *Client {
	host := c.Address
	if _, _, err := net.SplitHostPort(host); err != nil {
		host = net.JoinHostPort(host, defaultPort)
	}
	if c.Dial == nil {
		c.Dial = &net.Dialer{Timeout: dialTime}
	}
	return &Client{host: host, via: c.Via, token: c.Token, retry: cmp.Or(c.Retry, time.Second), stale: new(atomic.Bool), missing: new(atomic.Pointer[string]), http: &http.Client{Transport: &http.Transport{
		DialContext:     c.Dial.DialContext,
		TLSClientConfig: c.tlsConfig(), TLSHandshakeTimeout: dialTime, ResponseHeaderTimeout: answerTime, IdleConnTimeout: idleTime,
	}}}
}

// withAnswerTime returns a copy that waits another time for the beginning of an answer. The caller closes it.
func (c *Client) withAnswerTime(d time.Duration) *Client {
	other := *c
	if t, ok := c.http.Transport.(*http.Transport); ok {
		t = t.Clone()
		t.ResponseHeaderTimeout = d
		other.http = &http.Client{Transport: t}
	}
	return &other
}

// Over returns a client for requests from one node to another. The transport
// must find the node by its name, and authenticate each request.
//
// The client makes one attempt per request and follows no redirect, because its
// caller is itself serving a request and has little time.
func Over(transport http.RoundTripper, node string) *Client {
	return &Client{
		host:    node,
		retry:   time.Second,
		http:    &http.Client{Transport: transport},
		relayed: true,
		stale:   new(atomic.Bool),
		missing: new(atomic.Pointer[string]),
	}
}

func (c *Config) tlsConfig() *tls.Config {
	more := cmp.Or(c.Rotated, &keys.Credentials{})
	t := &tls.Config{
		MinVersion: tls.VersionTLS13, RootCAs: more.Pool(), ServerName: c.Node,
		VerifyConnection: func(s tls.ConnectionState) error { return more.CheckRevoked(s.PeerCertificates) },
	}
	t.RootCAs.AddCert(c.Authority)
	if c.User != nil { // TLS takes the first whose authority the node names
		for _, u := range append([]*keys.Pair{c.User}, more.Users...) {
			t.Certificates = append(t.Certificates, tls.Certificate{Certificate: [][]byte{u.Certificate.Raw}, PrivateKey: u.Key})
		}
	}
	return t
}

// Close closes the connections that are not in use.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Stale reports whether any answer to this client came from a member without
// quorum, whose copy of the cluster's state may be outdated.
func (c *Client) Stale() bool { return c.stale.Load() }

// Missing returns the members or backup targets that did not answer for the
// latest incomplete list. It returns "" if all lists were complete.
func (c *Client) Missing() string { return *cmp.Or(c.missing.Load(), new("")) }

// listCluster reads a list that covers all members of the cluster. The list
// covers only one node if the client has Config.Via, or if the node's release
// is 0.3 or earlier. path must end with ? or &.
func listCluster[T any](ctx context.Context, c *Client, path string) ([]T, error) {
	if c.via == "" {
		if all, err := Get[[]T](ctx, c, path+"cluster=true"); v1.CodeOf(err) != errcode.UnknownField {
			return all, err
		}
	}
	return Get[[]T](ctx, c, path[:len(path)-1])
}

// Any, passed as the version of a change, applies the change whatever the
// object's current version is.
const Any = "*"

// Do sends a request with in as its JSON body, and decodes the answer into out.
// Either may be nil. A request that changes an object passes the object's
// version, or Any. If the node refuses the request, the error is a *v1.Error.
func (c *Client) Do(ctx context.Context, method, path, version string, in, out any) error {
	var body io.Reader
	if in != nil {
		text, err := json.Marshal(in)
		if err != nil {
			return err
		}
		body = bytes.NewReader(text)
	}
	r, err := c.request(ctx, method, path, body)
	if err != nil {
		return err
	}
	if in != nil {
		r.Header.Set("Content-Type", "application/json")
	}
	switch version {
	case "":
	case Any:
		r.Header.Set("If-Match", Any)
	default:
		r.Header.Set("If-Match", `"`+version+`"`)
	}
	defer observe(ctx)()
	return c.roundTrip(r, out)
}

// roundTrip sends a request, and reads the answer into out unless that is nil.
func (c *Client) roundTrip(r *http.Request, out any) error {
	a, err := c.send(r)
	if err != nil {
		return err
	}
	defer a.Body.Close()
	if a.Header.Get(v1.StaleHeader) != "" {
		c.stale.Store(true)
	}
	if missing := a.Header.Get(v1.MissingHeader); missing != "" {
		c.missing.Store(&missing)
	}
	if out == nil || a.StatusCode == http.StatusNoContent {
		return nil
	}
	return json.NewDecoder(io.LimitReader(a.Body, maxAnswer)).Decode(out)
}

// Get sends a GET for path, and returns the answer decoded as a T.
func Get[T any](ctx context.Context, c *Client, path string) (T, error) {
	return call[T](ctx, c, http.MethodGet, path, "", nil)
}

// call sends a request with Do, and returns the answer decoded as a T.
func call[T any](ctx context.Context, c *Client, method, path, version string, in any) (out T, err error) {
	err = c.Do(ctx, method, path, version, in, &out)
	return out, err
}

// open sends a GET for path, and returns the response unread. The caller closes
// the body.
func (c *Client) open(ctx context.Context, path string) (*http.Response, error) {
	r, err := c.request(ctx, http.MethodGet, path, nil)
	if err != nil {
		return nil, err
	}
	return c.send(r)
}

// path returns the path by which a request reaches the node that Config.Via
// names.
func (c *Client) path(p string) string {
	if rest, ok := strings.CutPrefix(p, "/v1/"); ok && c.via != "" {
		return "/v1/nodes/" + url.PathEscape(c.via) + "/" + rest
	}
	return p
}

func (c *Client) request(ctx context.Context, method, path string, body io.Reader) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, method, "https://"+c.host+c.path(path), body)
	if err == nil && c.token != "" {
		r.Header.Set("Authorization", "Bearer "+c.token)
	}
	return r, err
}

// maxRefusal has room for an error with all its problems, each character escaped.
const maxRefusal = 512 << 10

// refusal is what an answer says that is no success.
func refusal(a *http.Response, asked string) error {
	defer a.Body.Close()
	text, err := io.ReadAll(io.LimitReader(a.Body, maxRefusal))
	if err != nil {
		return err
	}
	var e v1.Error
	if json.Unmarshal(text, &e) != nil || e.Found == "" {
		e = v1.Error{Status: a.StatusCode, Code: errcode.OfStatus(a.StatusCode), Asked: asked, Found: "the answer was " + a.Status}
	}
	return &e
}
