package server

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"net/netip"
	"sync"
	"time"

	"ringo/api/keys"
)

// tlsConfig accepts clients with a certificate of the installation, and clients without one, which
// can log in.
func (s *Server) tlsConfig() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		GetConfigForClient: func(h *tls.ClientHelloInfo) (*tls.Config, error) { // since keys rotate
			s.conns.noteHello(h.Conn)
			setBackground(h.Conn, true)
			if challenge := s.control.ACME.ChallengeConfig(h); challenge != nil {
				return challenge, nil // net/http serves no request on a connection with this ALPN protocol
			}
			k := s.control.Users.Keys()
			return &tls.Config{
				MinVersion:             tls.VersionTLS13,
				NextProtos:             []string{"http/1.1"},
				ClientAuth:             tls.VerifyClientCertIfGiven,
				ClientCAs:              k.Trust().Pool(),
				GetCertificate:         s.certs.get,
				SessionTicketsDisabled: true, // one thing less to parse
				Time:                   func() time.Time { return s.timeForClients(k) },
			}, nil
		},
	}
}

// timeForClients returns the time at which clients' certificates are checked. A node whose clock was reset would otherwise
// refuse the requests of younger members.
func (s *Server) timeForClients(k *keys.Node) time.Time {
	now := k.Now()
	if m := s.cfg.Cluster; m != nil && m.NewestKeys().After(now) {
		return m.NewestKeys()
	}
	return now
}

// certificates caches the certificates that the node has signed for its own addresses.
type certificates struct {
	present func() *keys.Node
	own     ownCertificates

	mu     sync.Mutex
	signer *keys.Pair // signed the certificates in made
	made   map[netip.Addr]*tls.Certificate
}

const (
	// certificateTime is their validity. Browsers accept at most 825 days.
	certificateTime = 365 * 24 * time.Hour
	// pastTime backdates them, for clients whose clocks are behind.
	pastTime        = 30 * 24 * time.Hour
	maxCertificates = 64
)

// get gives a certificate for the address that the client has reached.
func (c *certificates) get(h *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if own := c.own.find(h); own != nil {
		return own, nil
	}
	local, _ := netip.ParseAddrPort(h.Conn.LocalAddr().String())
	ip := local.Addr().Unmap().WithZone("")
	c.mu.Lock()
	defer c.mu.Unlock()
	k := c.present()
	if k.Pair != c.signer {
		c.signer, c.made = k.Pair, nil
	}
	now := k.Now()
	if have := c.made[ip]; have != nil && now.Before(have.Leaf.NotAfter.Add(-certificateTime/2)) {
		return have, nil
	}
	made, err := signFor(k, ip, now)
	if err != nil {
		return nil, err
	}
	if c.made == nil || len(c.made) >= maxCertificates {
		c.made = map[netip.Addr]*tls.Certificate{}
	}
	c.made[ip] = made
	return made, nil
}

// signFor issues a certificate for the node's name, an address, and localhost, from which a port may
// be forwarded to the node.
func signFor(k *keys.Node, ip netip.Addr, now time.Time) (*tls.Certificate, error) {
	from := now.Add(-pastTime)
	if made := k.Pair.Certificate.NotBefore; from.Before(made) {
		from = made
	}
	p, err := keys.Sign(k.Pair, &x509.Certificate{
		Subject:     pkix.Name{Organization: []string{"Ringo"}, CommonName: k.Name},
		NotBefore:   from,
		NotAfter:    now.Add(certificateTime),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		DNSNames:    []string{k.Name, "localhost"},
		IPAddresses: []net.IP{ip.AsSlice(), net.IPv4(127, 0, 0, 1), net.IPv6loopback},
	})
	if err != nil {
		return nil, err
	}
	return &tls.Certificate{
		Certificate: [][]byte{p.Certificate.Raw, k.Pair.Certificate.Raw},
		PrivateKey:  p.Key, Leaf: p.Certificate,
	}, nil
}
