package keys

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"time"
)

// Certificate creates the TLS certificate by which this node proves its name to
// other nodes.
func (n *Node) Certificate() (tls.Certificate, error) {
	p, err := Sign(n.Pair, &x509.Certificate{
		Subject:   pkix.Name{Organization: []string{"Ringo"}, CommonName: n.Name},
		NotBefore: n.Pair.Certificate.NotBefore,
		KeyUsage:  x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		DNSNames: []string{n.Name},
	})
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.Certificate{Certificate: [][]byte{p.Certificate.Raw, n.Pair.Certificate.Raw}, PrivateKey: p.Key, Leaf: p.Certificate}, nil
}

// Now returns the time for checking certificates. If the clock is earlier than
// the creation or the last rotation of the node's keys, it must be wrong. Now
// then returns a time shortly after that event.
func (n *Node) Now() time.Time {
	now, made := time.Now(), n.Pair.Certificate.NotBefore
	if rotated := n.Rotation.Changed.Add(-slack); rotated.After(made) {
		made = rotated
	}
	if now.Before(made) {
		return made.Add(time.Hour)
	}
	return now
}
