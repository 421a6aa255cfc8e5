package certrequest

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/internal/oplock"
	"ringo/internal/release"
	"ringo/node/store"
)

// maxInstalled bounds what the certificates take of the node's record.
const maxInstalled = 8

// Store keeps a text on this node alone.
type Store interface {
	OwnKeys() string
	SetOwnKeys(string) error
	Level() release.Level
}

// Manager has a node's request, and the certificates that have answered earlier ones. It is safe for concurrent use.
type Manager struct {
	Self    string
	Store   Store
	Changed func() // called after each change

	changing oplock.Mutex
	parsed   atomic.Pointer[record] // each TLS handshake reads it
}

// record is the stored text, in JSON.
type record struct {
	Pending   *pending           `json:"pending,omitempty"`
	Installed []keys.Certificate `json:"installed,omitempty"`

	text string
	err  error // why text cannot be read
}

func (m *Manager) current() *record {
	text := m.Store.OwnKeys()
	if r := m.parsed.Load(); r != nil && r.text == text {
		return r
	}
	r := &record{text: text}
	if text != "" {
		r.err = json.Unmarshal([]byte(text), r)
	}
	m.parsed.Store(r)
	return r
}

// change stores what f makes of a copy of the record.
func (m *Manager) change(f func(*record) error) error {
	m.changing.Lock()
	defer m.changing.Unlock()
	r := *m.current()
	if r.err != nil {
		return fmt.Errorf("the node's own keys cannot be read: %w", r.err)
	}
	r.Installed = slices.Clone(r.Installed)
	if err := f(&r); err != nil {
		return err
	}
	var text []byte
	if r.Pending != nil || len(r.Installed) > 0 {
		text, _ = json.Marshal(r) // its time was made here, or read from JSON
	}
	err := m.Store.SetOwnKeys(string(text))
	if errors.Is(err, store.ErrStateless) {
		return errcode.Conflict.New("the node has no node.state, so it would lose the key at its next restart", "install the node first")
	}
	m.Changed()
	return err
}

// Request makes a key and a request.
func (m *Manager) Request(n v1.NewCertificateRequest) (v1.CertificateRequest, error) {
	t, err := template(n)
	if err == nil {
		err = m.Store.Level().Require(release.Level05, "a certificate request")
	}
	if err != nil {
		return v1.CertificateRequest{}, err
	}
	var made *pending
	err = m.change(func(r *record) (err error) {
		if r.Pending != nil && !n.Replace {
			found := "node " + m.Self + " has a pending request, whose certificate a new key would make useless"
			return errcode.Exists.New(found, "install that certificate, or replace or cancel the request")
		}
		made, err = newPending(t, n.Key)
		r.Pending = made
		return err
	})
	if err != nil {
		return v1.CertificateRequest{}, err
	}
	return made.describe(m.Self)
}

func (m *Manager) noRequest() error {
	return errcode.NotFound.Suggest("node "+m.Self+" has no pending certificate request", remedy.RequestCertificate)
}

// Pending returns the request that waits for its certificate.
func (m *Manager) Pending() (v1.CertificateRequest, error) {
	if p := m.current().Pending; p != nil {
		return p.describe(m.Self)
	}
	return v1.CertificateRequest{}, m.noRequest()
}

// Cancel discards the pending request and its key.
func (m *Manager) Cancel() error {
	return m.change(func(r *record) error {
		if r.Pending == nil {
			return m.noRequest()
		}
		r.Pending = nil
		return nil
	})
}

// Install ends the pending request with its certificate. That replaces an earlier one whose first host is the same.
func (m *Manager) Install(pem string) (installed v1.Certificate, err error) {
	err = m.change(func(r *record) error {
		if r.Pending == nil {
			return m.noRequest()
		}
		chain, err := r.Pending.chain(pem, m.Self)
		if err != nil {
			return err
		}
		made, err := keys.Directory{}.WithCertificate(chain+r.Pending.Key, time.Now())
		if err != nil {
			return fault.Field("pem", "%v", err)
		}
		c := made.Certificates[0]
		r.Pending = nil
		r.Installed = append(without(r.Installed, c.Name), c)
		if len(r.Installed) > maxInstalled {
			return errcode.Conflict.New(fmt.Sprintf("the node has %d certificates of its own already", maxInstalled), "delete one")
		}
		installed, err = m.describe(c)
		return err
	})
	return installed, err
}

func without(all []keys.Certificate, name string) []keys.Certificate {
	return slices.DeleteFunc(all, func(c keys.Certificate) bool { return c.Name == name })
}

// Installed returns the certificates with their keys. They must not be changed.
func (m *Manager) Installed() []keys.Certificate { return m.current().Installed }

// Has reports whether a certificate of a name is installed.
func (m *Manager) Has(name string) bool {
	return slices.ContainsFunc(m.Installed(), func(c keys.Certificate) bool { return c.Name == name })
}

// List describes the installed certificates.
func (m *Manager) List() (all []v1.Certificate) {
	for _, c := range m.Installed() {
		if x, err := m.describe(c); err == nil {
			all = append(all, x)
		}
	}
	return all
}

func (m *Manager) describe(c keys.Certificate) (v1.Certificate, error) {
	pair, err := c.Load()
	if err != nil {
		return v1.Certificate{}, err
	}
	return v1.Certificate{Name: c.Name, Hosts: keys.HostsOf(&pair), Issuer: pair.Leaf.Issuer.String(), Expires: pair.Leaf.NotAfter, Node: m.Self}, nil
}

// Remove deletes an installed certificate and its key.
func (m *Manager) Remove(name string) error {
	return m.change(func(r *record) error {
		r.Installed = without(r.Installed, name)
		return nil
	})
}
