package main

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/testkit/acmetest"
	"ringo/testkit/tier"
)

func TestCertificateFromACME(t *testing.T) {
	tier.Long(t)
	i := servertest.Install(t)
	a, b := i.AddMember("a"), i.AddMember("b")
	a.FormCluster(b)
	ca, caFile := acmetest.New(t, "../../build", acmetest.Options{Target: b.Address}), filepath.Join(t.TempDir(), "ca.pem")
	require.NoError(t, os.WriteFile(caFile, []byte(ca.CA), 0o600))
	useKeyFolder(t, i.Keys)
	t.Setenv("RINGO_NODE", "a="+a.Address)
	browse := func(name string) error {
		conn, err := tls.Dial("tcp", b.Address, &tls.Config{ServerName: name, RootCAs: ca.Roots, NextProtos: []string{"h2", "http/1.1"}})
		if err != nil {
			return err
		}
		return conn.Close()
	}

	refused(t, "for a private CA", "acme", "register", ca.Directory)
	refused(t, "--challenge: ", "acme", "order", "--challenge", "dns-01")
	refused(t, "--accept-terms: the CA requires agreement to its terms of service: data:", "acme", "register", ca.Directory, "--ca", caFile)
	ok(t, "acme", "register", ca.Directory, "--ca", caFile, "--accept-terms", "--email", "ann@example.org")
	refused(t, "cannot validate b.ringo.test by tls-alpn-01", "acme", "order", "b.ringo.test") // the name leads to b
	require.Error(t, browse("b.ringo.test"))
	ok(t, "--on", "b", "acme", "order", "b.ringo.test")
	require.NoError(t, browse("b.ringo.test"))

	ok(t, "--on", "b", "acme", "order", "new.ringo.test")
	require.NoError(t, browse("new.ringo.test"))
	require.NotContains(t, ok(t, "certificate", "list"), "b.ringo.test")
	require.Contains(t, ok(t, "--on", "b", "acme", "show"), "next renewal")
	ok(t, "certificate", "delete", "new.ringo.test")
	require.NotContains(t, ok(t, "--on", "b", "acme", "show"), "next renewal")
	ok(t, "acme", "unregister")
	require.NotContains(t, ok(t, "--on", "b", "acme", "show"), ca.Directory)
}
