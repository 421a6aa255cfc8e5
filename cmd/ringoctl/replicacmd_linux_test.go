package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server/servertest"
)

// sourceFlags stores a token of one site as a secret of another, and returns the flags that name the first.
func sourceFlags(t *testing.T, source, standby *servertest.Site) []string {
	at(t, source, "ann")
	token := strings.TrimSpace(ok(t, "token", "create", "standby", "--role", "export"))
	at(t, standby, "ann")
	ok(t, "secret", "set", "far", "-f", write(t, token))
	return []string{"--from", source.Address, "--ca", filepath.Join(source.Keys.Path, "authority.pem"), "--secret", "far", "--allow-files"}
}

func TestReplicaCommands(t *testing.T) {
	source, standby := servertest.Install(t).AddMember(servertest.Name), servertest.Install(t).AddMember(servertest.Name)
	c := source.As("ann")
	require.NoError(t, c.Volumes().Create(t.Context(), "main/db", 1<<20))
	_, err := c.VMs().Define(t.Context(), v1.NewDefinition{Text: "{name: db, memory: 8M, kernel: talk, autostart: false, disks: [{volume: main/db}]}"})
	require.NoError(t, err)
	add := append([]string{"replica", "add", "db"}, sourceFlags(t, source, standby)...)
	refused(t, "needs --from, --ca and --secret", add[:3]...)
	refused(t, "1m at least", append(add, "--every", "5s")...)
	ok(t, add...)
	refused(t, "already", add...)
	ok(t, "replica", "sync", "db")
	ok(t, "replica", "set", "db", "--every", "5m")
	require.Regexp(t, `(?m)^db +\S+ +\S+ +5m0s +\d\S*s +1M .* 0 +ok$`, ok(t, "replica", "list"))
	refused(t, "keep-last", "replica", "set", "db", "--keep-last", "0")
	ok(t, "replica", "set", "db", "--keep-daily", "0", "--keep-hourly", "0", "--keep-last", "1")
	ok(t, "replica", "hold", "db", "1")
	ok(t, "replica", "sync", "db")
	ok(t, "replica", "resync", "db")
	require.Regexp(t, `^POINT .*\n\d +[-\d]+ [:\d]+ +-\n1 .* by an administrator\n$`, ok(t, "replica", "points", "db"))
	refused(t, "expected the number of a recovery point", "replica", "test", "db", "--point", "0")
	refused(t, "has no recovery point 2", "replica", "promote", "db", "--point", "2")
	ok(t, "replica", "test", "db", "--point", "1")
	require.Regexp(t, `db-test +running`, ok(t, "vm", "list"))
	refused(t, "has a failover test", "replica", "promote", "db")
	ok(t, "replica", "test", "--end", "db")
	ok(t, "replica", "release", "db", "1")
	require.NotContains(t, ok(t, "replica", "points", "db"), "administrator")
	ok(t, "replica", "promote", "db")
	require.Regexp(t, `(?m)^db +`, ok(t, "vm", "list"))

	ok(t, append([]string{"replica", "reverse", "db"}, sourceFlags(t, standby, source)...)...)
	ok(t, "replica", "sync", "db")
	require.Regexp(t, `(?m)^db .* 0 +ok$`, ok(t, "replica", "list"))
	ok(t, "replica", "remove", "db")
	require.NotContains(t, ok(t, "replica", "list"), "db")
}
