package acmecert

import (
	"cmp"
	"context"
	"encoding/json"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/acme"

	"ringo/api/errcode"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/outbound"
	"ringo/control/replicated"
	"ringo/control/task"
	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
	"ringo/internal/oplock"
	"ringo/internal/release"
	"ringo/node/log"
)

const (
	// orderPrefix, followed by a node's name, is the table key of that node's
	// order.
	orderPrefix  = "node/"
	orderTimeout = 5 * time.Minute
)

// Certificates stores the certificates that nodes present to browsers. users.Manager implements it.
type Certificates interface {
	Keys() *keys.Node
	SetCertificate(ctx context.Context, pem string) (name string, done v1.AccessChange, err error)
	RemoveCertificate(ctx context.Context, name string) (v1.AccessChange, error)
}

// Manager manages the cluster's ACME account, and orders and renews this node's certificate.
type Manager struct {
	Self         string
	Table        replicated.Table
	Certificates Certificates
	Tasks        *task.Manager
	Log          *log.Source
	Level        func() release.Level
	Dial         outbound.Dialer
	ListenHTTP   func() (net.Listener, error) // opens port 80

	ordering oplock.Mutex // held during an order
	response atomic.Pointer[tlsResponse]
	failure  atomic.Pointer[failure] // set if the last renewal failed
}

// order is a node's last successful order, which renewals repeat. It is stored as JSON.
type order struct {
	v1.ACMEOrder
	Certificate string    `json:"certificate"` // its name among the Certificates
	Issued      time.Time `json:"issued"`
}

// orders returns the orders of all nodes, by table key.
func (m *Manager) orders() map[string]order {
	all := map[string]order{}
	for key, text := range m.Table.All() {
		var o order
		if strings.HasPrefix(key, orderPrefix) && json.Unmarshal(text, &o) == nil {
			all[key] = o
		}
	}
	return all
}

func (m *Manager) ownOrder() (order, bool) {
	return replicated.Decode[order](m.Table, orderPrefix+m.Self)
}

// Status describes the account and this node's certificate.
func (m *Manager) Status() (x v1.ACME) {
	if a, err := m.account(); err == nil {
		x.Account = &a.ACMEAccount
	}
	x.Certificate = m.certificate()
	return x
}

// Renews reports whether any node renews the named certificate.
func (m *Manager) Renews(certificate string) bool {
	for _, o := range m.orders() {
		if o.Certificate == certificate {
			return true
		}
	}
	return false
}

// Forget stops renewing a certificate that a user has deleted or replaced. If it was being renewed, Forget returns
// a warning for the user.
func (m *Manager) Forget(ctx context.Context, certificate string) (warnings []string) {
	for key, o := range m.orders() {
		if o.Certificate == certificate {
			warnings = append(m.Table.Delete(context.WithoutCancel(ctx), key), "the certificate for "+certificate+" is not renewed by ACME any more")
		}
	}
	return warnings
}

// hostName matches a DNS name. It rejects wildcards and IP addresses, which need other challenges.
var hostName = lazyregexp.New(`^([a-z0-9]([a-z0-9-]*[a-z0-9])?\.)*[a-z]([a-z0-9-]*[a-z0-9])?$`)

// complete validates an order, and takes omitted fields from the node's last
// order.
func (m *Manager) complete(asked v1.ACMEOrder) (v1.ACMEOrder, error) {
	last, _ := m.ownOrder()
	o := v1.ACMEOrder{Challenge: cmp.Or(asked.Challenge, last.Challenge, v1.ChallengeTLSALPN)}
	if len(asked.Names) == 0 {
		asked.Names = last.Names
	}
	for _, name := range asked.Names {
		if name = strings.ToLower(strings.TrimSuffix(name, ".")); len(name) > 253 || !hostName.MatchString(name) {
			return o, fault.Field("names", "found %s, expected a DNS name such as node1.example.org; no wildcard or address", limits.Quote(name))
		}
		for key, other := range m.orders() {
			if node := strings.TrimPrefix(key, orderPrefix); node != m.Self && slices.Contains(other.Names, name) {
				return o, fault.Field("names", "node %s renews %s; ask that node, or delete the certificate %s first", node, name, other.Certificate)
			}
		}
		if !slices.Contains(o.Names, name) {
			o.Names = append(o.Names, name)
		}
	}
	if len(o.Names) == 0 {
		return o, fault.Field("names", "the first order needs the node's DNS names")
	}
	return o, nil
}

// Order starts a task that obtains a certificate for this node. If the task fails, the previous certificate stays
// installed and is still renewed.
func (m *Manager) Order(user string, asked v1.ACMEOrder) (*task.Task, error) {
	o, err := m.complete(asked)
	if err == nil {
		_, err = m.account()
	}
	if err != nil {
		return nil, err
	}
	return m.Tasks.OfVM("").Start(user, "order a certificate for "+o.Names[0], 0, func(ctx context.Context, t *task.Task) error {
		m.ordering.Lock()
		defer m.ordering.Unlock()
		warnings, err := m.obtain(ctx, o)
		if err == nil {
			t.SetResult(append(warnings, "the certificate for "+strings.Join(o.Names, ", ")+" is installed, and is renewed automatically")...)
		}
		return err
	})
}

// obtain orders a certificate, and installs it in place of the previous one. The caller holds m.ordering.
func (m *Manager) obtain(ctx context.Context, o v1.ACMEOrder) (warnings []string, err error) {
	a, err := m.account()
	if err != nil {
		return nil, err
	}
	last, had := m.ownOrder()
	var text string
	err = m.connect(a, func(c *acme.Client) (err error) {
		ctx, cancel := context.WithTimeout(ctx, orderTimeout)
		defer cancel()
		text, err = m.issue(ctx, c, o)
		return err
	})
	if err != nil {
		return nil, err
	}
	if _, has := m.ownOrder(); had && !has {
		return nil, errcode.Conflict.New("the certificate was deleted or replaced during the order", "")
	}
	ctx = context.WithoutCancel(ctx)
	name, done, err := m.Certificates.SetCertificate(ctx, text)
	if err != nil {
		return nil, err
	}
	record, _ := json.Marshal(order{o, name, time.Now().UTC()}) // it cannot fail
	if warnings, err = m.Table.Set(ctx, orderPrefix+m.Self, record); err != nil {
		return nil, err
	}
	if had && last.Certificate != name {
		_, _ = m.Certificates.RemoveCertificate(ctx, last.Certificate) // it may be gone
	}
	m.failure.Store(nil)
	m.Log.Logf(log.LevelInfo, "ACME: a new certificate for %s is installed", strings.Join(o.Names, ", "))
	return slices.Compact(slices.Sorted(slices.Values(append(warnings, done.Warnings...)))), nil
}
