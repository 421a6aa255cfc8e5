package server_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
	"ringo/api/v1"
)

// signRequest signs a certificate request with a new CA. It returns the CA's certificate first, as some do.
func signRequest(t *testing.T, request string) (chain string, roots *x509.CertPool) {
	block, _ := pem.Decode([]byte(request))
	r, err := x509.ParseCertificateRequest(block.Bytes)
	require.NoError(t, err)
	require.NoError(t, r.CheckSignature())
	public, private, _ := ed25519.GenerateKey(nil)
	end := time.Now().AddDate(0, 0, 5)
	ca := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "CA"}, NotAfter: end, IsCA: true, BasicConstraintsValid: true}
	leaf := &x509.Certificate{SerialNumber: big.NewInt(2), Subject: r.Subject, DNSNames: r.DNSNames, NotAfter: end}
	roots = x509.NewCertPool()
	for i, c := range []*x509.Certificate{ca, leaf} {
		der, err := x509.CreateCertificate(rand.Reader, c, ca, []any{public, r.PublicKey}[i], private)
		require.NoError(t, err)
		chain += string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
		if i == 0 {
			roots.AppendCertsFromPEM([]byte(chain))
		}
	}
	return chain, roots
}

func TestACertificateRequestKeepsItsKeyOnTheNode(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s, ctx := &site{install(t).AddStateful("a"), t}, t.Context()
		asked := v1.NewCertificateRequest{Hosts: []string{"A.example.org", "192.0.2.5"}, Organization: "Example", Country: "de"}
		earlier, err := s.As("ann").Access().RequestCertificate(ctx, asked)
		require.NoError(t, err)
		require.Equal(t, "CN=a.example.org,O=Example,C=DE", earlier.Subject)
		_, err = s.As("ann").Access().RequestCertificate(ctx, asked)
		require.Equal(t, errcode.Exists, v1.CodeOf(err))
		asked.Replace = true
		request, err := s.As("ann").Access().RequestCertificate(ctx, asked)
		require.NoError(t, err)

		s.Boot(nil)
		access := s.As("ann").Access()
		kept, err := access.CertificateRequest(ctx)
		require.NoError(t, err)
		require.Equal(t, request, kept)
		outdated, _ := signRequest(t, earlier.PEM)
		for text, want := range map[string]string{outdated: "an earlier request", request.PEM: "no certificate", "hello": "no certificate in PEM"} {
			_, err = access.InstallCertificate(ctx, text)
			require.ErrorContains(t, err, want)
		}
		chain, roots := signRequest(t, request.PEM)
		installed, err := access.InstallCertificate(ctx, chain)
		require.NoError(t, err)
		require.Equal(t, "a", installed.Node)

		s.Boot(nil)
		access = s.As("ann").Access()
		handshake := func() error {
			conn, err := s.Network.Dial(ctx, "tcp", s.Address)
			require.NoError(t, err)
			defer conn.Close()
			return tls.Client(conn, &tls.Config{ServerName: "a.example.org", RootCAs: roots, NextProtos: []string{"http/1.1"}}).HandshakeContext(ctx)
		}
		require.NoError(t, handshake())
		require.Equal(t, []v1.Certificate{installed}, fetch[[]v1.Certificate](t, s.As("ann"), "/v1/certificates"))
		require.Contains(t, strings.Join(fetch[v1.Health](t, s.As("ann"), "/v1/health").Problems, "\n"), "its renewal needs a new request")
		own, err := s.Keys.Node("a")
		require.NoError(t, err)
		shared, err := s.Node.Config.Store().Access(own)
		require.NoError(t, err)
		require.Empty(t, shared.Certificates, "other nodes and the key folder get those")
		_, err = access.CertificateRequest(ctx)
		refused(t, http.StatusNotFound, err)

		succeeds(t)(access.RemoveCertificate(ctx, "a.example.org"))
		require.Error(t, handshake())
		require.Empty(t, s.Node.Config.Store().OwnKeys())
	})
}

func TestBadCertificateRequests(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("a"), t}
		for want, n := range map[string]v1.NewCertificateRequest{
			"hosts: found":      {Hosts: []string{"https://a.example.org"}},
			"country: found":    {Hosts: []string{"a"}, Country: "1"},
			"unit: expected":    {Hosts: []string{"a"}, Unit: "a\nb"},
			"has no node.state": {Hosts: []string{"a"}},
		} {
			_, err := s.As("ann").Access().RequestCertificate(t.Context(), n)
			require.ErrorContains(t, err, want)
		}
	})
}
