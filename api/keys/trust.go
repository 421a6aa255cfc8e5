package keys

import (
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"

	"ringo/internal/certtime"
)

// Trust says whose certificates are accepted.
type Trust struct {
	Authorities []*x509.Certificate // the one in use first
	Revoked     []string            // node certificates, by CertificateID
}

// ErrCertificateRevoked says that a node has shown a certificate that was replaced or revoked.
var ErrCertificateRevoked = errors.New("the node's certificate was revoked")

// CertificateID identifies a node's certificate by its name and public key. A hash of the whole
// certificate would not do: anybody can alter an ECDSA signature so that it stays valid.
func CertificateID(c *x509.Certificate) string {
	name := ""
	if len(c.PermittedDNSDomains) > 0 {
		name = c.PermittedDNSDomains[0]
	}
	sum := sha256.Sum256(c.RawSubjectPublicKeyInfo)
	return fmt.Sprintf("%s/%x", name, sum[:16])
}

// Pool returns the authorities as a certificate pool.
func (t Trust) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range t.Authorities {
		pool.AddCert(c)
	}
	return pool
}

// HasAuthority reports whether a CA is trusted.
func (t Trust) HasAuthority(c *x509.Certificate) bool {
	return slices.ContainsFunc(t.Authorities, c.Equal)
}

// CheckRevoked returns an error if any certificate in a peer's chain is
// revoked.
func (t Trust) CheckRevoked(shown []*x509.Certificate) error {
	for _, c := range shown {
		if id := CertificateID(c); slices.Contains(t.Revoked, id) {
			return fmt.Errorf("%w (%s)", ErrCertificateRevoked, id)
		}
	}
	return nil
}

// Trust returns the CAs and revocations by which the node verifies its peers.
func (n *Node) Trust() Trust {
	t := Trust{Authorities: []*x509.Certificate{n.Authority}, Revoked: n.Rotation.Revoked}
	if n.Rotation.OtherAuthority != nil {
		t.Authorities = append(t.Authorities, n.Rotation.OtherAuthority)
	}
	return t
}

// VerifyNode checks the chain that a node has shown. An empty name accepts any node.
func (n *Node) VerifyNode(name string, shown []*x509.Certificate) error {
	t, intermediates := n.Trust(), x509.NewCertPool()
	for _, c := range shown[1:] {
		intermediates.AddCert(c)
	}
	_, err := shown[0].Verify(x509.VerifyOptions{
		Roots: t.Pool(), Intermediates: intermediates, CurrentTime: certtime.NotBefore(n.Now(), shown),
		DNSName: name, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	})
	if err != nil {
		return err
	}
	return t.CheckRevoked(shown)
}
