package certrequest

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
)

const (
	rsaBits       = 3072
	maxCommonName = 64 // RFC 5280
	maxHost       = 253
)

// pending is a request that waits for its certificate. Both texts are in PEM format.
type pending struct {
	Key     string    `json:"key"`
	Request string    `json:"request"`
	Created time.Time `json:"created"`
}

var (
	hostName    = lazyregexp.New(`^(\*\.)?([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)*[a-z]([a-z0-9-]{0,61}[a-z0-9])?$`)
	countryCode = lazyregexp.New(`^([A-Z]{2})?$`)
)

// template checks what a user asks for.
func template(n v1.NewCertificateRequest) (*x509.CertificateRequest, error) {
	t := &x509.CertificateRequest{}
	if len(n.Hosts) == 0 {
		return nil, fault.Field("hosts", "give the name or the address by which browsers reach the node")
	}
	for _, host := range n.Hosts {
		host = strings.ToLower(host)
		if address, err := netip.ParseAddr(host); err == nil && address.Zone() == "" {
			t.IPAddresses = append(t.IPAddresses, net.IP(address.AsSlice()))
		} else if len(host) > maxHost || !hostName.MatchString(host) {
			return nil, fault.Field("hosts", "found %s, expected a DNS name such as node1.example.org, or an IP address", limits.Quote(host))
		} else if !slices.Contains(t.DNSNames, host) {
			t.DNSNames = append(t.DNSNames, host)
		}
	}
	country := strings.ToUpper(n.Country)
	if !countryCode.MatchString(country) {
		return nil, fault.Field("country", "found %s, expected two letters such as DE", limits.Quote(n.Country))
	}
	if len(n.Hosts[0]) <= maxCommonName { // browsers go by the alternative names alone
		t.Subject = pkix.Name{CommonName: strings.ToLower(n.Hosts[0])}
	}
	for _, part := range []struct {
		field, text string
		to          *[]string
	}{
		{"organization", n.Organization, &t.Subject.Organization}, {"unit", n.Unit, &t.Subject.OrganizationalUnit},
		{"locality", n.Locality, &t.Subject.Locality}, {"province", n.Province, &t.Subject.Province}, {"country", country, &t.Subject.Country},
	} {
		if err := keys.CheckComment(part.text); err != nil {
			return nil, fault.Field(part.field, "%v", err)
		}
		if part.text != "" {
			*part.to = []string{part.text}
		}
	}
	return t, nil
}

// newPending makes a key, and signs a request with it.
func newPending(t *x509.CertificateRequest, keyType string) (*pending, error) {
	var key crypto.Signer
	var err error
	if keyType == v1.KeyRSA {
		key, err = rsa.GenerateKey(rand.Reader, rsaBits)
	} else {
		key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	}
	if err != nil {
		return nil, err
	}
	request, err := x509.CreateCertificateRequest(rand.Reader, t, key)
	if err != nil {
		return nil, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	return &pending{Key: inPEM("PRIVATE KEY", private), Request: inPEM("CERTIFICATE REQUEST", request), Created: time.Now().UTC().Truncate(time.Second)}, nil
}

func inPEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

func (p *pending) parse() (*x509.CertificateRequest, error) {
	block, _ := pem.Decode([]byte(p.Request))
	if block == nil {
		return nil, errors.New("the stored certificate request is damaged")
	}
	return x509.ParseCertificateRequest(block.Bytes)
}

func (p *pending) describe(node string) (v1.CertificateRequest, error) {
	r, err := p.parse()
	if err != nil {
		return v1.CertificateRequest{}, err
	}
	x := v1.CertificateRequest{Node: node, Hosts: r.DNSNames, Subject: r.Subject.String(), Key: v1.KeyECDSA, Created: p.Created, PEM: p.Request}
	for _, address := range r.IPAddresses {
		x.Hosts = append(x.Hosts, address.String())
	}
	if r.PublicKeyAlgorithm == x509.RSA {
		x.Key = v1.KeyRSA
	}
	return x, nil
}

// chain returns the certificates in a text with the one for the request's key first. Authorities deliver them in
// either order.
func (p *pending) chain(text, node string) (string, error) {
	r, err := p.parse()
	if err != nil {
		return "", err
	}
	if strings.Contains(text, "PRIVATE KEY") {
		return "", fault.Field("pem", "found a private key; give only the certificates, since the node has the key")
	}
	var leaf, issuers string
	rest := []byte(strings.NewReplacer("\ufeff", "", "----------", "-----\n-----").Replace(text))
	for block, rest := pem.Decode(rest); block != nil; block, rest = pem.Decode(rest) {
		c, err := x509.ParseCertificate(block.Bytes)
		switch {
		case err != nil:
			return "", fault.Field("pem", "found a %s that is no certificate; give what the authority has returned", limits.Quote(block.Type))
		case leaf == "" && string(c.RawSubjectPublicKeyInfo) == string(r.RawSubjectPublicKeyInfo):
			leaf = inPEM("CERTIFICATE", c.Raw)
		default:
			issuers += inPEM("CERTIFICATE", c.Raw)
		}
	}
	switch {
	case leaf+issuers == "":
		return "", fault.Field("pem", "found no certificate in PEM form")
	case leaf == "":
		return "", fault.Field("pem", "no certificate in it is for the key of node %s's pending request; it may answer an earlier request, or another node's", node)
	}
	return leaf + issuers, nil
}
