package proxy

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	stdlog "log"
	"net"
	"net/http"
	"sync"
	"time"

	"ringo/api/keys"
	"ringo/cluster/member"
	"ringo/control/cluster/peers"
	"ringo/control/user/users"
	"ringo/frontend/server/auth"
	"ringo/internal/panics"
)

const (
	dialTimeout = 10 * time.Second
	// replyTimeout is how long another node may take to begin its answer.
	replyTimeout = 2 * time.Minute
	// tokenLifetime is how long a token is valid if its user's credentials do
	// not expire.
	tokenLifetime = 12 * time.Hour
	// maxReply bounds an error or a task from another node, in bytes.
	maxReply = 256 << 10
)

type dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// Config configures a proxy.
type Config struct {
	// Keys gives the present keys and users.
	Keys   func() *keys.Node
	Member *member.Member // nil if the node cannot be in a cluster
	// DialAPI connects to other nodes. For a migration, DialMigration connects over the migration
	// networks, and DialMember to a member's API.
	DialAPI, DialMember, DialMigration dialer
	ErrorLog                           *stdlog.Logger
	Warnf                              func(format string, args ...any)
}

// Proxy reaches other nodes. Any goroutine may use it.
type Proxy struct {
	cfg       Config
	transport *http.Transport
	open      openConns // of transport

	mu    sync.Mutex        // guards tasks
	tasks map[string]string // the node of each task that was started through this one
}

// New makes a proxy. It connects when it is used.
func New(c Config) *Proxy {
	p := &Proxy{cfg: c}
	p.transport = &http.Transport{
		DialTLSContext: p.dial, MaxIdleConnsPerHost: 4, IdleConnTimeout: 30 * time.Second,
		ResponseHeaderTimeout: replyTimeout, DisableCompression: true,
	}
	return p
}

// dial connects to a member by its name, or to any node of the installation by an address.
func (p *Proxy) dial(ctx context.Context, network, to string) (net.Conn, error) {
	conn, err := p.dialBy(ctx, p.cfg.DialAPI, network, to)
	if err != nil {
		return nil, err
	}
	return p.open.add(conn.(*tls.Conn), p.cfg.Keys)
}

func (p *Proxy) dialBy(ctx context.Context, dial dialer, network, to string) (net.Conn, error) {
	name, _, _ := net.SplitHostPort(to)
	name, addresses := peers.FindMember(p.cfg.Member, name)
	if name == "" {
		addresses = []string{to}
	}
	return p.dialAny(ctx, dial, network, name, addresses)
}

// dialAny connects to a node at the first of its addresses that answers.
func (p *Proxy) dialAny(ctx context.Context, dial dialer, network, name string, addresses []string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		conn net.Conn
		err  error
	}
	answers := make(chan answer, len(addresses))
	for _, a := range addresses { // in parallel, since some may be unreachable from here
		panics.Go(func() {
			var x answer
			x.err = panics.Catch(func() (err error) {
				x.conn, err = p.handshake(ctx, dial, network, a, name)
				return err
			})
			answers <- x
		})
	}
	err := fmt.Errorf("node %s has no address", name)
	for i := range addresses {
		a := <-answers
		if a.err != nil {
			err = a.err
			continue
		}
		panics.Go(func() {
			for range len(addresses) - i - 1 {
				if late := <-answers; late.err == nil {
					_ = late.conn.Close()
				}
			}
		})
		return a.conn, nil
	}
	return nil, err
}

func (p *Proxy) handshake(ctx context.Context, dial dialer, network, address, name string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := dial(ctx, network, withPort(address))
	if err != nil {
		return nil, err
	}
	c := tls.Client(conn, p.tlsConfig(name))
	if err := c.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return c, nil
}

// withPort adds the API's default port.
func withPort(address string) string {
	if _, _, err := net.SplitHostPort(address); err == nil {
		return address
	}
	return net.JoinHostPort(address, "443")
}

// tlsConfig accepts the node of that name; for "", any node of the installation.
func (p *Proxy) tlsConfig(name string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, // VerifyConnection checks the name, not the address, which may be forwarded
		VerifyConnection: func(c tls.ConnectionState) error { return p.cfg.Keys().VerifyNode(name, c.PeerCertificates) },
	}
}

// token authenticates this node's requests as a user.
func (p *Proxy) token(who users.User) (string, error) {
	end := who.Expires
	if end.IsZero() {
		end = time.Now().Add(tokenLifetime)
	}
	return p.tokenUntil(who, end)
}

func (p *Proxy) tokenUntil(who users.User, end time.Time) (string, error) {
	k := p.cfg.Keys()
	if keys.IsExternal(who.Name) {
		return k.Assert(keys.Assertion{Name: who.Name, Role: who.Role, Tags: who.Tags, Expires: end}), nil
	}
	u := k.User(who.Name)
	if u == nil {
		return "", auth.ErrUnknownUser
	}
	return k.NewToken(u, who.TokenRole(), end), nil
}
