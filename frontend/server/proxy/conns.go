package proxy

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"sync"

	"ringo/api/keys"
	"ringo/internal/locked"
)

// openConns tracks the connections to the APIs of other nodes. It leaves out
// the connections of live migrations: closing one after the switch to post-copy
// would lose the VM.
type openConns struct {
	mu    sync.Mutex
	shown map[*tls.Conn][]*x509.Certificate // the chain of each peer
}

// openConn leaves the list when it is closed.
type openConn struct {
	*tls.Conn
	all *openConns
}

// add lists a connection, or closes it if a key rotation has overtaken its handshake.
func (o *openConns) add(c *tls.Conn, present func() *keys.Node) (net.Conn, error) {
	shown := c.ConnectionState().PeerCertificates
	o.mu.Lock()
	defer o.mu.Unlock()
	if k := present(); k.Rotation.Generation > 0 {
		if err := k.VerifyNode("", shown); err != nil {
			return nil, errors.Join(err, c.NetConn().Close())
		}
	}
	if o.shown == nil {
		o.shown = map[*tls.Conn][]*x509.Certificate{}
	}
	o.shown[c] = shown
	return openConn{c, o}, nil
}

// Close implements net.Conn.
func (c openConn) Close() error {
	locked.Do(&c.all.mu, func() { delete(c.all.shown, c.Conn) })
	return c.Conn.Close()
}

// CloseUntrusted implements peers.Transport.
func (p *Proxy) CloseUntrusted() {
	p.transport.CloseIdleConnections() // so that no request picks one that is closed below
	p.open.mu.Lock()
	defer p.open.mu.Unlock()
	k := p.cfg.Keys()
	for c, shown := range p.open.shown {
		if k.VerifyNode("", shown) != nil {
			_ = c.NetConn().Close()
		}
	}
}
