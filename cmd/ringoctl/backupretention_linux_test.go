package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/control/backup/target"
	"ringo/control/backup/target/targettest"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
)

func backupsOfDemo(t *testing.T) []string {
	return regexp.MustCompile(`demo/\S+`).FindAllString(ok(t, "backup", "list", "--target", "offsite", "demo"), -1)
}

func TestAJobPrunesOnlyItsOwnBackups(t *testing.T) {
	backedUpDemo(t)
	nightly := backupsOfDemo(t)
	ok(t, "backup", "job", "add", "often", "--target", "offsite", "--at", "03:00", "--keep-last", "1")
	run := func() string { return strings.TrimSpace(ok(t, "backup", "run", "often", "demo")) }
	run()
	last := run()
	require.ElementsMatch(t, append(nightly, last), backupsOfDemo(t))
	ok(t, "backup", "job", "remove", "nightly")
	last = run()
	require.ElementsMatch(t, append(nightly, last), backupsOfDemo(t))
}

func TestStatusNamesNoBackupThatIsGone(t *testing.T) {
	buckets := map[string]*targettest.Memory{bucketURL: targettest.NewMemory(), bucketURL + "2": targettest.NewMemory()}
	at(t, servertest.InstallForBackups(t).Add(servertest.Name, func(c *server.Config) {
		c.OpenTarget = func(t target.Config) (target.Store, error) { return buckets[t.URL], nil }
	}), "ann")
	key := t.TempDir() + "/recovery.key"
	ok(t, "volume", "upload", write(t, someDisk), "main/data")
	addTarget(t, key)
	ok(t, "backup", "job", "add", "nightly", "--target", "offsite", "--vm", "demo", "--at", "02:00")
	ok(t, "backup", "delete", strings.TrimSpace(ok(t, "backup", "run", "nightly", "demo")))
	require.NotContains(t, ok(t, "vm", "show", "demo"), "last backup")

	old := strings.TrimSpace(ok(t, "backup", "run", "nightly", "demo"))
	addTarget(t, key)
	require.Contains(t, ok(t, "-o", "json", "backup", "status"), old, "the repository is the same")
	ok(t, "backup", "target", "add", "offsite", bucketURL+"2", "--key-file", key, "--secret-file", write(t, servertest.TargetCredentials))
	require.NotContains(t, ok(t, "-o", "json", "backup", "status"), old)
}
