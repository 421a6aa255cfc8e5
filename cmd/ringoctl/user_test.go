package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/frontend/server/servertest"
)

func TestUserCommandsActAtOnce(t *testing.T) {
	i := servertest.Install(t)
	a, b := i.AddMember("a"), i.AddMember("b") // not in one cluster
	useKeyFolder(t, i.Keys)
	ok(t, "context", "set", "b", b.Address)
	ok(t, "context", "set", "a", a.Address)
	onA, onB := "--node=a="+a.Address, "--node=b="+b.Address

	otto := "--config=" + filepath.Join(t.TempDir(), "otto")
	require.Contains(t, ok(t, "user", "add", "otto", "--role", "administer"), "password")
	ok(t, "user", "export", "otto", strings.TrimPrefix(otto, "--config="))
	ok(t, "vm", "list", otto)
	ok(t, "vm", "list", otto, "--node=b")

	// Without the key folder, a change goes to one node and its cluster. The folder carries it on.
	ok(t, "user", "add", "tim", "--role", "operate", "--tag", "shop", otto, onA)
	require.Equal(t, exitUsage, first(call("user", "add", "tom", "--tag", "", otto, onA)))
	require.NotContains(t, ok(t, "user", "list", otto, onB), "tim")
	ok(t, "user", "sync")
	require.Regexp(t, `tim +operate +shop`, ok(t, "user", "list", otto, onB))

	ok(t, "context", "set", "down", "127.0.0.1:1")
	require.Contains(t, errorOf(t, exitOK, "user", "remove", "otto"), "node down does not answer")
	require.Equal(t, exitFailed, first(call("user", "sync")))
	for _, node := range []string{onA, onB} {
		require.Equal(t, exitForbidden, first(call("vm", "list", otto, node)))
	}
	require.Regexp(t, `ann +key-folder +127.0.0.1 +delete-user +otto +done`, ok(t, "audit", "--since", "1h", "--object", "otto", onA))

	// The key folder is not locked out by the removal of its own user.
	ok(t, "user", "remove", "ann")
	require.Equal(t, exitForbidden, first(call("vm", "list", onA)))
	ok(t, "user", "add", "ann", "--role", "administer")
	ok(t, "vm", "list", onA)
}

func TestUserWithAMailAddressAndAChosenPassword(t *testing.T) {
	const name, password = "eve+ops@example.org", "chosen by the administrator"
	s := servertest.New(t)
	useKeyFolder(t, s.Keys)
	ok(t, "context", "set", s.Name, s.Address)
	refusedWith(t, exitFailed, "expected 12 to 256", "user", "add", name, "--password-file", write(t, "short\n"))
	refusedWith(t, exitFailed, "is empty", "user", "add", name, "--password-file", write(t, "\n"))
	require.Empty(t, ok(t, "user", "add", name, "--password-file", write(t, password+"\n")))
	saved, err := keys.Open(s.Keys.Path)
	require.NoError(t, err)
	require.True(t, keys.CheckPassword(password, saved.Changes().User(name).Password))

	dir := t.TempDir()
	ok(t, "user", "export", name, dir)
	t.Setenv("RINGO_TOKEN", strings.TrimSpace(ok(t, "token", "create", "ci", "--config", dir)))
	require.Contains(t, ok(t, "token", "list"), name)
}

func TestTokenCommands(t *testing.T) {
	at(t, servertest.New(t), "ann")
	token := strings.TrimSpace(ok(t, "token", "create", "grafana", "--days", "7"))
	require.Regexp(t, `grafana +ann +view`, ok(t, "token", "list"))
	require.Equal(t, exitAbsent, first(call("token", "revoke", "oli/grafana")))
	require.Equal(t, exitUsage, first(call("token", "revok")))
	ok(t, "token", "revoke", "grafana")
	t.Setenv("RINGO_TOKEN", token)
	refusedWith(t, exitForbidden, "revoked", "vm", "list")
}
