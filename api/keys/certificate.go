package keys

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Certificate is a server certificate from an authority of the user's choice, for browsers.
type Certificate struct {
	// Name is the first host name or address for which the certificate is
	// valid. A renewal has the same name.
	Name string `json:"name"`
	// PEM holds the chain and the private key. It is empty once the certificate
	// has been removed.
	PEM     string `json:"pem,omitempty"`
	Changed Stamp  `json:"changed"`
}

func (c Certificate) merge(o Certificate) Certificate {
	if newer(o.Changed, c.Changed, o.PEM, c.PEM) {
		return o
	}
	return c
}

// Load parses the certificate.
func (c *Certificate) Load() (tls.Certificate, error) {
	return tls.X509KeyPair([]byte(c.PEM), []byte(c.PEM))
}

// End returns when the certificate expires, without the cost of parsing its
// key. It returns false for a removed certificate.
func (c *Certificate) End() (time.Time, bool) {
	for block, rest := pem.Decode([]byte(c.PEM)); block != nil; block, rest = pem.Decode(rest) {
		if leaf, err := x509.ParseCertificate(block.Bytes); err == nil {
			return leaf.NotAfter, true
		}
	}
	return time.Time{}, false
}

// HostsOf lists the host names and addresses that a certificate is valid for.
func HostsOf(c *tls.Certificate) []string {
	hosts := append([]string{}, c.Leaf.DNSNames...)
	for _, ip := range c.Leaf.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}

// WithCertificate returns the change that adds or renews a certificate. text
// holds the chain, with the server's certificate first, and the key.
func (d Directory) WithCertificate(text string, now time.Time) (Directory, error) {
	// Windows editors put a byte order mark before each file, and files may lack their last line break.
	c := Certificate{PEM: strings.NewReplacer("\ufeff", "", "----------", "-----\n-----").Replace(text)}
	switch {
	case strings.Contains(text, "ENCRYPTED"):
		return Directory{}, errors.New("the private key has a passphrase; remove it with: openssl pkey -in KEY -out PLAIN")
	case !strings.Contains(text, "-----BEGIN CERTIFICATE-----"):
		return Directory{}, errors.New("found no certificate in PEM form; convert DER with openssl x509 -inform der, and PFX with openssl pkcs12 -nodes")
	case !strings.Contains(text, "PRIVATE KEY-----"):
		return Directory{}, errors.New("found no private key in PEM form")
	}
	pair, err := c.Load()
	if err != nil {
		return Directory{}, fmt.Errorf("%s; the server's certificate comes first, then its issuers", strings.TrimPrefix(err.Error(), "tls: "))
	}
	hosts := HostsOf(&pair)
	switch {
	case len(hosts) == 0:
		return Directory{}, errors.New("the certificate has no subject alternative name, so no browser accepts it")
	case now.After(pair.Leaf.NotAfter):
		return Directory{}, fmt.Errorf("the certificate has expired on %s", pair.Leaf.NotAfter.Format(time.DateOnly))
	}
	c.Name = strings.ToLower(hosts[0])
	return d.replacing(c), nil
}

// WithoutCertificate returns the change that removes a certificate.
func (d Directory) WithoutCertificate(name string) Directory {
	return d.replacing(Certificate{Name: name})
}

func (d Directory) replacing(c Certificate) Directory {
	for _, old := range d.Certificates {
		if old.Name == c.Name {
			c.Changed = old.Changed
		}
	}
	c.Changed = c.Changed.next()
	return Directory{Certificates: []Certificate{c}}
}
