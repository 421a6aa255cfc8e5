package server

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	stdlog "log"
	"net"
	"net/http"
	"net/http/httputil"
	"strings"
	"sync"
	"time"

	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/node/log"
)

const (
	// forwarded marks requests that came by another node. They are answered or refused, and
	// never sent on.
	forwarded = "Ringo-Forwarded"
	// onNodes begins the path of what another node shall answer.
	onNodes = "/v1/nodes/"
	// peerTime is how long a node may take to show how it is.
	peerTime = 2 * time.Second
	// forwardTime is how long a stream through another node may last.
	forwardTime = 12 * time.Hour
)

// peers are the APIs of other nodes.
type peers struct {
	server *Server
	http   *http.Transport

	mu    sync.Mutex
	tasks map[string]string // begun through this node: on which they run
}

// maxTasks is how many tasks of other nodes are remembered.
const maxTasks = 1024

// begun notes a task that another node has begun, so that this one can tell of it too.
func (p *peers) begun(node string, a *http.Response) error {
	if a.StatusCode != http.StatusAccepted {
		return nil
	}
	text, err := io.ReadAll(io.LimitReader(a.Body, maxBody))
	if err != nil {
		return err
	}
	a.Body = io.NopCloser(bytes.NewReader(text))
	var t v1.Task
	if json.Unmarshal(text, &t) != nil || t.ID == "" {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.tasks == nil || len(p.tasks) >= maxTasks {
		p.tasks = map[string]string{}
	}
	p.tasks[t.ID] = node
	return nil
}

func (p *peers) task(id string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.tasks[id]
}

func newPeers(s *Server) *peers {
	p := &peers{server: s}
	p.http = &http.Transport{
		DialTLSContext: p.dial, MaxIdleConnsPerHost: 4, IdleConnTimeout: 30 * time.Second,
		ResponseHeaderTimeout: answerTime, DisableCompression: true,
	}
	return p
}

// dial connects to a member by its name, or to any node of the installation by an address.
func (p *peers) dial(ctx context.Context, network, to string) (net.Conn, error) {
	name, _, _ := net.SplitHostPort(to)
	name, addresses := p.server.member(name)
	if name == "" {
		addresses = []string{to}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		conn net.Conn
		err  error
	}
	answers := make(chan answer, len(addresses))
	for _, a := range addresses { // all at once: some may be of networks that lead nowhere from here
		go func() {
			conn, err := p.shake(ctx, network, a, name)
			answers <- answer{conn, err}
		}()
	}
	err := fmt.Errorf("node %s has no address", name)
	for i := range addresses {
		a := <-answers
		if a.err != nil {
			err = a.err
			continue
		}
		go func() {
			for range len(addresses) - i - 1 {
				if late := <-answers; late.err == nil {
					_ = late.conn.Close()
				}
			}
		}()
		return a.conn, nil
	}
	return nil, err
}

func (p *peers) shake(ctx context.Context, network, address, name string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTime)
	defer cancel()
	conn, err := p.server.cfg.DialNode(ctx, network, withPort(address))
	if err != nil {
		return nil, err
	}
	c := tls.Client(conn, p.server.toNode(name))
	if err := c.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return c, nil
}

// withPort adds the API's usual port.
func withPort(address string) string {
	if _, _, err := net.SplitHostPort(address); err == nil {
		return address
	}
	return net.JoinHostPort(address, "443")
}

// member finds a node of the cluster, in whatever letter case; "" if there is none.
func (s *Server) member(name string) (exact string, api []string) {
	if s.cfg.Cluster == nil {
		return "", nil
	}
	_ = s.cfg.Cluster.View(func(v agent.View) {
		if v.State == nil {
			return
		}
		for _, m := range v.Members {
			if m.Name == name || exact == "" && strings.EqualFold(m.Name, name) {
				exact, api = m.Name, m.API
			}
		}
	})
	return exact, api
}

// toNode is for connections to the node of a name, or to any of this installation.
func (s *Server) toNode(name string) *tls.Config {
	roots := x509.NewCertPool()
	roots.AddCert(s.cfg.Keys.Authority)
	return &tls.Config{
		MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, // VerifyConnection does it: addresses say nothing, they may be forwarded
		VerifyConnection: func(c tls.ConnectionState) error {
			between := x509.NewCertPool()
			for _, x := range c.PeerCertificates[1:] {
				between.AddCert(x)
			}
			_, err := c.PeerCertificates[0].Verify(x509.VerifyOptions{
				Roots: roots, Intermediates: between, CurrentTime: s.cfg.Keys.Now(), DNSName: name, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
			})
			return err
		},
	}
}

// token lets this node ask others in somebody's name.
func (s *Server) token(who *identity) (string, error) {
	u := s.cfg.Keys.User(who.user)
	if u == nil {
		return "", errUnknown
	}
	end := who.expires
	if end.IsZero() {
		end = time.Now().Add(forwardTime)
	}
	return s.cfg.Keys.NewToken(u, who.role, end), nil
}

// ask sends a request with JSON to another node, which is a member or an address.
func (p *peers) ask(ctx context.Context, who *identity, to, method, path string, in, out any) error {
	token, err := p.server.token(who)
	if err != nil {
		return err
	}
	var text []byte
	if in != nil {
		if text, err = json.Marshal(in); err != nil {
			return err
		}
	}
	r, err := http.NewRequestWithContext(ctx, method, "https://"+to+path, bytes.NewReader(text))
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+token)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("If-Match", "*") // who asks has looked
	r.Header.Set(forwarded, p.server.cfg.Keys.Name)
	a, err := p.http.RoundTrip(r)
	if err != nil {
		return fmt.Errorf("node %s: %w", to, err)
	}
	defer a.Body.Close()
	if a.StatusCode >= http.StatusBadRequest {
		e := &v1.Error{Status: a.StatusCode}
		if err := json.NewDecoder(io.LimitReader(a.Body, maxBody)).Decode(e); err != nil || e.Found == "" {
			e.Found = "node " + to + " has answered " + a.Status
		}
		return e
	}
	if out == nil {
		return nil
	}
	return json.NewDecoder(io.LimitReader(a.Body, 64<<20)).Decode(out)
}

// elsewhere says which other node has to answer a request, and by which path. It changes
// the path of what is asked of this node by its name.
func (s *Server) elsewhere(r *http.Request) (to, path string) {
	if s.cfg.Cluster == nil || r.Header.Get(forwarded) != "" {
		return "", ""
	}
	if rest, ok := strings.CutPrefix(r.URL.Path, onNodes); ok {
		name, rest, _ := strings.Cut(rest, "/")
		if name != s.cfg.Keys.Name {
			return name, "/v1/" + rest
		}
		r.URL.Path, r.URL.RawPath = "/v1/"+rest, ""
		return "", ""
	}
	if id, ok := strings.CutPrefix(r.URL.Path, "/v1/tasks/"); ok {
		return s.peers.task(id), r.URL.Path
	}
	rest, ok := strings.CutPrefix(r.URL.Path, "/v1/vms/")
	if !ok {
		return "", ""
	}
	name, _, _ := strings.Cut(rest, "/")
	if _, err := s.cfg.Node.VMs.Find(name); err == nil {
		return "", ""
	}
	if v := s.cfg.Cluster.VM(name); v != nil && v.Owner != "" && v.Owner != s.cfg.Keys.Name {
		return v.Owner, r.URL.Path
	}
	return "", ""
}

// forward has another node answer.
func (s *Server) forward(w http.ResponseWriter, r *http.Request, who *identity, to, path string) {
	name, _ := s.member(to)
	if name == "" {
		refuse(w, r, http.StatusNotFound, "there is no node "+to+" in the cluster of this one", "ringoctl cluster show lists them")
		return
	}
	token, err := s.token(who)
	if err != nil {
		refuse(w, r, http.StatusForbidden, err.Error(), "")
		return
	}
	p := httputil.ReverseProxy{
		Transport: s.peers.http, FlushInterval: -1, ErrorLog: stdlog.New(logWriter{s.log}, "", 0),
		Rewrite: func(q *httputil.ProxyRequest) {
			u := q.Out.URL
			u.Scheme, u.Host, u.Path, u.RawPath, q.Out.Host = "https", name, path, "", ""
			// Who asks was found here: what a browser says of itself is for this node alone.
			for _, h := range []string{"Cookie", "Origin", "Sec-Fetch-Site", "Sec-Fetch-Mode", "Sec-Fetch-Dest"} {
				q.Out.Header.Del(h)
			}
			q.Out.Header.Set("Authorization", "Bearer "+token)
			q.Out.Header.Set(forwarded, s.cfg.Keys.Name)
		},
		ModifyResponse: func(a *http.Response) error {
			for _, h := range []string{"Set-Cookie", "Content-Security-Policy", "X-Content-Type-Options", "Referrer-Policy", "Cache-Control"} {
				a.Header.Del(h) // front has set them
			}
			return s.peers.begun(name, a)
		},
		ErrorHandler: func(w http.ResponseWriter, r *http.Request, err error) {
			refuse(w, r, http.StatusBadGateway, "node "+name+" does not answer: "+err.Error(), "look at that node, or at the network between the nodes")
		},
	}
	// The other node sees a token, so this one has to notice the end of the session.
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	if who.by == bySession {
		go s.guard("a forwarded request", func() {
			defer cancel()
			s.untilRefused(ctx, who)
		})
	}
	body := newStallReader(w, r)
	defer body.Close()
	r = r.WithContext(ctx)
	r.Body = body
	p.ServeHTTP(relayed{w}, r)
	if r.Method != http.MethodGet {
		s.overview.old.Store(true)
	}
}

// relayed is an answer of another node.
type relayed struct{ http.ResponseWriter }

// Hijack hands the proxy an upgraded connection whose writes have deadlines.
func (r relayed) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	c, buffered, err := http.NewResponseController(r.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	return tunnelConn{c}, buffered, nil
}

// Unwrap lets http.ResponseController find the connection.
func (r relayed) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// inner is the path that a node sees of what is asked by another one.
func inner(path string) string {
	if rest, ok := strings.CutPrefix(path, onNodes); ok {
		_, rest, _ = strings.Cut(rest, "/")
		return "/v1/" + rest
	}
	return path
}

// state is how a node of the cluster is.
func (p *peers) state(ctx context.Context, who *identity, name string) (n v1.Node, vms []v1.VM, err error) {
	if name == p.server.cfg.Keys.Name {
		return p.server.node(), p.server.vms(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, peerTime)
	defer cancel()
	err = p.ask(ctx, who, name, http.MethodGet, "/v1/node", nil, &n)
	if err == nil {
		err = p.ask(ctx, who, name, http.MethodGet, "/v1/vms", nil, &vms)
	}
	return n, vms, err
}

// problemOf is an error in a few words.
func problemOf(err error) string {
	if err == nil {
		return ""
	}
	var e *v1.Error
	if errors.As(err, &e) {
		return log.Printable(e.Found)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return "it does not answer"
	}
	return log.Printable(cmp.Or(err.Error(), "it does not answer"))
}
