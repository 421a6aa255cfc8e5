package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/internal/release"
)

func TestFolderBackupsFollowTheVM(t *testing.T) {
	for _, format := range []string{"plain", "encrypted"} {
		t.Run(format, func(t *testing.T) {
			s, dir := at(t, servertest.New(t), "ann"), filepath.Join(t.TempDir(), "backup")
			require.NoError(t, s.Node.Config.Store().SetLevel(release.Level04))
			var key []string
			if format == "encrypted" {
				key = []string{"--key-file", dir + ".key"}
				ok(t, "backup", "key", key[1])
			}
			backup := func(verb string, args ...string) string {
				t.Helper()
				return ok(t, append(append([]string{"backup", verb, dir}, args...), key...)...)
			}
			define := func(volume string) {
				ok(t, "volume", "upload", write(t, someDisk), volume)
				ok(t, "vm", "create", "-f", write(t, "{name: web, memory: 8M, kernel: talk, disks: [{volume: "+volume+"}]}"))
			}
			define("main/web")
			require.Contains(t, backup("create", "web"), ": full;")
			ok(t, "cluster", "finalize")
			require.Regexp(t, `: incremental;.* 0B received`, backup("create", "web"))
			ok(t, "vm", "rename", "web", "shop")
			require.Regexp(t, `: incremental;.* 0B received`, backup("create", "shop"))
			define("main/later")
			require.Contains(t, backup("create", "web"), ": full;")
			require.Equal(t, 3, strings.Count(backup("verify", "shop"), ": good"))

			require.NotContains(t, backup("prune", "web", "--keep-last", "1"), "removed")
			require.Equal(t, 2, strings.Count(backup("prune", "shop", "--keep-last", "1"), "removed"))
			require.Equal(t, 2, strings.Count(backup("verify"), ": good"))

			before := s.FindVM("shop")
			id, uuid := before.ID(), before.Latest().UUID
			ok(t, "vm", "delete", "shop", "--with-disks")
			backup("restore", "shop")
			requireContent(t, someDisk, "main/web")
			after := s.FindVM("shop")
			require.Equal(t, []any{id, uuid}, []any{after.ID(), after.Latest().UUID})
			backup("create", "shop")
			require.Equal(t, 2, strings.Count(backup("verify", "shop"), ": good"))
		})
	}
}

func TestARunThatMissesAVMFails(t *testing.T) {
	backedUpDemo(t)
	ok(t, "backup", "job", "set", "nightly", "--vm", "demo,other")
	ok(t, "vm", "rename", "demo", "shop")
	require.Len(t, strings.Fields(ok(t, "backup", "run", "nightly")), 3)
	require.Regexp(t, `demo/.* of shop\n`, ok(t, "backup", "list", "--target", "offsite", "shop"))

	ok(t, "vm", "delete", "other")
	ok(t, "vm", "create", "-f", write(t, "{name: other, memory: 8M, kernel: talk}"))
	ok(t, "backup", "job", "set", "nightly", "--keep-last", "5")
	refusedWith(t, exitFailed, "other was not backed up", "backup", "run", "nightly")
	ok(t, "backup", "job", "set", "nightly", "--vm", "shop,other")
	require.Len(t, strings.Fields(ok(t, "backup", "run", "nightly")), 3)
}
