package linktest

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"net"
	"testing"
	"time"

	"ringo/cluster/agent/link"
	"ringo/testkit/memnet"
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

// Network is a memnet.Network whose Dial fits link.Config. The zero value is ready to use.
type Network struct{ memnet.Network }

// Dial connects to a node's address, from a host without an IP address that the node could learn.
func (n *Network) Dial(ctx context.Context, address string) (net.Conn, error) {
	return n.DialFrom(ctx, "anonymous", address)
}
