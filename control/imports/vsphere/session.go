package vsphere

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringo/control/outbound"
	"ringo/internal/certfile"
	"ringo/internal/lazyregexp"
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
	CA             []byte // a file of certificates; without it and Thumbprint, the public authorities count
	Thumbprint     string // SHA-256 or SHA-1 of the server's certificate
	// Stall is how long a download may bring nothing, and Retry the first wait before it is repeated. 0 is the default.
	Stall, Retry time.Duration
	AnswerBytes  int // limits an answer; 0 is limits.VSphereAnswer
	Dial         outbound.Dialer
	FindProxy    func(*http.Request) (*url.URL, error) // as in outbound.Config
}

// Session is a login at a server. It logs in again when the server has ended it.
type Session struct {
	config    Config
	transport *outbound.Transport
	cookie    atomic.Pointer[string]
	content   *element // the ServiceContent
	version   string   // of the API
	inventory map[ref]entity

	local, remote netip.Addr // the ends of the first connection

	callTime time.Duration

	mu       sync.Mutex // guards the rest
	timeouts int
	ended    error // if set, all further calls fail with it
}

// UntrustedError means that no trusted CA has signed the server's certificate.
type UntrustedError struct {
	Reason     error
	Thumbprint string
}

func (e *UntrustedError) Error() string {
	return fmt.Sprintf("its certificate is not trusted: %v; give its authority with --source-ca FILE, or compare its thumbprint with the one that the server's console shows, and give --thumbprint %s",
		e.Reason, e.Thumbprint)
}

// ErrLogin means that the server rejected the password. Retrying could lock the account.
var ErrLogin = errors.New("wrong user name or password")

var apiVersion = lazyregexp.New(`^\d{1,3}(\.\d{1,3}){1,4}$`)

// Connect verifies the server's certificate, and logs in.
func Connect(ctx context.Context, c Config) (*Session, error) {
	c.Stall, c.Retry, c.AnswerBytes = cmp.Or(c.Stall, time.Minute), cmp.Or(c.Retry, time.Second), cmp.Or(c.AnswerBytes, limits.VSphereAnswer)
	if !IsHost(c.Host) {
		return nil, errors.New("the server is not given as HOST or HOST:PORT")
	}
	reach, err := c.outbound()
	if err != nil {
		return nil, err
	}
	s := &Session{config: c, version: "6.0", callTime: callTime}
	s.transport = reach.Transport(s.origin())
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	answer, err := s.send(s.traceAddresses(ctx), ref{"ServiceInstance", "ServiceInstance"}, "RetrieveServiceContent")
	if err == nil {
		// Claim the server's own API version. Otherwise it omits newer properties, such as a TPM.
		if s.content = answer.get("returnval"); apiVersion.MatchString(s.content.str("about", "apiVersion")) {
			s.version = s.content.str("about", "apiVersion")
		}
		err = s.login(ctx)
	}
	if failed, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		err = &UntrustedError{failed.Err, thumbprint(failed.UnverifiedCertificates[0].Raw)}
	}
	if err != nil {
		s.transport.CloseIdleConnections()
		return nil, fmt.Errorf("%s: %w", c.Host, err)
	}
	return s, nil
}

func thumbprint(certificate []byte) string {
	return strings.ReplaceAll(fmt.Sprintf("% X", sha256.Sum256(certificate)), " ", ":")
}

func (c Config) outbound() (reach outbound.Config, err error) {
	reach = outbound.Config{Dial: c.Dial, FindProxy: c.FindProxy, Idle: 2 * callTime}
	if c.CA != nil {
		if reach.CA, err = certfile.Read(c.CA); err != nil {
			return reach, fmt.Errorf("the file of --source-ca: %w", err)
		}
	}
	if c.Thumbprint == "" {
		return reach, nil
	}
	want, err := hex.DecodeString(strings.NewReplacer(":", "", " ", "").Replace(c.Thumbprint))
	if err != nil || len(want) != sha256.Size && len(want) != sha1.Size {
		return reach, errors.New("a thumbprint is the SHA-256 or SHA-1 of a certificate, in hexadecimal")
	}
	reach.Pin = func(leaf []byte) error {
		if long, short := sha256.Sum256(leaf), sha1.Sum(leaf); !bytes.Equal(want, long[:]) && !bytes.Equal(want, short[:]) {
			return fmt.Errorf("its certificate has the thumbprint %s, not the one that was given", thumbprint(leaf))
		}
		return nil
	}
	return reach, nil
}

func (s *Session) login(ctx context.Context) error {
	if err := s.end(nil); err != nil {
		return err
	}
	_, err := s.send(ctx, s.content.ref("sessionManager"), "Login", value("userName", s.config.User), value("password", s.config.Password))
	switch {
	case err == nil:
		return nil
	case isFault(err, "InvalidLogin"):
		return s.end(fmt.Errorf("%w for %.80q", ErrLogin, s.config.User))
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

// call runs f with a time limit. If the session has expired, it logs in and runs f again. After maxTimeouts
// consecutive timeouts, the session makes no more calls.
func (s *Session) call(outer context.Context, f func(context.Context) error) error {
	if err := s.end(nil); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(outer, s.callTime)
	defer cancel()
	err := f(ctx)
	if isFault(err, "NotAuthenticated") {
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
	s.timeouts++
	if s.timeouts == maxTimeouts {
		s.ended = err
	}
	return err
}

// Close logs out.
func (s *Session) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	_, _ = s.send(ctx, s.content.ref("sessionManager"), "Logout") // otherwise the session expires
	s.transport.CloseIdleConnections()
}

// isValid reports whether the server still knows the session.
func (s *Session) isValid(ctx context.Context) (bool, error) {
	p, err := s.properties(ctx, s.content.ref("sessionManager"), "currentSession")
	if isFault(err, "NotAuthenticated") {
		return false, nil
	}
	return p.get("currentSession") != nil, err
}

// pause waits between two polls. looks is the number of polls so far; the delay doubles with each, up to
// Config.Retry.
func (s *Session) pause(ctx context.Context, looks int) error {
	return sleep(ctx, s.config.Retry>>max(0, 6-looks))
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
