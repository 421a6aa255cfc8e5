package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/control/backup"
	"ringo/frontend/server/servertest"
)

func TestNotesInAFolder(t *testing.T) {
	at(t, servertest.New(t), "ann")
	dir := t.TempDir()
	id := regexp.MustCompile(`other/\w+`).FindString(ok(t, "backup", "create", dir, "other", "--notes", "before\nthe upgrade"))
	require.Regexp(t, `MARKS +NOTES\n.* before the upgrade\n`, ok(t, "backup", "list", dir))
	manifest := read(t, filepath.Join(dir, "backups", id+".json"))

	ok(t, "backup", "set", dir, id, "--notes", "")
	require.NotContains(t, ok(t, "backup", "list", dir), "NOTES")
	ok(t, "backup", "set", dir, id, "--notes", "keep for the audit")
	require.Contains(t, ok(t, "backup", "list", dir, "-o", "json"), `"notes": "keep for the audit"`)
	require.Equal(t, manifest, read(t, filepath.Join(dir, "backups", id+".json")))
	refusedWith(t, exitUsage, "give --notes", "backup", "set", dir, id)
	refusedWith(t, exitUsage, "--notes: found 1025 bytes", "backup", "set", dir, id, "--notes", strings.Repeat("x", 1025))

	notes := filepath.Join(dir, "backups", id+".notes")
	require.NoError(t, os.WriteFile(notes, []byte("\x1b[2J"), 0o600))
	require.Contains(t, ok(t, "backup", "list", dir), backup.UnreadableNotes)
	ok(t, "backup", "verify", dir)
	ok(t, "backup", "prune", dir, "--delete", id)
	require.NoFileExists(t, notes)
}

func TestNotesOfAJob(t *testing.T) {
	backedUpDemo(t)
	require.Contains(t, succeeds(t, "backup", "job", "set", "nightly", "--notes", "{{vm}} by {{job}} on {{node}}", "--summary", "always"), "no receiver")
	refused(t, "expected one of {{vm}}", "backup", "job", "set", "nightly", "--notes", "{{name}}")
	id := strings.TrimSpace(ok(t, "backup", "run", "nightly", "demo"))
	require.Regexp(t, id+` .* demo by nightly on web\n`, ok(t, "vm", "backups", "demo"))
	ok(t, "backup", "run", "nightly", "_settings", "--notes", "by hand")
	require.Contains(t, ok(t, "backup", "list", "--target", "offsite", "_settings"), "by hand")
	ok(t, "backup", "set", id, "--notes", "changed")
	require.Regexp(t, id+` .* changed\n`, ok(t, "backup", "list", "--target", "offsite", "demo"))
	refusedWith(t, exitAbsent, "demo/absent", "backup", "set", "demo/absent", "--notes", "x")

	ok(t, "alert", "receiver", "create", "ops", "--mail", "mail.invalid", "--from", "ringo@example.org", "--to", "ann@example.org")
	ok(t, "backup", "job", "set", "nightly", "--summary-to", "ops")
	require.Regexp(t, `summary +always to ops\nnotes +\{\{vm`, ok(t, "backup", "job", "show", "nightly"))
	refused(t, "sends its summary to ops", "alert", "receiver", "delete", "ops")
	ok(t, "backup", "job", "set", "nightly", "--summary", "never", "--notes", "")
	ok(t, "alert", "receiver", "delete", "ops")
}
