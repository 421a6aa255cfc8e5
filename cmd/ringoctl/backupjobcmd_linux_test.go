package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/control/backup/target/targettest"
	"ringo/frontend/server/servertest"
	"ringo/storage/block"
	"ringo/testkit/tier"
)

const bucketURL = "s3://s3.example.com/bucket"

func addTarget(t *testing.T, key string) {
	t.Helper()
	ok(t, "backup", "target", "add", "offsite", bucketURL, "--key-file", key, "--secret-file", write(t, servertest.TargetCredentials+"\r\n"))
}

// backedUpDemo makes a node whose VM demo has a backup with someDisk.
func backedUpDemo(t *testing.T) (s *servertest.Site, bucket *targettest.Memory, key string) {
	bucket, key = targettest.NewMemory(), filepath.Join(t.TempDir(), "recovery.key")
	s = servertest.InstallForBackups(t).Add(servertest.Name, servertest.WithTarget(bucket))
	at(t, s, "ann")
	ok(t, "volume", "upload", write(t, someDisk), "main/data")
	addTarget(t, key)
	ok(t, "backup", "job", "add", "nightly", "--target", "offsite", "--at", "02:00", "--zone", "Europe/Berlin", "--keep-last", "2", "--rate", "50M")
	require.Regexp(t, `^demo/\S+\n$`, ok(t, "backup", "run", "nightly", "demo"))
	return s, bucket, key
}

func TestBackupJob(t *testing.T) {
	_, bucket, _ := backedUpDemo(t)
	require.Regexp(t, `nightly +offsite +all +daily 02:00 Europe/Berlin +2 last`, ok(t, "backup", "job", "list"))
	require.Regexp(t, `_settings +nightly +none .*\ndemo +nightly +ok .*\nother +nightly +none`, ok(t, "backup", "status"))
	require.Contains(t, ok(t, "vm", "show", "demo"), "last backup")
	require.NotContains(t, ok(t, "vm", "show", "other"), "last backup")
	ok(t, "vm", "start", "demo")
	for range 2 {
		require.Len(t, strings.Fields(ok(t, "backup", "run", "nightly")), 3)
	}
	require.Regexp(t, `demo +2 `, ok(t, "backup", "list", "--target", "offsite"), "the oldest is pruned")
	first := regexp.MustCompile(`demo/\S+`).FindString(ok(t, "backup", "list", "--target", "offsite", "demo"))
	ok(t, "backup", "delete", first)
	require.NotContains(t, ok(t, "backup", "list", "--target", "offsite", "demo"), first+" ")
	refusedWith(t, exitAbsent, first+"\"\nsee ringoctl backup list --target offsite", "backup", "restore", "--target", "offsite", first, "copy")
	refusedWith(t, exitUsage, "or give --target NAME", "backup", "list")
	refusedWith(t, exitUsage, "expected at least 1", "backup", "run")
	refusedWith(t, exitUsage, "--into does not go with --target", "backup", "restore", "--target", "offsite", "demo", "--into", "x")
	refusedWith(t, exitFailed, "nightly", "backup", "target", "remove", "offsite")

	bucket.SetFaults(targettest.Faults{Vanished: true})
	refusedWith(t, exitFailed, "demo was not backed up: target offsite", "backup", "run", "nightly", "demo")
	require.Regexp(t, `demo +nightly +failed +20`, ok(t, "backup", "status", "demo"))

	ok(t, "backup", "job", "remove", "nightly")
	ok(t, "backup", "target", "remove", "offsite")
	require.NotContains(t, ok(t, "secret", "list"), "backup-")
}

func TestRefusedTargetChangesNothing(t *testing.T) {
	_, _, key := backedUpDemo(t)
	secrets := ok(t, "secret", "list")
	refusedWith(t, exitFailed, "access denied", "backup", "target", "add", "offsite", bucketURL, "--secret-file", write(t, "wrong:password"))
	refusedWith(t, exitConflict, "with which the target was first added", "backup", "target", "add", "offsite", bucketURL, "--key-file", key+".new")
	refusedWith(t, exitUsage, "the URL has credentials", "backup", "target", "add", "other", "s3://user:password@host/bucket")
	require.Equal(t, secrets, ok(t, "secret", "list"))
	ok(t, "backup", "run", "nightly", "demo")
}

func TestRestoreReplacesVM(t *testing.T) {
	s, _, _ := backedUpDemo(t)
	ok(t, "vm", "start", "demo")
	demo := s.FindVM("demo")
	require.NoError(t, block.WriteAt(demo.Backends().Disk(0), make([]byte, 4096), 0))
	refusedWith(t, exitFailed, "replace that one", "backup", "restore", "--target", "offsite", "demo")
	refusedWith(t, exitConflict, "demo", "backup", "restore", "--target", "offsite", "demo", "--replace")
	ok(t, "vm", "stop", "demo")
	require.Contains(t, ok(t, "backup", "restore", "--target", "offsite", "demo", "--replace"), "the volume main/data is in the trash")
	requireContent(t, someDisk, "main/data-2")
	require.Contains(t, ok(t, "vm", "show", "demo"), "main/data-2")
	ok(t, "backup", "run", "nightly", "demo")

	folder := t.TempDir()
	ok(t, "backup", "create", folder, "demo")
	ok(t, "backup", "restore", folder, "demo", "--replace")
	requireContent(t, someDisk, "main/data-2-2")
	require.NotContains(t, ok(t, "volume", "list"), "main/data-2 ")
}

func TestAttachBackup(t *testing.T) {
	s, _, _ := backedUpDemo(t)
	ok(t, "backup", "attach", "other", "demo")
	ok(t, "vm", "start", "other")
	other := s.FindVM("other")
	got := make([]byte, len(someDisk))
	require.NoError(t, block.ReadAt(other.Backends().Disk(0), got, 0))
	require.True(t, someDisk == string(got))
	require.Error(t, block.WriteAt(other.Backends().Disk(0), got[:512], 0))
	ok(t, "backup", "run", "nightly", "other")
	ok(t, "vm", "stop", "other")
	ok(t, "backup", "detach", "other")
	require.NotContains(t, ok(t, "vm", "show", "other"), "offsite")
}

func TestAnAttachedBackupCannotBeDeleted(t *testing.T) {
	s, _, _ := backedUpDemo(t)
	id := regexp.MustCompile(`demo/\S+`).FindString(ok(t, "backup", "list", "--target", "offsite", "demo"))
	ok(t, "backup", "attach", "other", "demo")
	ok(t, "vm", "start", "other")
	require.NoError(t, block.ReadAt(s.FindVM("other").Backends().Disk(0), make([]byte, 512), 0))
	refusedWith(t, exitConflict, "a node reads it", "backup", "delete", id)
	ok(t, "vm", "stop", "other")
	ok(t, "backup", "delete", id)
}

func TestBackupTestLeavesNothing(t *testing.T) {
	backedUpDemo(t)
	require.Contains(t, ok(t, "backup", "test", "demo", "--within", "1s"), "its copy has run for 1s")
	require.NotContains(t, ok(t, "volume", "list")+ok(t, "vm", "list"), "test")
}

// TestNewClusterRestoresFromTargetAndKey: nothing of the old installation is left but the bucket and the recovery key.
func TestNewClusterRestoresFromTargetAndKey(t *testing.T) {
	tier.Long(t)
	bucket, key := targettest.NewMemory(), filepath.Join(t.TempDir(), "recovery.key")
	newCluster := func(names ...string) []*servertest.Site {
		i := servertest.InstallForBackups(t)
		r := i.NewRack()
		r.Serve = servertest.WithTarget(bucket)
		nodes := r.AddCluster(i, names...)
		useKeyFolder(t, i.Keys)
		ok(t, "context", "set", names[0], nodes[0].Address)
		ok(t, "pool", "create", "tank", "east/1")
		addTarget(t, key)
		return nodes
	}
	old := newCluster("a", "b")
	ok(t, "volume", "upload", write(t, someDisk), "tank/db")
	ok(t, "vm", "create", "-f", write(t, "{name: db, memory: 8M, kernel: talk, tags: [prod], disks: [{volume: tank/db}], nics: [{network: lan}]}"))
	ok(t, "vm", "protect", "db", "--priority", "7")
	ok(t, "vm", "start", "db")
	ok(t, "--on", "b", "volume", "upload", write(t, someDisk[:8192]), "main/notes")
	ok(t, "--on", "b", "vm", "create", "-f", write(t, "{name: notes, memory: 8M, kernel: talk, tags: [prod], disks: [{volume: main/notes}]}"))
	require.Contains(t, succeeds(t, "backup", "job", "add", "nightly", "--target", "offsite", "--tag", "prod", "--at", "02:00"), "keeps all its backups")
	require.Len(t, strings.Fields(ok(t, "backup", "run", "nightly")), 3)
	mac := regexp.MustCompile(`\b([0-9a-f]{2}:){5}[0-9a-f]{2}\b`).FindString(ok(t, "vm", "show", "db"))
	require.NotEmpty(t, mac)

	visible := ok(t, "cluster", "export") + ok(t, "node", "report") + ok(t, "node", "log") + ok(t, "audit") + ok(t, "task", "list") + ok(t, "-o", "json", "backup", "target", "list")
	text := string(read(t, key))
	for _, secret := range []string{"backup-password", regexp.MustCompile(`AGE-SECRET-KEY-\S+`).FindString(text)} {
		require.NotContains(t, visible, secret)
	}
	for _, s := range old {
		s.Fail()
	}

	fresh := newCluster("c", "d")
	require.Regexp(t, `_settings +1 .*\ndb +1 .*\nnotes +1 `, ok(t, "backup", "list", "--target", "offsite"))
	ok(t, "backup", "restore", "--target", "offsite", "db")
	ok(t, "--on", "d", "backup", "restore", "--target", "offsite", "notes")
	requireContent(t, someDisk, "tank/db")
	ok(t, "vm", "start", "db")
	require.Eventually(t, func() bool { return regexp.MustCompile(`db +running`).MatchString(ok(t, "vm", "list")) }, time.Minute, 50*time.Millisecond)
	require.Contains(t, ok(t, "vm", "show", "db"), mac)
	configuration, err := fresh[0].As("ann").Cluster().Configuration(t.Context())
	require.NoError(t, err)
	require.Len(t, configuration.VMs, 1)
	require.Equal(t, 7, configuration.VMs[0].Protection.Priority)
}
