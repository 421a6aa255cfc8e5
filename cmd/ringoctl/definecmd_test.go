package main

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
)

func write(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file.yaml")
	require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	return name
}

func TestDefineCommands(t *testing.T) {
	at(t, servertest.New(t), "ann")
	web := write(t, "name: web # the shop\nmemory: 8M\nkernel: talk\n")
	require.Contains(t, ok(t, "vm", "create", "-f", web), "ringoctl vm start web")
	require.Contains(t, ok(t, "export"), "# the shop")
	require.Equal(t, exitFailed, first(call("vm", "create", "-f", web)), "it exists")
	require.Equal(t, exitUsage, first(call("vm", "create", "-f", write(t, "memory: 8M"))))
	refused(t, "no such file in the bundle", "vm", "create", "-f", write(t, "name: bad\nmemory: 8M\nkernel: none"))

	if runtime.GOOS != "windows" {
		t.Setenv("EDITOR", "sed -i s/8M/16M/")
		require.Contains(t, ok(t, "vm", "edit", "web"), "changed")
		require.Regexp(t, `web +stopped +1 +16M`, ok(t, "vm", "list"))
		require.Contains(t, ok(t, "vm", "edit", "web"), "nothing was changed")
		t.Setenv("EDITOR", "sed -i s/16M/3M/")
		refused(t, "your text is in", "vm", "edit", "web")
		t.Setenv("EDITOR", "no-such-editor")
		refused(t, "choose another one by EDITOR", "vm", "edit", "web")
	}
	require.Equal(t, exitAbsent, first(call("vm", "edit", "none")))
	ok(t, "vm", "delete", "web")
	require.Equal(t, exitAbsent, first(call("vm", "delete", "web")))

	all := ok(t, "export")
	ok(t, "apply", "-f", write(t, all+"- {name: more, memory: 8M, kernel: talk}\n"))
	require.Contains(t, ok(t, "vm", "list"), "more")
}

func TestCloneCommand(t *testing.T) {
	at(t, servertest.New(t), "ann")
	ok(t, "vm", "create", "-f", write(t, "name: web\nmemory: 8M\nkernel: talk\nnics: [{network: lan}]\ncloud-init: {address: 10.0.0.1/24}"))
	require.Equal(t, exitUsage, first(call("vm", "clone", "web")))
	require.Contains(t, ok(t, "vm", "clone", "web", "web2"), "web2: has the addresses of web; change them before it starts: ringoctl vm edit web2")
	require.Regexp(t, `web2 +stopped`, ok(t, "vm", "list"))
	require.Regexp(t, `cloud-init +seed disk for web2, 10.0.0.1/24`, ok(t, "vm", "show", "web2"))
	require.Equal(t, exitConflict, first(call("vm", "clone", "web", "web2")))
	ok(t, "vm", "start", "web")
	ok(t, "vm", "clone", "web", "web3")
}

func TestMigrateCommand(t *testing.T) {
	a := servertest.New(t)
	b := servertest.New(t, func(c *server.Config) {
		var err error
		c.Keys, err = a.Keys.Node("second")
		require.NoError(t, err)
	})
	at(t, a, "ann")
	ok(t, "context", "set", "second", b.Address)
	ok(t, "context", "use", servertest.Name)
	ok(t, "vm", "create", "-f", write(t, "name: guest\nmemory: 8M\nkernel: talk"))
	require.Equal(t, exitUsage, first(call("vm", "migrate", "guest")))
	require.NotEqual(t, exitOK, first(call("vm", "migrate", "guest", "--to", "second", "--network", "lan=dmz")), "it has no NIC")
	ok(t, "vm", "clone", "guest", "twin", "--to", "second")
	require.Regexp(t, `twin +stopped`, ok(t, "vm", "list", "--node", "second"))
	ok(t, "vm", "start", "guest")
	require.Contains(t, ok(t, "vm", "migrate", "guest", "--to", "second", "--check"), "the precheck has passed")
	require.Contains(t, ok(t, "vm", "migrate", "guest", "--to", "second"), "runs on")
	require.Equal(t, exitAbsent, first(call("vm", "show", "guest")))
	require.Regexp(t, `guest +running`, ok(t, "vm", "list", "--node", "second"))
}
