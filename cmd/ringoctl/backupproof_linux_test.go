package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAJobFindsDamageAndStoresTheDataAgain(t *testing.T) {
	_, bucket, _ := backedUpDemo(t)
	require.Regexp(t, `last verified +20.*100 % of the data`, ok(t, "vm", "show", "demo"))
	require.Regexp(t, `demo +nightly +ok .*\(100 %\)`, ok(t, "backup", "status", "demo"))
	require.Contains(t, ok(t, "backup", "verify", "--target", "offsite", "demo"), "1 backup read back without damage")
	bucket.Damage(bucket.Names("packs")[0], func(p []byte) []byte {
		p[len(p)/2] ^= 1
		return p
	})

	refusedWith(t, exitFailed, "2 backups of the VM demo that cannot be restored, among them the last", "backup", "run", "nightly", "demo")
	require.Regexp(t, `demo +nightly +damaged`, ok(t, "backup", "status"))
	require.Regexp(t, `last backup .*, damaged`, ok(t, "vm", "show", "demo"))
	require.Contains(t, ok(t, "node", "show"), "cannot be restored")
	require.Equal(t, 2, strings.Count(ok(t, "backup", "list", "--target", "offsite", "demo"), "damaged: "))
	refusedWith(t, exitConflict, "2 of 2 backups cannot be restored", "backup", "verify", "--target", "offsite", "demo")

	require.Contains(t, succeeds(t, "backup", "run", "nightly", "demo"), "the last one is not affected")
	ok(t, "backup", "restore", "--target", "offsite", "demo", "copy")
	requireContent(t, someDisk, "main/copy-data")
	ok(t, "backup", "delete", regexp.MustCompile(`demo/\S+`).FindString(ok(t, "backup", "list", "--target", "offsite", "demo")))
	require.Regexp(t, `demo +nightly +ok`, ok(t, "backup", "status"))
	require.NotContains(t, ok(t, "node", "show"), "cannot be restored")
}

func TestStatusListsVMsWithoutAJob(t *testing.T) {
	backedUpDemo(t)
	require.NotContains(t, ok(t, "backup", "status"), "uncovered")
	ok(t, "backup", "job", "add", "nightly", "--target", "offsite", "--at", "02:00", "--vm", "demo")
	require.Eventually(t, func() bool { return regexp.MustCompile(`other +- +uncovered`).MatchString(ok(t, "backup", "status")) }, time.Minute, 10*time.Millisecond)
	refusedWith(t, exitFailed, `no job backs up "other"`, "backup", "status", "other")
}

func TestKeepOneBackup(t *testing.T) {
	backedUpDemo(t)
	folder := t.TempDir()
	ok(t, "backup", "create", folder, "demo")
	for _, place := range [][]string{{"--target", "offsite"}, {folder}} {
		on := func(command string, args ...string) []string {
			return slices.Concat([]string{"backup", command}, place, args)
		}
		id := regexp.MustCompile(`demo/\S+`).FindString(ok(t, on("list", "demo")...))
		ok(t, on("keep", id)...)
		remove := []string{"backup", "delete", id}
		for range 3 {
			if place[0] == folder {
				ok(t, "backup", "create", folder, "demo")
				ok(t, "backup", "prune", folder, "--keep-last", "2")
				remove = on("prune", "--delete", id)
			} else {
				ok(t, "backup", "run", "nightly", "demo")
			}
		}
		list := ok(t, on("list", "demo")...)
		require.Regexp(t, id+` .* kept\n`, list)
		require.Equal(t, 3, strings.Count(list, "demo/"))
		refusedWith(t, map[bool]int{true: exitFailed, false: exitConflict}[place[0] == folder], "is kept", remove...)
		ok(t, on("keep", id, "--release")...)
		ok(t, remove...)
	}
}

func TestRestoreOneDisk(t *testing.T) {
	backedUpDemo(t)
	ok(t, "volume", "upload", write(t, someDisk[:8192]), "main/logs")
	ok(t, "vm", "set", "demo", "--add-disk", "main/logs")
	ok(t, "backup", "run", "nightly", "demo")
	folder := t.TempDir()
	ok(t, "backup", "create", folder, "demo")
	ok(t, "vm", "set", "demo", "--add-tag", "later")

	require.Contains(t, ok(t, "backup", "restore", "--target", "offsite", "demo", "--disk", "1"), "main/logs-2")
	require.Contains(t, ok(t, "backup", "restore", folder, "demo", "--disk", "1"), "main/logs-3")
	require.Contains(t, ok(t, "backup", "restore", "--target", "offsite", "demo", "--disk", "1", "--replace"), "the volume main/logs is in the trash")
	require.Regexp(t, `(?s)main/data\b[^-].*main/logs-4`, ok(t, "vm", "show", "demo"))
	ok(t, "backup", "restore", folder, "demo", "--disk", "1", "--replace")
	require.Regexp(t, `(?s)later.*main/data\b[^-].*main/logs\b[^-]`, ok(t, "vm", "show", "demo"))
	for _, volume := range []string{"main/logs", "main/logs-2", "main/logs-3"} {
		requireContent(t, someDisk[:8192], volume)
	}
	into := filepath.Join(t.TempDir(), "disks")
	ok(t, "backup", "restore", folder, "demo", "--disk", "1", "--into", into)
	files, _ := os.ReadDir(into)
	require.Len(t, files, 2)
	refusedWith(t, exitFailed, "has no disk 5", "backup", "restore", "--target", "offsite", "demo", "--disk", "5")
}

func TestSkippedDisksAreNeitherConfusedNorDeleted(t *testing.T) {
	backedUpDemo(t)
	for _, volume := range []string{"main/scratch", "main/logs"} {
		ok(t, "volume", "create", volume, "1M")
		ok(t, "vm", "set", "demo", "--add-disk", volume)
	}
	folder := t.TempDir()
	ok(t, "backup", "job", "add", "nightly", "--target", "offsite", "--at", "02:00", "--skip-disk", "demo:1")
	ok(t, "backup", "run", "nightly", "demo")
	ok(t, "backup", "create", folder, "demo", "--skip-disk", "demo:1")
	ok(t, "vm", "set", "demo", "--remove-disk", "main/scratch")
	require.Contains(t, succeeds(t, "backup", "run", "nightly", "demo"), "demo:1 stands for main/scratch")
	require.NotContains(t, ok(t, "backup", "list", "--target", "offsite", "demo"), "main/logs: it was skipped")
	refusedWith(t, exitFailed, "that number is main/logs now", "backup", "create", folder, "demo", "--skip-disk", "demo:1")
	require.Contains(t, succeeds(t, "backup", "create", folder, "demo", "--skip-disk", "demo:main/logs"), "main/logs: it was skipped")

	for i, from := range [][]string{{"--target", "offsite"}, {folder}} {
		added := []string{"main/new", "main/newer"}[i]
		ok(t, "volume", "create", added, "1M")
		ok(t, "vm", "set", "demo", "--add-disk", added)
		restore := slices.Concat([]string{"backup", "restore"}, from, []string{"demo", "--replace"})
		require.Regexp(t, `(?s)is replaced; it goes to the trash.*the volume `+added+` stays`, succeeds(t, append(restore, "--dry-run")...))
		require.Contains(t, succeeds(t, restore...), "the volume "+added+" stays")
		require.Contains(t, ok(t, "volume", "list"), added+" ")
	}
}
