package main

import (
	"encoding/json"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
)

// at makes the node of a site the one that ringoctl talks to, as a user.
func at(t *testing.T, s *servertest.Site, user string) *servertest.Site {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, s.Keys.WriteUser(user, dir))
	t.Setenv("RINGO_CONFIG", dir)
	ok(t, "context", "set", servertest.Name, s.Address)
	return s
}

// useKeyFolder gives ringoctl the key folder of an installation, with ann as its user.
func useKeyFolder(t *testing.T, f *keys.Folder) {
	t.Helper()
	require.NoError(t, f.WriteUser("ann", f.Path))
	t.Setenv("RINGO_CONFIG", f.Path)
}

func TestVMCommands(t *testing.T) {
	s := at(t, servertest.New(t), "oli")
	require.Regexp(t, `(?m)^NAME +STATE +VCPUS +MEMORY +CPU +UPTIME +REMARK +NODE\n(.*\n)*other +stopped +1 +8M`, ok(t, "vm", "list"))
	require.Equal(t, "other: started\n", ok(t, "vm", "start", "other"))
	guest := s.FindVM("other")
	require.Eventually(t, func() bool {
		p := make([]byte, 64)
		n, _ := guest.Terminal().Read(p, 0)
		return strings.Contains(string(p[:n]), "ready")
	}, time.Minute, time.Millisecond, "an NMI before that would end it")
	var v v1.VM
	require.NoError(t, json.Unmarshal([]byte(ok(t, "vm", "pause", "other", "-o", "json")), &v))
	require.Equal(t, v1.StatePaused, v.State)
	var all []map[string]any
	require.NoError(t, yaml.Unmarshal([]byte(ok(t, "vm", "list", "-o", "yaml")), &all))
	require.Equal(t, "paused", all[1]["state"])
	require.Contains(t, all[1]["definition"], "cpu-weight")
	require.Contains(t, ok(t, "vm", "show", "other"), "paused")
	ok(t, "vm", "resume", "other")
	ok(t, "vm", "nmi", "other")
	ok(t, "vm", "reset", "other")
	ok(t, "vm", "stop", "other")
	require.Equal(t, exitConflict, first(call("vm", "stop", "other")))
	require.Equal(t, exitAbsent, first(call("vm", "stop", "none")))
	require.Equal(t, exitUsage, first(call("vm", "stop")))
	require.Equal(t, exitUsage, first(call("vm", "halt", "other")))
	require.Equal(t, exitUsage, first(call("vm", "list", "-o", "xml")))
	require.Equal(t, exitForbidden, first(call("volume", "create", "main/x", "1M")))
}

func TestPowerCommandsTakeSeveralVMs(t *testing.T) {
	i := servertest.Install(t)
	i.More = "  - {name: deaf, memory: 8M, kernel: deaf}\n"
	at(t, i.Add(servertest.Name), "oli")
	code, out, errOut := call("vm", "start", "other", "none", "deaf")
	require.Equal(t, []any{exitAbsent, "other: started\ndeaf: started\n"}, []any{code, out})
	require.Contains(t, errOut, "none")
	var all []v1.VM
	require.NoError(t, json.Unmarshal([]byte(ok(t, "vm", "wait", "other", "deaf", "-o", "json")), &all))
	require.Len(t, all, 2)
	require.Contains(t, fails(t, "vm", "wait", "deaf", "--for", "stopped", "--timeout", "1ms"), "the VM deaf is running")
	require.Contains(t, fails(t, "vm", "wait", "deaf", "--for", "address"), "has no guest agent")
	require.Equal(t, exitUsage, first(call("vm", "wait", "deaf", "--for", "ever")))
	_, _, errOut = call("vm", "shutdown", "deaf", "--timeout", "1s")
	require.Contains(t, errOut, "the guest of deaf has not shut down in 1s")
	require.Equal(t, "deaf: rebooted; the guest has not shut down, and was powered off\n", ok(t, "vm", "reboot", "deaf", "--timeout", "1s", "--force"))
	require.Equal(t, "other: is off\n", ok(t, "vm", "shutdown", "other", "--wait"))
	ok(t, "vm", "wait", "other", "--for", "stopped")
}

func TestStorageCommands(t *testing.T) {
	at(t, servertest.New(t), "ann")
	dir := t.TempDir()
	image, copied := filepath.Join(dir, "image"), filepath.Join(dir, "copy")
	require.NoError(t, os.WriteFile(image, []byte(strings.Repeat("ringo ", 100_000)), 0o600))
	ok(t, "volume", "upload", image, "main/web")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "-my disk.raw"), make([]byte, 512), 0o600))
	require.Equal(t, "main/my-disk\n", ok(t, "volume", "upload", filepath.Join(dir, "-my disk.raw")))
	ok(t, "volume", "download", "main/web", copied)
	was := read(t, image)
	require.Equal(t, string(was), string(read(t, copied)[:len(was)]))
	require.Equal(t, exitFailed, first(call("volume", "download", "main/web", copied)), "the file is there")
	ok(t, "volume", "resize", "main/web", "2M")
	ok(t, "volume", "import", "main/talk", "talk")
	require.Regexp(t, `(?m)^main/web +2M `, ok(t, "volume", "list"))
	ok(t, "volume", "delete", "main/web")
	require.Equal(t, exitAbsent, first(call("volume", "delete", "main/web")))
	for _, list := range []string{"disk", "pool", "nic", "net", "file", "task"} {
		require.NotEmpty(t, ok(t, list, "list"), list)
	}
	require.Contains(t, ok(t, "node", "show"), "web")
	require.Contains(t, ok(t, "node", "log"), "audit: user=ann")
	require.Contains(t, ok(t, "top", "--once"), "WRITTEN/S")
	require.True(t, strings.HasPrefix(ok(t, "token"), "ringo_"))
}

func TestNobodyAnswers(t *testing.T) {
	s := at(t, servertest.New(t), "vic")
	require.Equal(t, exitUnreachable, first(call("vm", "list", "--node", "web=127.0.0.1:1")))
	require.Equal(t, exitFailed, first(call("vm", "list", "--node", "db")), "no such node is known")
	t.Setenv("RINGO_CONFIG", t.TempDir())
	refused(t, "ringoctl init", "vm", "list", "--node", "web="+s.Address)
}

func TestInit(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "keys")
	out := ok(t, "init", "--config", dir, "web", "127.0.0.1:8443")
	require.Regexp(t, `^user      admin\npassword  [a-z2-7-]{23}\n$`, out)
	require.Equal(t, exitFailed, first(call("init", "--config", dir)), "there are keys already")
	require.Regexp(t, `web +127.0.0.1:8443 +yes`, ok(t, "context", "list", "--config", dir))
	ok(t, "user", "add", "vic", "--config", dir)
	require.Regexp(t, `vic +view`, ok(t, "user", "list", "--config", dir))
	ok(t, "user", "export", "vic", filepath.Join(dir, "vic"), "--config", dir)
	ok(t, "user", "remove", "vic", "--config", dir)
	require.Equal(t, exitFailed, first(call("user", "remove", "vic", "--config", dir)))

	t.Setenv("RINGO_CONFIG", dir)
	made := filepath.Join(dir, "bundle")
	ok(t, "bundle", "make", "-o", made, sources(t))
	b, err := bundle.Parse(read(t, made))
	require.NoError(t, err)
	n, err := keys.Parse(b.Keys())
	require.NoError(t, err)
	require.Equal(t, "ringo", n.Name)
	info, err := os.Stat(made)
	require.NoError(t, err)
	require.Zero(t, info.Mode().Perm()&0o077, "it holds secrets")

	ok(t, "bundle", "make", "-o", made, "-keys", "none", sources(t))
	b, err = bundle.Parse(read(t, made))
	require.NoError(t, err)
	require.Nil(t, b.Keys())
	require.Equal(t, exitFailed, first(call("bundle", "make", "-o", made, "-keys", t.TempDir(), sources(t))))
}

func TestCompletion(t *testing.T) {
	at(t, servertest.New(t), "vic")
	for _, shell := range []string{"bash", "zsh", "fish"} {
		require.Contains(t, ok(t, "completion", shell), "ringoctl")
	}
	require.Contains(t, ok(t, "__complete", "vm", "start", "o"), "other\n")
	require.Contains(t, ok(t, "__complete", "bundle", ""), "make")
	require.Contains(t, ok(t, "__complete", "--node", ""), servertest.Name)
}

func TestHelpOfNewCommands(t *testing.T) {
	require.Contains(t, ok(t, "help"), "\n  vm ")
	require.Contains(t, ok(t, "help", "vm"), "console")
	require.Contains(t, ok(t, "help", "vm", "start"), "--node")
	refusedWith(t, exitUsage, "Usage:", "vm")
}

func TestUnreachableNodeSuggestsOthers(t *testing.T) {
	t.Setenv("RINGO_CONFIG", t.TempDir())
	ok(t, "init")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			conn.Close()
		}
	}()
	ok(t, "context", "set", "node2", l.Addr().String())
	ok(t, "context", "set", "node1", l.Addr().String())
	refusedWith(t, exitUnreachable, "node1 is unreachable; choose another node with --node or ringoctl context use: node2", "cluster", "show")
	_, _, said := call("cluster", "show", "--node", "node2")
	require.NotContains(t, said, "choose another node")
}
