package main

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/control/backup/target/targettest"
	"ringo/frontend/server/servertest"
)

func TestBackupFiles(t *testing.T) {
	helpers := &servertest.FileHelpers{}
	s := servertest.InstallForBackups(t).Add(servertest.Name, servertest.WithTarget(targettest.NewMemory()), helpers.Option)
	at(t, s, "ann")
	dir, disk := servertest.DiskWithFiles(t, map[string]string{
		"etc/fstab": "LABEL=gone /srv/lost ext4 defaults\n", "etc/nginx/nginx.conf": "events {}", "srv/lost/.keep": "", "srv/\x1b[2Jok": "fine",
	})
	require.NoError(t, os.Symlink("nginx.conf", dir+"/etc/nginx/main"))
	ok(t, "volume", "upload", write(t, string(disk)), "main/data")
	addTarget(t, filepath.Join(t.TempDir(), "recovery.key"))
	ok(t, "backup", "job", "add", "nightly", "--target", "offsite", "--at", "02:00")
	id := regexp.MustCompile(`demo/\S+`).FindString(ok(t, "backup", "run", "nightly", "demo"))
	ok(t, "snapshot", "create", "demo", "monday")

	require.Regexp(t, `(?m)^disk0 +ext4 +- +1M +/ +-$`, succeeds(t, "backup", "files", "demo"))
	for _, source := range []string{id, "demo@monday"} {
		require.Regexp(t, `lrwxrwxrwx .* main -> nginx.conf .*\n-rw-r--r-- .* 9B .* nginx.conf`, succeeds(t, "backup", "files", source, "/etc/nginx"))
	}
	into := filepath.Join(t.TempDir(), "old")
	require.Contains(t, succeeds(t, "backup", "get", "demo", "/etc/nginx", "--into", into), into+"/nginx: 2 files, 9B")
	require.Equal(t, "events {}", string(read(t, into+"/nginx/main")))
	refusedWith(t, exitFailed, "is not overwritten", "backup", "get", "demo", "/etc/nginx", "--into", into)

	refusedWith(t, exitFailed, "srv/lost: not copied: the guest mounts LABEL=gone here", "backup", "get", id, "/srv", "--into", into)
	require.Equal(t, "fine", string(read(t, into+"/srv/\x1b[2Jok")))
	refusedWith(t, exitAbsent, "there is no file /nothing", "backup", "get", "demo", "/nothing")
	refusedWith(t, exitUsage, "expected one such as /etc", "backup", "get", "demo", "etc")
	refusedWith(t, exitAbsent, "there is no file system C", "backup", "files", "demo", `C:\Users`)

	ok(t, "backup", "files", "demo@monday", "--close")
	require.EqualValues(t, 1, helpers.Running.Load())
	ok(t, "snapshot", "delete", "demo", "monday")
	ok(t, "vm", "delete", "demo")
	require.Contains(t, succeeds(t, "backup", "files", "demo", "/etc"), "nginx/", "of a VM that is gone")
}
