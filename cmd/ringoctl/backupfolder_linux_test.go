package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/ctl/localfile"
	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

// blockChunks makes some new chunks of a folder fail, until the result is called.
func blockChunks(t *testing.T, dir string) (end func()) {
	var blocked []string
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "chunks"), 0o700))
	for i := range 128 {
		if name := filepath.Join(dir, "chunks", fmt.Sprintf("%02x", 2*i)); os.Symlink("nowhere", name) == nil {
			blocked = append(blocked, name)
		}
	}
	return func() {
		for _, name := range blocked {
			require.NoError(t, os.Remove(name))
		}
	}
}

func distinctChunks(n int) (disk string) {
	for i := range n {
		disk += strings.Repeat(fmt.Sprintf("%04d", i), 1<<18)
	}
	return disk
}

// A backup into a folder that takes no more fails, and the next one is whole.
func TestBackupIsWholeAfterOneThatCouldNotWrite(t *testing.T) {
	dir, disk := t.TempDir(), distinctChunks(6)
	at(t, servertest.New(t), "ann")
	ok(t, "volume", "upload", write(t, disk), "main/data")
	ok(t, "backup", "create", dir, "other")
	end := blockChunks(t, dir)
	refusedWith(t, exitFailed, "demo was not backed up", "backup", "create", dir, "demo")
	end()
	ok(t, "backup", "create", dir, "demo")
	ok(t, "backup", "verify", dir)
	ok(t, "backup", "restore", dir, "demo", "copy")
	requireContent(t, disk, "main/copy-data")
}

// Two backups and a prune at once, again and again, leave a folder that verifies.
func TestBackupsAndPrunesAtOnce(t *testing.T) {
	tier.Long(t)
	dir := t.TempDir()
	at(t, servertest.New(t), "ann")
	ok(t, "volume", "upload", write(t, someDisk), "main/data")
	ok(t, "vm", "start", "demo")
	results := make(chan string)
	commands := [][]string{{"create", dir}, {"create", dir, "demo"}, {"create", dir, "demo", "--full"}, {"prune", dir, "--keep-last", "1"}}
	ok(t, "backup", "create", dir)
	for _, args := range commands {
		go func() {
			for range 5 {
				if code, _, errOut := call(append([]string{"backup"}, args...)...); code != exitOK {
					results <- errOut
					return
				}
			}
			results <- ""
		}()
	}
	for range commands {
		require.Empty(t, <-results)
	}
	ok(t, "backup", "verify", dir)
	ok(t, "backup", "restore", dir, "demo", "copy")
	requireContent(t, someDisk, "main/copy-data")
}

func TestPartialBackupIsListedAndDeleted(t *testing.T) {
	dir := t.TempDir()
	at(t, servertest.New(t), "ann")
	ok(t, "volume", "upload", write(t, distinctChunks(6)), "main/data")
	ok(t, "backup", "create", dir, "other")
	unblock := blockChunks(t, dir)
	refusedWith(t, exitFailed, "demo was not backed up", "backup", "create", dir, "demo")
	unblock()
	require.Regexp(t, `demo/partial .* partial `, ok(t, "backup", "list", dir, "demo"))
	require.NotContains(t, ok(t, "backup", "verify", dir), "demo")
	_, out, errOut := call("backup", "prune", dir, "--keep-last", "1")
	require.NotContains(t, out, "removed")
	require.Contains(t, errOut, "--delete demo/partial")
	require.Contains(t, ok(t, "backup", "prune", dir, "--delete", "demo/partial"), "demo/partial: removed")
	require.NotContains(t, ok(t, "backup", "list", dir), "demo")
	chunks, err := filepath.Glob(filepath.Join(dir, "chunks/*/*"))
	require.NoError(t, err)
	require.Empty(t, chunks)
}

func TestExportKeepsAFileThatAppearsMeanwhile(t *testing.T) {
	dir := t.TempDir()
	names := []string{filepath.Join(dir, "web0.qcow2"), filepath.Join(dir, "web1.qcow2")}
	var temporary []*os.File
	for range names {
		f, err := os.CreateTemp(dir, "")
		require.NoError(t, err)
		temporary = append(temporary, f)
	}
	require.NoError(t, os.WriteFile(names[1], []byte("mine"), 0o600))
	require.ErrorContains(t, localfile.Publish(temporary, names), "there is a file")
	require.NoFileExists(t, names[0])
	require.Equal(t, "mine", string(read(t, names[1])))
}
