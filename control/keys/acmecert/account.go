package acmecert

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/mail"
	"net/url"
	"strings"
	"time"

	"golang.org/x/crypto/acme"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/outbound"
	"ringo/control/replicated"
	"ringo/internal/certfile"
	"ringo/internal/limits"
	"ringo/internal/release"
)

const (
	accountKey     = "account"
	accountTimeout = 25 * time.Second
	// maxResponse is the size limit of a response from the CA, in bytes. maxURL is the size limit of an account's
	// URL.
	maxResponse = 32 << 10
	maxURL      = 1024
	// maxRetries is how often a request is retried, for example after a rejected nonce.
	maxRetries = 5
)

// account is the cluster's ACME account. It is stored as JSON.
type account struct {
	v1.ACMEAccount
	CA    string `json:"ca,omitempty"`
	Proxy string `json:"proxy,omitempty"`
	Key   []byte `json:"key"` // SEC 1
}

func (m *Manager) account() (account, error) {
	a, ok := replicated.Decode[account](m.Table, accountKey)
	if !ok {
		return a, errcode.NotFound.Suggest("there is no ACME account", remedy.RegisterACME)
	}
	return a, nil
}

// connect calls f with an ACME client that can reach only the server of the account's directory. It rewords the
// server's errors for the user.
func (m *Manager) connect(a account, f func(*acme.Client) error) error {
	directory, err := url.Parse(a.Directory)
	if err != nil {
		return err
	}
	key, err := x509.ParseECPrivateKey(a.Key)
	if err != nil {
		return err
	}
	transport := outbound.Config{Dial: m.Dial, CA: a.CA, Proxy: a.Proxy}.Transport(directory)
	defer transport.CloseIdleConnections()
	err = f(&acme.Client{
		Key: key, KID: acme.KeyID(a.URL), DirectoryURL: a.Directory, UserAgent: "Ringo",
		HTTPClient: &http.Client{Transport: boundedTransport{transport}}, RetryBackoff: backoff,
	})
	if err == nil || fault.HasCode(err) || errors.Is(err, context.Canceled) {
		return err
	}
	text := "ACME server " + directory.Host + ": " + fault.Text(strings.TrimSpace(certfile.Explain(err).Error()))
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		return errcode.PeerFailed.Suggest(text, remedy.GiveRootCertificate)
	}
	return errcode.PeerFailed.New(text, "")
}

// backoff returns the delay before retry n, or 0 to give up. It gives up at once on a rate limit, because rate
// limits last for hours.
func backoff(n int, _ *http.Request, a *http.Response) time.Duration {
	if n > maxRetries || a != nil && a.StatusCode == http.StatusTooManyRequests {
		return 0
	}
	return 100 * time.Millisecond << n
}

type boundedTransport struct{ http.RoundTripper }

func (t boundedTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	a, err := t.RoundTripper.RoundTrip(q)
	if err == nil {
		a.Body = http.MaxBytesReader(nil, a.Body, maxResponse)
	}
	return a, err
}

func newKey() (*ecdsa.PrivateKey, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalECPrivateKey(key)
	return key, der, err
}

// checkAccount validates a request, and returns the account to register with the CA.
func checkAccount(x v1.NewACMEAccount) (*acme.Account, error) {
	if u, err := url.Parse(x.Directory); err != nil || u.Scheme != "https" || u.Hostname() == "" || u.User != nil {
		return nil, fault.Field("directory", "expected a URL such as https://ca.example.org/acme/directory")
	}
	if u, err := url.Parse(x.Proxy); x.Proxy != "" && (err != nil || u.Scheme != "http" || u.Hostname() == "" || u.User != nil) {
		return nil, fault.Field("proxy", "expected http://HOST:PORT")
	}
	if err := certfile.Check(x.CA); x.CA != "" && err != nil {
		return nil, fault.Field("ca", "%v", err)
	}
	asked := &acme.Account{}
	if x.Email != "" {
		if a, err := mail.ParseAddress(x.Email); err != nil || a.Address != x.Email {
			return nil, fault.Field("email", "found %s, expected an address such as admin@example.org", limits.Quote(x.Email))
		}
		asked.Contact = []string{"mailto:" + x.Email}
	}
	switch key, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(x.EABKey, "=")); {
	case x.EABKeyID == "" && x.EABKey == "":
	case x.EABKeyID == "":
		return nil, fault.Field("eab-key-id", "it is required with eab-key")
	case err != nil || len(key) == 0:
		return nil, fault.Field("eab-key", "expected the HMAC key in base64url")
	default:
		asked.ExternalAccountBinding = &acme.ExternalAccountBinding{KID: x.EABKeyID, Key: key}
	}
	return asked, nil
}

// Register creates an account, which all nodes use for their next orders.
func (m *Manager) Register(ctx context.Context, x v1.NewACMEAccount) (done v1.Applied, err error) {
	asked, err := checkAccount(x)
	if err != nil {
		return done, err
	}
	if err := m.Level().Require(release.Level04, "ACME"); err != nil {
		return done, err
	}
	a := account{Directory: x.Directory, Email: x.Email, CA: x.CA, Proxy: x.Proxy}
	if _, a.Key, err = newKey(); err != nil {
		return done, err
	}
	err = m.connect(a, func(c *acme.Client) (err error) {
		a.URL, err = register(ctx, c, asked, x.AcceptTerms)
		return err
	})
	if err != nil {
		return done, err
	}
	text, _ := json.Marshal(a) // it cannot fail
	done.Warnings, err = m.Table.Set(context.WithoutCancel(ctx), accountKey, text)
	return done, err
}

// register creates the account at the CA, and returns its URL.
func register(ctx context.Context, c *acme.Client, asked *acme.Account, accept bool) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, accountTimeout)
	defer cancel()
	switch d, err := c.Discover(ctx); {
	case err != nil:
		return "", err
	case d.Terms != "" && !accept:
		return "", fault.Field("accept-terms", "the CA requires agreement to its terms of service: %s", fault.Text(d.Terms))
	case d.ExternalAccountRequired && asked.ExternalAccountBinding == nil:
		return "", fault.Field("eab-key-id", "the CA requires external account binding")
	}
	made, err := c.Register(ctx, asked, acme.AcceptTOS)
	if err != nil {
		return "", err
	}
	if made.URI == "" || len(made.URI) > maxURL {
		return "", errors.New("its answer has no valid URL of the account")
	}
	return made.URI, nil
}

// Unregister deletes the account, even if the CA cannot be reached to deactivate it. The certificates stay
// installed, but are no longer renewed.
func (m *Manager) Unregister(ctx context.Context) (done v1.Applied, err error) {
	a, err := m.account()
	if err != nil {
		return done, err
	}
	ctx, cancel := context.WithTimeout(ctx, accountTimeout)
	defer cancel()
	if err := m.connect(a, func(c *acme.Client) error { return c.DeactivateReg(ctx) }); err != nil {
		done.Warnings = []string{"the account is deleted here, but not deactivated: " + fault.Summary(err)}
	}
	for key, o := range m.orders() {
		m.Table.DeleteLater(key)
		done.Warnings = append(done.Warnings, "the certificate for "+o.Certificate+" is not renewed any more")
	}
	done.Warnings = append(done.Warnings, m.Table.Delete(context.WithoutCancel(ctx), accountKey)...)
	return done, nil
}
