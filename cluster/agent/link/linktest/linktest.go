package linktest

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"math/big"
	"net"
	"sync"
	"testing"
	"time"

	"ringo/cluster/agent/link"
)

// Installation signs nodes as api/keys does.
type Installation struct{ authority *pair }

type pair struct {
	*x509.Certificate
	key *ecdsa.PrivateKey
}

func sign(t testing.TB, by *pair, c *x509.Certificate) *pair {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	c.SerialNumber, c.BasicConstraintsValid = big.NewInt(1), true
	c.NotBefore, c.NotAfter = time.Unix(0, 0), time.Unix(1<<33, 0)
	if by == nil {
		by = &pair{c, key}
	}
	der, err := x509.CreateCertificate(rand.Reader, c, by.Certificate, &key.PublicKey, by.key)
	if err != nil {
		t.Fatal(err)
	}
	made, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return &pair{made, key}
}

// New makes an installation.
func New(t testing.TB) *Installation {
	return &Installation{sign(t, nil, &x509.Certificate{
		Subject: pkix.Name{CommonName: "installation"}, IsCA: true, KeyUsage: x509.KeyUsageCertSign, MaxPathLen: 1,
	})}
}

// Node makes the keys of a node.
func (i *Installation) Node(t testing.TB, name string) link.Keys { return i.Claims(t, name, name) }

// Claims makes the keys of a node that shows a certificate for another name.
func (i *Installation) Claims(t testing.TB, name, says string) link.Keys {
	own := sign(t, i.authority, &x509.Certificate{
		Subject: pkix.Name{CommonName: "node " + name}, IsCA: true, KeyUsage: x509.KeyUsageCertSign, MaxPathLenZero: true,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, PermittedDNSDomains: []string{name, "localhost"}, PermittedDNSDomainsCritical: true,
	})
	leaf := sign(t, own, &x509.Certificate{
		Subject: pkix.Name{CommonName: says}, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, DNSNames: []string{says},
	})
	return link.Keys{
		Name: name, Authority: i.authority.Certificate,
		Certificate: tls.Certificate{Certificate: [][]byte{leaf.Raw, own.Raw}, PrivateKey: leaf.key, Leaf: leaf.Certificate},
	}
}

// Network connects nodes in memory. The zero value has none.
type Network struct{ nodes sync.Map }

// Listen gives a node an address, replacing its earlier listener.
func (n *Network) Listen(name string) *Listener {
	l := &Listener{conns: make(chan net.Conn), gone: make(chan struct{})}
	n.nodes.Store(name, l)
	return l
}

// Dial connects to a node.
func (n *Network) Dial(ctx context.Context, name string) (net.Conn, error) {
	if l, ok := n.nodes.Load(name); ok {
		return l.(*Listener).Dial(ctx)
	}
	return nil, fmt.Errorf("%s has no address", name)
}

// Listener takes connections in memory.
type Listener struct {
	conns chan net.Conn
	gone  chan struct{}
	once  sync.Once
}

// Dial connects to the listener.
func (l *Listener) Dial(ctx context.Context) (net.Conn, error) {
	here, there := net.Pipe()
	select {
	case l.conns <- there:
		return here, nil
	case <-l.gone:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Accept implements net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.gone:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *Listener) Close() error {
	l.once.Do(func() { close(l.gone) })
	return nil
}

// Addr implements net.Listener.
func (l *Listener) Addr() net.Addr { return &net.UnixAddr{Name: "memory", Net: "pipe"} }
