package link

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/internal/certtime"
)

// ALPN protocols. Both sides must agree on one, so that no browser or other program connects by
// mistake. They differ only in what a node says that it supports.
const (
	protocol       = "ringo-cluster-1"
	withHeartbeats = "ringo-cluster-1-heartbeat"
	// keepsNVRAM follows either. Versions without it drop the NVRAM of VMs from the cluster's state.
	keepsNVRAM = "-nvram"
)

// secretLabel and secretSize define the secret exported from a connection (RFC 8446, section 7.5).
const (
	secretLabel = "EXPORTER-ringo-heartbeat"
	secretSize  = 32
)

// Keys are the TLS credentials of a node.
type Keys struct {
	Name string
	// Certificate is for the node's name. The node has signed it itself, with the key for
	// which it has a certificate of the installation.
	Certificate tls.Certificate
	Authority   *x509.Certificate // of the installation
	Time        func() time.Time  // nil: the machine's clock

	// OtherAuthority is trusted too, during a CA rotation. It may be nil.
	OtherAuthority *x509.Certificate
	// CheckRevoked refuses a peer whose certificate was revoked. It may be nil.
	CheckRevoked func(shown []*x509.Certificate) error
}

// ErrUntrusted says that the other side is no node of this installation.
var ErrUntrusted = errors.New("not a node of this installation")

// tlsConfig returns the configuration for dialing a node, or for accepting if to is empty.
func (c *Config) tlsConfig(k *Keys, to string) *tls.Config {
	protocols := []string{protocol + keepsNVRAM, protocol}
	if c.Connected != nil {
		protocols = []string{withHeartbeats + keepsNVRAM, protocol + keepsNVRAM, withHeartbeats, protocol}
	}
	if to == "" && c.Stream != nil {
		protocols = append(protocols, streamProtocol)
	}
	if to == "" && c.KeyUpdate != nil {
		protocols = append(protocols, keyUpdateProtocol)
	}
	return k.tlsConfig(to, protocols)
}

func (k *Keys) tlsConfig(to string, protocols []string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: protocols, Certificates: []tls.Certificate{k.Certificate},
		ClientAuth: tls.RequireAnyClientCert, SessionTicketsDisabled: true, Time: k.Time,
		// VerifyConnection verifies the peer, on both sides alike: a node's keys are valid for its
		// name, whichever side has dialed.
		InsecureSkipVerify: true,
		VerifyConnection: func(c tls.ConnectionState) error {
			if !slices.Contains(protocols, c.NegotiatedProtocol) {
				return fmt.Errorf("%w: it speaks %q, and not %s", ErrUntrusted, c.NegotiatedProtocol, protocol)
			}
			name, err := k.verifyPeer(c.PeerCertificates)
			if err == nil && to != "" && name != to {
				err = fmt.Errorf("%w: expected %s, found %s", ErrUntrusted, to, name)
			}
			return err
		},
	}
}

// exportSecret returns the secret for Config.Connected, which depends on the cluster ID; nil if one side
// does not support heartbeats.
func (c *Config) exportSecret(s *tls.ConnectionState) ([]byte, error) {
	if !strings.HasPrefix(s.NegotiatedProtocol, withHeartbeats) {
		return nil, nil
	}
	return s.ExportKeyingMaterial(secretLabel, binary.LittleEndian.AppendUint64(nil, c.Cluster), secretSize)
}

// verifyPeer verifies a certificate chain and returns the node's name.
func (k *Keys) verifyPeer(shown []*x509.Certificate) (string, error) {
	if len(shown) == 0 || len(shown[0].DNSNames) == 0 {
		return "", fmt.Errorf("%w: it has not shown who it is", ErrUntrusted)
	}
	if k.CheckRevoked != nil {
		if err := k.CheckRevoked(shown); err != nil {
			return "", fmt.Errorf("%w: %w", ErrUntrusted, err)
		}
	}
	roots, between := x509.NewCertPool(), x509.NewCertPool()
	roots.AddCert(k.Authority)
	if k.OtherAuthority != nil {
		roots.AddCert(k.OtherAuthority)
	}
	for _, c := range shown[1:] {
		between.AddCert(c)
	}
	// The node's own authority may sign no other name, and none of a user: see api/keys.
	name := shown[0].DNSNames[0]
	o := x509.VerifyOptions{Roots: roots, Intermediates: between, DNSName: name, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	now := time.Now
	if k.Time != nil {
		now = k.Time
	}
	o.CurrentTime = certtime.NotBefore(now(), shown)
	if _, err := shown[0].Verify(o); err != nil {
		return "", fmt.Errorf("%w: %w", ErrUntrusted, err)
	}
	if name == "localhost" { // every node may sign this name
		return "", fmt.Errorf("%w: it calls itself localhost", ErrUntrusted)
	}
	return name, nil
}
