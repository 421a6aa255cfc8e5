package main

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

func TestKeyCommands(t *testing.T) {
	i := servertest.Install(t)
	a := i.AddMember("a")
	useKeyFolder(t, i.Keys)
	ok(t, "context", "set", "a", a.Address)
	require.Regexp(t, `NODE +PHASE +GENERATION +EXPIRES +CA +CA EXPIRES +REMARK\na +one CA +0 +20\d\d-`, ok(t, "key", "status"))
	require.Equal(t, exitUsage, first(call("key", "rotate")))
	require.Equal(t, "a: uses its new certificate\na: refuses the old certificate of a\n", ok(t, "key", "rotate", "--all"))

	// A node of the release has no route for keys.
	own, err := i.Keys.Node("release")
	require.NoError(t, err)
	shown, err := own.Certificate()
	require.NoError(t, err)
	release := httptest.NewUnstartedServer(http.NotFoundHandler())
	release.TLS = &tls.Config{Certificates: []tls.Certificate{shown}}
	release.StartTLS()
	defer release.Close()
	old := "--node=release=" + release.Listener.Addr().String()
	refusedWith(t, exitFailed, "nothing was changed, since these nodes do not take part:\n  release: its version cannot rotate keys\n", "key", "rotate-ca", old)

	before, after := filepath.Join(t.TempDir(), "before"), filepath.Join(t.TempDir(), "after")
	ok(t, "user", "export", "vic", before)
	code, out, said := call("key", "rotate-ca", "--keep-old", "--force", old)
	require.Equal(t, []any{exitOK, "a: trusts the new CA\na: uses the new CA\n"}, []any{code, out})
	require.Contains(t, said, "make its bundle anew, and boot it with that")
	require.Contains(t, said, "The old CA is still trusted")
	require.Regexp(t, `a +uses new CA +4 `, ok(t, "key", "status"))
	ok(t, "user", "export", "vic", after)
	require.Equal(t, "a: refuses the certificate of release\n", ok(t, "key", "revoke", "release"))
	code, out, said = call("key", "resume")
	require.Equal(t, []any{exitOK, "a: refuses the old CA\n"}, []any{code, out})
	require.Contains(t, said, "All tokens and exported user folders from before the new CA end")

	onA := "--node=a=" + a.Address
	ok(t, "user", "sync")
	require.Regexp(t, `a +one CA +6 `, ok(t, "key", "status", "--config="+after, onA))
	require.Equal(t, exitUnreachable, first(call("vm", "list", "--config="+before, onA)))
	refused(t, "this needs the key folder", "key", "rotate-ca", "--config="+after)
}
