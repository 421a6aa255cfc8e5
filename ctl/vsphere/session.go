package vsphere

import (
	"bytes"
	"context"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/vmware/govmomi/fault"
	"github.com/vmware/govmomi/property"
	"github.com/vmware/govmomi/session"
	"github.com/vmware/govmomi/vim25"
	"github.com/vmware/govmomi/vim25/soap"
	"github.com/vmware/govmomi/vim25/types"

	"ringo/internal/certfile"
	"ringo/internal/limits"
)

const (
	// callTime limits a call of the server's API.
	callTime = 2 * time.Minute
	// maxTimeouts is after how many calls in a row without an answer the server is given up.
	maxTimeouts = 3
)

// Config says how to reach a server.
type Config struct {
	Host           string
	User, Password string
	CA             []byte // a file of certificates; without it and Thumbprint, the system's authorities count
	Thumbprint     string // SHA-256 or SHA-1 of the server's certificate
	// Stall is how long a download may bring nothing, and Retry the first wait before it is repeated. 0 is the default.
	Stall, Retry time.Duration
}

// Session is a login at a server. It logs in again when the server has ended it.
type Session struct {
	config    Config
	soap      *soap.Client
	client    *vim25.Client
	inventory map[types.ManagedObjectReference]entity

	local, remote netip.Addr // the ends of the first connection

	callTime    time.Duration
	answerBytes int64 // limits the answers to one call

	mu       sync.Mutex // guards the rest
	timeouts int
	ended    error // why no more calls are made
}

// Connect verifies the server's certificate, and logs in.
func Connect(ctx context.Context, c Config) (*Session, error) {
	if c.Stall == 0 {
		c.Stall = time.Minute
	}
	if c.Retry == 0 {
		c.Retry = time.Second
	}
	trust, err := c.tls()
	if err != nil {
		return nil, err
	}
	s := &Session{config: c, soap: soap.NewClient(&url.URL{Scheme: "https", Host: c.Host, Path: vim25.Path}, false)}
	s.callTime, s.answerBytes = callTime, limits.VSphereAnswer
	t := s.soap.DefaultTransport()
	s.soap.Transport = boundedTransport{t}
	t.TLSClientConfig, t.DialTLSContext, t.DisableCompression = trust, nil, true
	// A redirect would take the password or the session elsewhere.
	s.soap.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	ctx, cancel := s.bound(ctx, callTime)
	defer cancel()
	if s.client, err = vim25.NewClient(s.traceAddresses(ctx), s.soap); err == nil {
		err = s.login(ctx)
	}
	if failed, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		err = fmt.Errorf("its certificate is not trusted: %v; give its authority with --source-ca FILE, or compare its thumbprint with the one that the server's console shows, and give --thumbprint %s",
			failed.Err, soap.ThumbprintSHA256(failed.UnverifiedCertificates[0]))
	}
	if err != nil {
		t.CloseIdleConnections()
		return nil, fmt.Errorf("%s: %w", c.Host, err)
	}
	return s, nil
}

func (c Config) tls() (*tls.Config, error) {
	trust := &tls.Config{}
	if c.CA != nil {
		text, err := certfile.Read(c.CA)
		if err != nil {
			return nil, fmt.Errorf("the file of --source-ca: %w", err)
		}
		trust.RootCAs = x509.NewCertPool()
		trust.RootCAs.AppendCertsFromPEM([]byte(text))
	}
	if c.Thumbprint == "" {
		return trust, nil
	}
	want, err := hex.DecodeString(strings.NewReplacer(":", "", " ", "").Replace(c.Thumbprint))
	if err != nil || len(want) != sha256.Size && len(want) != sha1.Size {
		return nil, errors.New("a thumbprint is the SHA-256 or SHA-1 of a certificate, in hexadecimal")
	}
	trust.InsecureSkipVerify = true // the thumbprint takes the place of the authority and the name
	trust.VerifyConnection = func(state tls.ConnectionState) error {
		leaf := state.PeerCertificates[0]
		if long, short := sha256.Sum256(leaf.Raw), sha1.Sum(leaf.Raw); !bytes.Equal(want, long[:]) && !bytes.Equal(want, short[:]) {
			return fmt.Errorf("its certificate has the thumbprint %s, not the one that was given", soap.ThumbprintSHA256(leaf))
		}
		return nil
	}
	return trust, nil
}

func (s *Session) login(ctx context.Context) error {
	if err := s.end(nil); err != nil {
		return err
	}
	err := session.NewManager(s.client).Login(ctx, url.UserPassword(s.config.User, s.config.Password))
	switch {
	case err == nil:
		return nil
	case fault.Is(err, &types.InvalidLogin{}): // further tries could lock the account
		return s.end(fmt.Errorf("wrong user name or password for %.80q", s.config.User))
	case s.config.Password != "" && strings.Contains(err.Error(), s.config.Password):
		return errors.New("the login has failed, with an answer that repeats the password")
	}
	return fmt.Errorf("login: %w", err)
}

// end refuses all further calls for a reason, unless that is nil. It returns the reason in force.
func (s *Session) end(why error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended == nil {
		s.ended = why
	}
	return s.ended
}

// call limits the time of f and its answers, and repeats it after a login if the session has expired.
func (s *Session) call(outer context.Context, f func(context.Context) error) error {
	if err := s.end(nil); err != nil {
		return err
	}
	ctx, cancel := s.bound(outer, s.callTime)
	defer cancel()
	err := f(ctx)
	if fault.Is(err, &types.NotAuthenticated{}) {
		if err = s.login(ctx); err == nil {
			err = f(ctx)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil || ctx.Err() == nil || outer.Err() != nil {
		s.timeouts = 0
		return err
	}
	err = fmt.Errorf("%s has not answered within %v", s.config.Host, s.callTime)
	if s.timeouts++; s.timeouts == maxTimeouts {
		s.ended = err
	}
	return err
}

// retrieve reads properties of an object.
func (s *Session) retrieve(ctx context.Context, ref types.ManagedObjectReference, into any, properties ...string) error {
	return s.call(ctx, func(ctx context.Context) error {
		return property.DefaultCollector(s.client).RetrieveOne(ctx, ref, properties, into)
	})
}

// Close logs out.
func (s *Session) Close() {
	ctx, cancel := s.bound(context.Background(), 5*time.Second)
	defer cancel()
	_ = session.NewManager(s.client).Logout(ctx) // otherwise the session expires
	s.soap.CloseIdleConnections()
}

// isValid reports whether the server still knows the session.
func (s *Session) isValid(ctx context.Context) (bool, error) {
	user, err := session.NewManager(s.client).UserSession(ctx)
	return user != nil, err
}
