package acmecert

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/acme"
	"golang.org/x/net/netutil"

	"ringo/api/v1"
	"ringo/internal/panics"
)

// The limits of the server for http-01.
const (
	httpConnections = 32
	httpTimeout     = 5 * time.Second
)

// issue runs one order, and returns the chain and its new key in PEM format.
func (m *Manager) issue(ctx context.Context, c *acme.Client, o v1.ACMEOrder) (string, error) {
	placed, err := c.AuthorizeOrder(ctx, acme.DomainIDs(o.Names...))
	if err != nil {
		return "", err
	}
	for _, url := range placed.AuthzURLs {
		if err := m.authorize(ctx, c, url, o); err != nil {
			return "", err
		}
	}
	if _, err := c.WaitOrder(ctx, placed.URI); err != nil {
		return "", err
	}
	key, der, err := newKey()
	if err != nil {
		return "", err
	}
	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{DNSNames: o.Names}, key)
	if err != nil {
		return "", err
	}
	chain, err := finalize(ctx, c, placed, request)
	if err != nil {
		return "", err
	}
	var text []byte
	for _, one := range chain {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: one})...)
	}
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der})...)
	return string(text), checkIssued(text, o.Names)
}

func finalize(ctx context.Context, c *acme.Client, o *acme.Order, request []byte) ([][]byte, error) {
	chain, _, err := c.CreateOrderCert(ctx, o.FinalizeURL, request, true)
	if err != nil {
		// The library polls the URL in the response's Location header, which a CA may omit. Poll the order's own
		// URL instead.
		if done, _ := c.WaitOrder(ctx, o.URI); done != nil && done.CertURL != "" {
			return c.FetchCert(ctx, done.CertURL, true)
		}
	}
	return chain, err
}

// checkIssued rejects a certificate whose names differ from the ordered ones. Installing it could replace another
// host's certificate.
func checkIssued(text []byte, names []string) error {
	pair, err := tls.X509KeyPair(text, text)
	if err == nil && !slices.Equal(slices.Sorted(slices.Values(pair.Leaf.DNSNames)), slices.Sorted(slices.Values(names))) {
		return fmt.Errorf("it has issued a certificate for other names: %s", strings.Join(pair.Leaf.DNSNames, ", "))
	}
	return err
}

// authorize proves to the CA that this node controls one name. It does nothing if an earlier proof is still valid.
func (m *Manager) authorize(ctx context.Context, c *acme.Client, url string, o v1.ACMEOrder) error {
	a, err := c.GetAuthorization(ctx, url)
	if err != nil || a.Status == acme.StatusValid {
		return err
	}
	name := a.Identifier.Value
	i := slices.IndexFunc(a.Challenges, func(x *acme.Challenge) bool { return x.Type == o.Challenge })
	if i < 0 || !slices.Contains(o.Names, name) {
		return fmt.Errorf("it offers no challenge %s for the ordered names", o.Challenge)
	}
	respond := m.respondByTLS
	if o.Challenge == v1.ChallengeHTTP {
		respond = m.respondByHTTP
	}
	stop, err := respond(c, name, a.Challenges[i].Token)
	if err != nil {
		return err
	}
	defer stop()
	if _, err = c.Accept(ctx, a.Challenges[i]); err == nil {
		_, err = c.WaitAuthorization(ctx, url)
	}
	if refusal, ok := errors.AsType[*acme.AuthorizationError](err); ok && len(refusal.Errors) > 0 {
		return fmt.Errorf("it cannot validate %s by %s: %w", name, o.Challenge, refusal.Errors[0])
	}
	return err
}

// tlsResponse is the answer to a pending tls-alpn-01 challenge.
type tlsResponse struct {
	name        string
	certificate tls.Certificate
}

func (m *Manager) respondByTLS(c *acme.Client, name, token string) (stop func(), err error) {
	certificate, err := c.TLSALPN01ChallengeCert(token, name)
	if err != nil {
		return nil, err
	}
	m.response.Store(&tlsResponse{name, certificate})
	return func() { m.response.Store(nil) }, nil
}

// ChallengeConfig returns the TLS configuration that answers the pending tls-alpn-01 challenge. It returns nil if
// h is any other handshake.
func (m *Manager) ChallengeConfig(h *tls.ClientHelloInfo) *tls.Config {
	r, protocols := m.response.Load(), []string{acme.ALPNProto}
	if r == nil || !slices.Equal(h.SupportedProtos, protocols) || !strings.EqualFold(h.ServerName, r.name) {
		return nil
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: protocols, Certificates: []tls.Certificate{r.certificate}, SessionTicketsDisabled: true}
}

// respondByHTTP serves the answer to an http-01 challenge on port 80, until the caller calls stop.
func (m *Manager) respondByHTTP(c *acme.Client, _, token string) (stop func(), err error) {
	response, err := c.HTTP01ChallengeResponse(token)
	if err != nil {
		return nil, err
	}
	l, err := m.ListenHTTP()
	if err != nil {
		return nil, err
	}
	s := &http.Server{
		ReadTimeout: httpTimeout, WriteTimeout: httpTimeout, MaxHeaderBytes: 4 << 10, ErrorLog: log.New(io.Discard, "", 0),
		Handler: http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			if q.URL.Path != c.HTTP01ChallengePath(token) {
				http.NotFound(w, q)
				return
			}
			w.Header().Set("Content-Type", "application/octet-stream")
			_, _ = io.WriteString(w, response) // the CA reports a failure
		}),
	}
	s.SetKeepAlivesEnabled(false)
	done := make(chan error)
	panics.Go(func() {
		done <- panics.Catch(func() error { return s.Serve(netutil.LimitListener(l, httpConnections)) })
	})
	return func() {
		_ = s.Close()
		<-done
	}, nil
}
