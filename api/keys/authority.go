package keys

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"time"
)

// Pair is a certificate with its private key.
type Pair struct {
	Certificate *x509.Certificate
	Key         *ecdsa.PrivateKey
}

const (
	// lifetime is how long an authority, and each certificate that it signs, is
	// valid.
	lifetime = 20 * 365 * 24 * time.Hour
	// slack is for clocks that are a little behind.
	slack = 24 * time.Hour
)

// NewAuthority creates the certificate authority of an installation. It signs
// node certificates, which in turn can sign only for their own node.
func NewAuthority() (*Pair, error) { return newAuthority() }

// newAuthority makes a CA. One that replaces another names its installation; see installationOf.
func newAuthority(installation ...string) (*Pair, error) {
	return Sign(nil, &x509.Certificate{
		Subject:  pkix.Name{Organization: []string{"Ringo"}, OrganizationalUnit: installation, CommonName: "Ringo installation " + rand.Text()[:8]},
		IsCA:     true,
		KeyUsage: x509.KeyUsageCertSign, MaxPathLen: 1,
	})
}

// SignNode creates a node's certificate. With it, the node signs the
// certificates that it presents in TLS, for its name and for any address that
// it has. It cannot sign for a user or for another node.
func (a *Pair) SignNode(name string) (*Pair, error) {
	if err := CheckName(name); err != nil {
		return nil, err
	}
	return Sign(a, &x509.Certificate{
		Subject:  pkix.Name{Organization: []string{"Ringo"}, CommonName: "Ringo node " + name},
		IsCA:     true,
		KeyUsage: x509.KeyUsageCertSign, MaxPathLenZero: true,
		ExtKeyUsage:         []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		PermittedDNSDomains: []string{name, "localhost"}, PermittedDNSDomainsCritical: true,
	})
}

// SignUser creates a client certificate that authenticates a program as the
// user who has that name and one of ids.
func (a *Pair) SignUser(name string, ids ...string) (*Pair, error) {
	if err := CheckUserName(name); err != nil {
		return nil, err
	}
	return Sign(a, &x509.Certificate{
		Subject:  pkix.Name{Organization: []string{"Ringo"}, OrganizationalUnit: ids, CommonName: name},
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
}

// Sign creates a key, and a certificate for it from the template c. Without a
// parent the certificate is self-signed. If the template has no validity
// period, the certificate gets the authority's usual lifetime.
func Sign(parent *Pair, c *x509.Certificate) (*Pair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	if c.NotBefore.IsZero() {
		c.NotBefore = time.Now().Add(-slack)
	}
	if c.NotAfter.IsZero() {
		c.NotAfter = c.NotBefore.Add(lifetime)
	}
	c.BasicConstraintsValid = true
	if parent == nil {
		parent = &Pair{c, key}
	}
	der, err := x509.CreateCertificate(rand.Reader, c, parent.Certificate, &key.PublicKey, parent.Key)
	if err != nil {
		return nil, err
	}
	made, err := x509.ParseCertificate(der)
	return &Pair{made, key}, err
}

// Types of the blocks of a Pair.
const (
	pemCertificate = "CERTIFICATE"
	pemKey         = "PRIVATE KEY"
)

// ErrPEM is the error for a text that is not the expected certificate or key.
var ErrPEM = errors.New("not what was expected in PEM form")

// EncodeCertificate returns a certificate in PEM form.
func EncodeCertificate(c *x509.Certificate) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: pemCertificate, Bytes: c.Raw})
}

// Encode returns the certificate and then the key, in PEM form.
func (p *Pair) Encode() ([]byte, error) {
	key, err := x509.MarshalPKCS8PrivateKey(p.Key)
	return append(EncodeCertificate(p.Certificate), pem.EncodeToMemory(&pem.Block{Type: pemKey, Bytes: key})...), err
}

// DecodeCertificate parses the certificate at the start of text, and returns
// the rest of text too.
func DecodeCertificate(text []byte) (*x509.Certificate, []byte, error) {
	b, rest := pem.Decode(text)
	if b == nil || b.Type != pemCertificate {
		return nil, nil, fmt.Errorf("%w: found no block %s", ErrPEM, pemCertificate)
	}
	c, err := x509.ParseCertificate(b.Bytes)
	return c, rest, err
}

// DecodePair parses the result of Pair.Encode.
func DecodePair(text []byte) (*Pair, error) {
	c, rest, err := DecodeCertificate(text)
	if err != nil {
		return nil, err
	}
	b, _ := pem.Decode(rest)
	if b == nil || b.Type != pemKey {
		return nil, fmt.Errorf("%w: found no block %s after the certificate", ErrPEM, pemKey)
	}
	key, err := x509.ParsePKCS8PrivateKey(b.Bytes)
	if err != nil {
		return nil, err
	}
	k, ok := key.(*ecdsa.PrivateKey)
	if !ok || !k.PublicKey.Equal(c.PublicKey) {
		return nil, fmt.Errorf("%w: the key is not that of the certificate", ErrPEM)
	}
	return &Pair{c, k}, nil
}
