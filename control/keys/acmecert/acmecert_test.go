package acmecert

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/control/replicated"
	"ringo/internal/release"
	"ringo/node/health"
	"ringo/node/log"
	"ringo/testkit/acmetest"
	"ringo/testkit/tier"
)

// memory stands in for node.state and the users' directory.
type memory struct{ node *keys.Node }

func (*memory) SetTables([]byte)   {}
func (*memory) Flush() error       { return nil }
func (*memory) Capacity() uint64   { return 1 << 20 }
func (m *memory) Keys() *keys.Node { return m.node }

func (m *memory) SetCertificate(_ context.Context, pem string) (name string, done v1.AccessChange, err error) {
	change, err := m.node.WithCertificate(pem, time.Now())
	if err == nil {
		m.node, name = m.node.With(change), change.Certificates[0].Name
	}
	return name, done, err
}

func (m *memory) RemoveCertificate(_ context.Context, name string) (v1.AccessChange, error) {
	m.node = m.node.With(m.node.WithoutCertificate(name))
	return v1.AccessChange{}, nil
}

func noRoute(context.Context, string, string) (net.Conn, error) { return nil, errors.New("no route") }

// newManager returns one that reaches no server.
func newManager(t *testing.T) *Manager {
	folder, err := keys.Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	store := &memory{}
	store.node, err = folder.Node("a")
	require.NoError(t, err)
	tables, err := replicated.Open(replicated.Config{Node: "a", Storage: store, Members: func() []string { return nil }}, nil)
	require.NoError(t, err)
	return &Manager{Self: "a", Table: tables.Table("acme"), Certificates: store, Log: log.New().Source(), Dial: noRoute, Level: func() release.Level { return release.Newest }}
}

func TestRenewalByHTTP(t *testing.T) {
	tier.Long(t)
	m, ctx, port80 := newManager(t), t.Context(), acmetest.FreeAddress(t)
	ca := acmetest.New(t, "../../../build", acmetest.Options{Target: port80, EAB: true})
	m.Dial, m.ListenHTTP = nil, func() (net.Listener, error) { return net.Listen("tcp", port80) }
	asked := v1.NewACMEAccount{Directory: ca.Directory, CA: ca.CA, AcceptTerms: true}
	_, err := m.Register(ctx, asked)
	require.ErrorContains(t, err, "requires external account binding")
	asked.EABKeyID, asked.EABKey = acmetest.EABKeyID, acmetest.EABKey
	_, err = m.Register(ctx, asked)
	require.NoError(t, err)
	_, err = m.obtain(ctx, v1.ACMEOrder{Names: []string{"a.ringo.test", "www.ringo.test"}, Challenge: v1.ChallengeHTTP})
	require.NoError(t, err)

	first, c := m.Certificates.Keys().Certificates, m.certificate()
	require.InEpsilon(t, 2.0/3, time.Until(c.Renews).Hours()/time.Until(c.Expires).Hours(), 0.01)
	m.renewIfDue(ctx, c.Renews.Add(-time.Second))
	require.Equal(t, first, m.Certificates.Keys().Certificates)

	m.Dial = noRoute
	m.renewIfDue(ctx, c.Renews)
	require.Equal(t, health.Warning, m.Problems()[0].Severity)
	require.Equal(t, first, m.Certificates.Keys().Certificates)

	m.Dial = nil
	m.renewIfDue(ctx, c.Renews.Add(minInterval))
	require.Empty(t, m.Problems())
	require.NotEqual(t, first, m.Certificates.Keys().Certificates)

	m.ListenHTTP = func() (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") }
	_, err = m.obtain(ctx, v1.ACMEOrder{Names: []string{"b.ringo.test"}, Challenge: v1.ChallengeHTTP})
	require.ErrorContains(t, err, "cannot validate b.ringo.test by http-01")
	require.Equal(t, c.Names, m.certificate().Names)
}

func TestFailedRenewalsBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, attempts := newManager(t), make(chan bool, 2000)
		m.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			attempts <- true
			return noRoute(ctx, network, address)
		}
		_, key, err := newKey()
		require.NoError(t, err)
		text, _ := json.Marshal(map[string]any{"directory": "https://ca.test/", "url": "https://ca.test/1", "key": key})
		require.NoError(t, m.Table.SetLater("account", text))
		require.NoError(t, m.Table.SetLater("node/a", []byte(`{"names":["a.test"],"challenge":"http-01","certificate":"a.test","issued":"1999-10-01T00:00:00Z"}`)))
		ctx, cancel := context.WithTimeout(t.Context(), 24*time.Hour)
		defer cancel()
		m.Run(ctx)
		require.Len(t, attempts, 9)
		require.Contains(t, m.Problems()[0].Text, "its renewal fails: ACME server ca.test: ")
		require.Equal(t, health.Critical, m.Problems()[0].Severity)
		require.NotEmpty(t, m.Forget(t.Context(), "a.test"))
		require.Empty(t, m.Problems())
	})
}

func TestRefusals(t *testing.T) {
	const directory = "https://ca.test/"
	m := newManager(t)
	for field, x := range map[string]v1.NewACMEAccount{
		"directory":  {Directory: "http://ca.test/"},
		"proxy":      {Directory: directory, Proxy: "proxy:3128"},
		"ca":         {Directory: directory, CA: "ca.pem"},
		"email":      {Directory: directory, Email: "Ann <ann@example.org>"},
		"eab-key":    {Directory: directory, EABKeyID: "1", EABKey: "?"},
		"eab-key-id": {Directory: directory, EABKey: "abcd"},
	} {
		_, err := m.Register(t.Context(), x)
		require.ErrorContains(t, err, field+": ")
	}
	m.Level = func() release.Level { return release.Level03 }
	_, err := m.Register(t.Context(), v1.NewACMEAccount{Directory: directory})
	require.ErrorIs(t, err, release.ErrNotFinal)

	require.NoError(t, m.Table.SetLater("node/b", []byte(`{"names":["b.test"]}`)))
	for _, names := range [][]string{nil, {""}, {"*.a.test"}, {"192.0.2.1"}, {"a.test", "B.test."}} {
		_, err := m.Order("ann", v1.ACMEOrder{Names: names})
		require.ErrorContains(t, err, "names: ")
	}
	_, err = m.Order("ann", v1.ACMEOrder{Names: []string{"a.test"}})
	require.ErrorContains(t, err, "no ACME account")
}
