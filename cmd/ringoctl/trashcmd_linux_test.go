package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"ringo/frontend/server/servertest"
)

// onTerminal runs a command line on a pseudo-terminal at which something was typed.
func onTerminal(t *testing.T, typed string, args ...string) (code int, shown string) {
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	defer master.Close()
	require.NoError(t, unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0))
	n, err := unix.IoctlGetInt(int(master.Fd()), unix.TIOCGPTN)
	require.NoError(t, err)
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	_, err = master.WriteString(typed)
	require.NoError(t, err)
	stdin := os.Stdin
	defer func() { os.Stdin = stdin }()
	os.Stdin = tty
	code = run(t.Context(), args, tty, tty)
	require.NoError(t, tty.Close())
	text, _ := io.ReadAll(master) // it ends with EIO
	return code, string(text)
}

func TestDestructiveCommandsAsk(t *testing.T) {
	at(t, servertest.New(t), "ann")
	ok(t, "volume", "create", "main/data", "2M")
	require.Regexp(t, `(?m)IN USE +USED BY .*\nmain/data +2M .* no +demo `, ok(t, "volume", "list"))
	for _, args := range [][]string{{"volume", "delete", "main/data"}, {"volume", "resize", "main/data", "10240"}} {
		code, shown := onTerminal(t, "\n", args...)
		require.Equal(t, exitFailed, code)
		require.Regexp(t, `(?s)main/data has 2M.*use it: demo.*volume restore.*\[y/N\].*nothing was changed`, shown)
		require.Equal(t, args[1] == "resize", strings.Contains(shown, "keeps no copy"), shown)
		require.Regexp(t, `main/data +2M`, ok(t, "volume", "list"))
	}
	code, shown := onTerminal(t, "y\n", "volume", "resize", "main/data", "1M")
	require.Equal(t, exitOK, code)
	require.Contains(t, shown, "first 1M")
	ok(t, "vm", "delete", "demo")
	for _, args := range [][]string{{"volume", "resize", "main/data", "4M"}, {"volume", "delete", "--yes", "main/data"}} {
		code, shown = onTerminal(t, "n\n", args...)
		require.Equal(t, exitOK, code)
		require.NotContains(t, shown, "Continue")
	}
}

func TestRestore(t *testing.T) {
	s := at(t, servertest.New(t), "ann")
	dir, data := t.TempDir(), bytes.Repeat([]byte("data"), 1<<18)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "web"), data, 0o600))
	ok(t, "volume", "upload", filepath.Join(dir, "web"))
	ok(t, "volume", "resize", "main/web", "10240")
	require.Equal(t, exitConflict, first(call("volume", "restore", "main/web")))
	ok(t, "volume", "delete", "main/web")
	require.Regexp(t, `main/web +shrunk +1M .*main/web@cut\+\w+\nmain/web +deleted +10K `, ok(t, "volume", "trash"))
	require.Equal(t, "main/web\n", ok(t, "volume", "restore", "main/web"))
	require.Regexp(t, `main/web +10K`, ok(t, "volume", "list"))
	at(t, s, "oli")
	require.Equal(t, exitForbidden, first(call("volume", "restore", "main/web", "main/whole")))
	at(t, s, "ann")
	ok(t, "volume", "restore", "main/web", "main/whole")
	ok(t, "volume", "download", "main/whole", filepath.Join(dir, "whole"))
	require.True(t, bytes.Equal(data, read(t, filepath.Join(dir, "whole"))))
	require.Equal(t, exitAbsent, first(call("volume", "restore", "main/web", "main/again")))
}

func TestShrinkInALocalPoolPromisesNoCopy(t *testing.T) {
	onRack(t, servertest.Install(t), "a")
	require.Regexp(t, `a local pool of .*; copies of new volumes: 1\n`, ok(t, "pool", "create", "tank", "data"))
	ok(t, "volume", "create", "tank/x", "2M")
	code, shown := onTerminal(t, "y\n", "volume", "resize", "tank/x", "1M")
	require.Equal(t, exitOK, code, shown)
	require.Contains(t, shown, "This cannot be undone.")
	require.NotContains(t, shown, "restore")
	require.Regexp(t, `tank/x +1M`, ok(t, "volume", "list"))
	require.NotContains(t, ok(t, "volume", "trash"), "tank/x")
	refusedWith(t, exitConflict, "cannot get a second boot disk", "node", "mirror-boot-disk", "data")
}
