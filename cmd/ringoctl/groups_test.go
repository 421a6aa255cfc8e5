package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server/servertest"
)

func TestGroupsRolesAndSessions(t *testing.T) {
	s := servertest.Install(t).AddStateful(servertest.Name)
	at(t, s, "ann")
	succeeds(t, "role", "create", "night", "--right", "power", "--comment", "at night")
	succeeds(t, "role", "set", "night", "--right", "console", "--right", "alerts")
	require.Regexp(t, `night +no +console,alerts +- +at night`, succeeds(t, "role", "list"))
	succeeds(t, "group", "create", "shift", "--role", "night", "--member", "vic")
	succeeds(t, "group", "set", "shift", "--add-member", "oli", "--remove-member", "vic")
	require.Regexp(t, `shift +night +- +oli`, succeeds(t, "group", "list"))
	require.Contains(t, fails(t, "user", "set", "vic", "--role", "night"), "a group gives a custom role")

	_, err := s.As("vic").Logins().Login(t.Context(), v1.Login{User: "vic", Password: s.Passwords["vic"]})
	require.NoError(t, err)
	require.Contains(t, succeeds(t, "session", "list"), "vic")
	require.Contains(t, succeeds(t, "session", "end", "--of-user", "vic"), "the session of vic at web has ended")
	require.Contains(t, fails(t, "session", "end", "nosuch"), "ringoctl session list")
}

func TestBannerRequestAndRename(t *testing.T) {
	s := servertest.Install(t).AddStateful(servertest.Name)
	at(t, s, "ann")
	succeeds(t, "node", "set", "--banner", "Keep out.\nAll is logged.", "--migration-rate", "50M")
	require.Equal(t, uint64(50<<20), s.Node.Config.Node().MigrationRate)
	require.Contains(t, fails(t, "login", "-f", "missing"), "Keep out.\nAll is logged.\n")
	require.Contains(t, fails(t, "node", "set", "--migration-rate", "5"), "--migration-rate")

	request := succeeds(t, "certificate", "request", "web.example.org")
	require.Contains(t, request, "-----BEGIN CERTIFICATE REQUEST-----")
	require.Equal(t, request, succeeds(t, "certificate", "request"))

	require.Contains(t, succeeds(t, "net", "rename", "lan", "office"), "lan: renamed to office")
	require.Regexp(t, `former-names +lan`, succeeds(t, "net", "show", "office"))
}
