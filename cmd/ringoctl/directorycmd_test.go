package main

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	lt "ringo/testkit/logintest"
)

func TestDirectoryCommands(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	dc, s := lt.ServeController(t, l), servertest.New(t)
	dc.Set("eve", lt.Account{GUID: "1", Control: "512", Groups: []string{lt.GroupDN("ops")}})
	useKeyFolder(t, s.Keys)
	ok(t, "context", "set", s.Name, s.Address)
	ok(t, "secret", "set", "ldap", "-f", write(t, lt.ReaderPassword))
	add := []string{"directory", "add", "corp", "--ldap", "ldaps://" + l.Addr().String(), "--base", lt.Base, "--login", lt.Reader, "--secret", "ldap", "--ca", write(t, dc.CA), "--group"}
	refusedWith(t, exitUsage, "ROLE=GROUP", append(add, lt.GroupDN("ops"))...)
	refusedWith(t, exitFailed, "whole DN", append(add, "view=ops")...)
	refusedWith(t, exitFailed, "tags", append(add, "view:="+lt.GroupDN("ops"))...)
	refusedWith(t, exitFailed, "only the roles", append(add, "administer:shop="+lt.GroupDN("ops"))...)
	ok(t, append(add, "operate:shop,lab="+lt.GroupDN("ops"))...)
	require.Contains(t, ok(t, "directory", "list"), "operate:shop,lab="+lt.GroupDN("ops"))
	require.Regexp(t, `role +operate`, ok(t, "directory", "test", "corp", "eve"))
	refusedWith(t, exitConflict, "in use: directory corp", "secret", "delete", "ldap")

	dir := t.TempDir()
	ok(t, "directory", "export", dir)
	eve, password := "--config="+dir, write(t, lt.Password("eve"))
	refusedWith(t, exitForbidden, "nobody is logged in", "vm", "list", eve)
	require.Contains(t, ok(t, "login", "corp/eve", "-f", password, eve), "as corp/eve, with the role operate")
	ok(t, "vm", "list", eve)
	other := t.TempDir()
	ok(t, "directory", "export", other)
	ok(t, "login", "-f", dir+"/session-"+s.Name, "--config", other)
	ok(t, "vm", "list", "--config", other)
	ok(t, "logout", eve)
	refusedWith(t, exitForbidden, "the session has ended", "vm", "list", "--config", other)

	ok(t, "directory", "remove", "corp")
	refusedWith(t, exitForbidden, "password", "login", "corp/eve", "-f", password, eve)
}

func TestParametersOfOIDC(t *testing.T) {
	s := at(t, servertest.New(t), "ann")
	add := []string{"directory", "add", "sso", "--oidc", "https://id.invalid", "--client", "ringo", "--group", "view=ops", "--parameter"}
	refusedWith(t, exitFailed, "decides scope itself", append(add, "scope=a")...)
	ok(t, append(add, "prompt=login consent", "--parameter", "hint=a,b")...)
	all, err := s.As("ann").Logins().List(t.Context())
	require.NoError(t, err)
	require.Equal(t, []string{"prompt=login consent", "hint=a,b"}, all[0].Definition.Parameters)
}
