package main

import (
	"encoding/pem"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	lt "ringo/testkit/logintest"
)

const wholeKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f"

func TestSSHKeyFiles(t *testing.T) {
	at(t, servertest.New(t), "ann")
	create := func(key string) (int, string, string) {
		return call("vm", "create", "web", "--memory", "32M", "--image", write(t, strings.Repeat("disk", 1<<19)), "--ssh-key", write(t, key), "--dry-run")
	}
	code, out, told := create("\xff\xfe" + strings.Join(strings.Split(wholeKey+"\r\n", ""), "\x00") + "\x00")
	require.Equal(t, exitOK, code, told)
	require.Contains(t, out, wholeKey)
	code, _, told = create("# mine\n" + wholeKey[:60])
	require.NotEqual(t, exitOK, code)
	require.Contains(t, told, "line 2: the key is incomplete")
}

func TestOnlyNewDamagedSSHKeysAreRefused(t *testing.T) {
	s := at(t, servertest.New(t), "ann")
	c, ctx := s.As("ann"), t.Context()
	vm := func(name, key string) string {
		return "name: " + name + "\nmemory: 32M\nfirmware: bios\nautostart: false\ncloud-init:\n  ssh-keys:\n  - " + key + "\n"
	}
	require.NoError(t, s.Node.Editor.Define("old", []byte(vm("old", wholeKey[:60])), ""))
	ok(t, "vm", "set", "old", "notes=kept")

	const damaged = "cloud-init.ssh-keys[0]: bad value: the key is"
	_, err := c.VMs().Define(ctx, v1.NewDefinition{Text: vm("new", wholeKey[1:]), Force: true})
	require.ErrorContains(t, err, damaged)
	require.ErrorContains(t, c.VMs().SetText(ctx, "old", "*", vm("old", wholeKey[:56])), damaged)
	now, err := c.Settings().Get(ctx)
	require.NoError(t, err)
	require.NoError(t, c.Settings().Apply(ctx, now.Version, now.Text))
	require.ErrorContains(t, c.Settings().Apply(ctx, "*", strings.Replace(now.Text, wholeKey[:60], wholeKey[:56], 1)), damaged)
}

func TestCAFiles(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	dc, s := lt.ServeController(t, l), servertest.New(t)
	at(t, s, "ann")
	add := func(ca string) (int, string, string) {
		return call("directory", "add", "corp", "--ldap", "ldaps://"+l.Addr().String(), "--base", lt.Base, "--group", "view="+lt.GroupDN("ops"), "--ca", write(t, ca))
	}
	code, _, told := add("")
	require.NotEqual(t, exitOK, code)
	require.Contains(t, told, "it is empty")
	block, _ := pem.Decode([]byte(dc.CA))
	code, _, told = add(string(block.Bytes))
	require.Equal(t, exitOK, code, told)
	ok(t, "directory", "test", "corp")

	logins := s.As("ann").Logins()
	all, err := logins.List(t.Context())
	require.NoError(t, err)
	all[0].Definition.CA += dc.CA[:200]
	_, err = logins.Set(t.Context(), "corp", all[0].Definition)
	require.ErrorContains(t, err, "block 2 has no END line")
}
