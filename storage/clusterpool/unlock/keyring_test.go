package unlock_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/catalog"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/unlock"
	"ringo/storage/crypt/poolkey"
	"ringo/testkit/tangtest"
)

const recoveryKey = "APGXR6V-16N5GFB-MR9Q4JB-B4HMME2-W94GD4V-3J831VW-6WT3QTS-5E3NJ77"

// fixedLog has one state, and takes no changes.
type fixedLog struct {
	catalog.Log
	state *catalog.State
}

func (l fixedLog) State() (*catalog.State, <-chan struct{}) { return l.state, nil }

// golden is what node a has stored, and the changes that have made the pool p.
type golden struct {
	Vault   json.RawMessage
	Changes []catalog.Change
	TangKey json.RawMessage // of the server, with its private part
}

func readGolden(t *testing.T) (g golden) {
	text, err := os.ReadFile("testdata/methods-1.json")
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &g))
	return g
}

// keyring returns node a's keyring, and the pool with only the methods of one kind.
func (g golden) keyring(t *testing.T, kind catalog.UnlockKind, sources unlock.Sources) (*unlock.Keyring, *catalog.Pool) {
	s := catalog.New()
	for _, c := range g.Changes {
		if c.EditUnlock == nil || c.EditUnlock.Add.Kind == kind {
			require.NoError(t, s.Apply(&c))
		}
	}
	store := &pooltest.KeyStore{}
	require.NoError(t, store.SetPoolSecrets(g.Vault))
	sources.Vault = unlock.NewVault(store)
	quiet := func(string, ...any) {}
	return unlock.New(unlock.Env{Sources: sources, Node: "a", Catalog: 7, Log: fixedLog{state: s}, Infof: quiet, Warnf: quiet}), s.Pools["p"]
}

// awaitKey runs a keyring for one attempt.
func awaitKey(t *testing.T, r *unlock.Keyring, p *catalog.Pool) *poolkey.Key {
	done := make(chan struct{})
	t.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		r.Run(t.Context())
	}()
	return r.Await(t.Context(), p.KeyID())
}

func TestGoldenMethods(t *testing.T) {
	g := readGolden(t)
	r, p := g.keyring(t, catalog.BootDisk, unlock.Sources{})
	require.NotNil(t, awaitKey(t, r, p))
	_, p = g.keyring(t, catalog.Passphrase, unlock.Sources{})
	for _, secret := range []string{"correct horse", recoveryKey} {
		_, err := unlock.Open(p, secret)
		require.NoError(t, err)
	}
}

func TestGoldenTangBinding(t *testing.T) {
	g, server := readGolden(t), tangtest.New(t, "../../../build")
	server.AddHidden(g.TangKey)
	address, err := url.Parse(server.Listen())
	require.NoError(t, err)
	client := &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, address.Host)
	}}}
	r, p := g.keyring(t, catalog.Tang, unlock.Sources{Client: func(*url.URL) *http.Client { return client }})
	require.NotNil(t, awaitKey(t, r, p))
}

func TestOnlyMembersGetAShareOrTheKey(t *testing.T) {
	r, p := readGolden(t).keyring(t, catalog.Peers, unlock.Sources{Members: func() []string { return []string{"a", "b"} }})
	k, err := unlock.Open(p, recoveryKey)
	require.NoError(t, err)
	ask := func(peer, pool, keyID string) (a struct{ Key, Share []byte }, err error) {
		answer, err := r.Answer(peer, fmt.Appendf(nil, `{"pool":%q,"keyID":%q}`, pool, keyID))
		text, _ := json.Marshal(answer)
		require.NoError(t, json.Unmarshal(text, &a))
		return a, err
	}
	a, err := ask("b", "p", k.ID())
	require.NoError(t, err)
	require.Nil(t, a.Key)
	_, err = poolkey.Combine(a.Share, k.Share(p.Encryption.Methods[0].ID, 2), k.ID())
	require.NoError(t, err)

	r.Add(k)
	a, err = ask("b", "p", k.ID())
	require.NoError(t, err)
	require.Equal(t, k.Bytes(), a.Key)
	for _, q := range [][3]string{{"removed", "p", k.ID()}, {"b", "other", k.ID()}, {"b", "other", ""}} {
		_, err = ask(q[0], q[1], q[2])
		require.Error(t, err, q)
	}
	_, err = r.Answer("b", fmt.Appendf(nil, `{"pool":"p","keyID":%q,"pool":1}`, k.ID()))
	require.Error(t, err)
}

func TestOnlyANewerCatalogDeletesAStoredKey(t *testing.T) {
	const stored = `{"gone":{"catalog":7,"clock":5,"value":"AQ=="},"later":{"catalog":7,"clock":6,"value":"AQ=="},"other":{"catalog":8,"clock":1,"value":"AQ=="}}`
	store, s := &pooltest.KeyStore{}, catalog.New()
	require.NoError(t, store.SetPoolSecrets([]byte(stored)))
	left := func() []string {
		var all map[string]any
		text, _ := store.PoolSecrets()
		require.NoError(t, json.Unmarshal(text, &all))
		return slices.Sorted(maps.Keys(all))
	}
	s.Clock = 5
	vault := unlock.NewVault(store)
	require.NoError(t, unlock.New(unlock.Env{Vault: vault, Catalog: 7, Log: fixedLog{state: s}}).Sync())
	require.Equal(t, []string{"later", "other"}, left())
	require.NoError(t, vault.Forget(7))
	require.Equal(t, []string{"other"}, left())
}

// A share of a method that asks for none would give the key to whoever has two boot disks.
func TestANodeStoresOnlyWhatAMethodNeeds(t *testing.T) {
	k, err := poolkey.FromRecoveryKey(recoveryKey, 1)
	require.NoError(t, err)
	for _, c := range []struct {
		kind   catalog.UnlockKind
		node   string
		stores bool
	}{{catalog.BootDisk, "a", true}, {catalog.Peers, "a", true}, {catalog.Peers, "unenrolled", false}, {catalog.Passphrase, "a", false}, {catalog.Tang, "a", false}} {
		store, s := &pooltest.KeyStore{}, catalog.New()
		s.Nodes["a"], s.Pools["plain"] = 1, &catalog.Pool{}
		s.Pools["p"] = &catalog.Pool{Encryption: &catalog.Encryption{KeyID: k.ID(), Methods: []catalog.UnlockMethod{{ID: "method", Kind: c.kind}}}}
		r := unlock.New(unlock.Env{Vault: unlock.NewVault(store), Node: c.node, Log: fixedLog{state: s}})
		r.Add(k)
		sync := func() string {
			s.Clock++
			require.NoError(t, r.Sync())
			text, _ := store.PoolSecrets()
			return string(text)
		}
		stored := sync()
		require.Equal(t, c.stores, strings.Contains(stored, "method"), c)
		require.Equal(t, stored, sync(), "it is written once")
	}
}
