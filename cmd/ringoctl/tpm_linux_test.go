package main

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/devices/tpm/tpmtest"
	"ringo/frontend/server/servertest"
	"ringo/machine/nvram"
	"ringo/node/nodetest"
)

func TestTPMIsTheDefaultForNewWindowsVMs(t *testing.T) {
	at(t, servertest.New(t), "ann")
	plan := func(flags ...string) string {
		return ok(t, append([]string{"vm", "create", "win", "--memory", "16M", "--disk", "1M", "--dry-run"}, flags...)...)
	}
	require.Contains(t, plan("--os", "windows"), "tpm: true")
	require.Contains(t, plan("--tpm"), "tpm: true")
	require.NotContains(t, plan()+plan("--os", "windows", "--tpm=false")+plan("--os", "windows", "--firmware", "bios"), "tpm")

	ok(t, "vm", "create", "-f", write(t, "{name: new, memory: 16M, os: windows}"))
	require.Regexp(t, `tpm:? +(yes|true)`, ok(t, "vm", "show", "new"))
	ok(t, "vm", "create", "-f", write(t, "{name: old, memory: 16M, os: windows, tpm: false}"))
	ok(t, "vm", "set", "old", "memory=18M")
	ok(t, "vm", "clone", "old", "copy")
	require.NotContains(t, ok(t, "vm", "show", "old")+ok(t, "vm", "show", "copy"), "tpm")
	refused(t, "it needs firmware", "vm", "set", "demo", "tpm=true")
}

func TestTPMThroughCloneBackupAndDeletion(t *testing.T) {
	s, dir := at(t, servertest.New(t), "ann"), t.TempDir()
	ok(t, "vm", "create", "win", "--memory", "16M", "--disk", "1M", "--tpm", "--start")
	nodetest.AskTPM(t, s.Node, "win", tpmtest.Write, "key")
	secret := func(name string) string {
		r, err := nvram.Decode(s.Node.Config.Store().NVRAM(name))
		require.NoError(t, err)
		return tpmtest.Written(r.TPM)
	}
	ok(t, "backup", "create", dir, "win")
	ok(t, "vm", "stop", "win")
	ok(t, "backup", "restore", dir, "win", "restored")
	require.Contains(t, ok(t, "vm", "clone", "win", "fresh"), "has a new TPM")
	ok(t, "vm", "clone", "win", "twin", "--keep-tpm")
	ok(t, "vm", "create", "third", "--from", "win", "--keep-tpm")
	require.Equal(t, []string{"key", "", "key", "key"}, []string{secret("restored"), secret("fresh"), secret("twin"), secret("third")})

	ok(t, "vm", "set", "win", "tpm=false")
	refused(t, "--discard-tpm", "vm", "delete", "win", "--yes")
	refused(t, "--discard-tpm", "vm", "delete", "win", "--with-disks", "--with-snapshots")
	require.Equal(t, "key", secret("win"))
	ok(t, "vm", "delete", "win", "--discard-tpm")
	ok(t, "vm", "delete", "twin", "--with-disks", "--discard-tpm")
	ok(t, "vm", "delete", "fresh") // it has never run
}

func TestOnlyAdministratorsReadTheTPM(t *testing.T) {
	s := at(t, servertest.New(t), "ann")
	ok(t, "vm", "create", "win", "--memory", "16M", "--disk", "1M", "--tpm", "--start")
	nodetest.AskTPM(t, s.Node, "win", tpmtest.Write, "key")
	ok(t, "snapshot", "create", "win", "first")
	record := base64.StdEncoding.EncodeToString(s.Node.Config.Store().NVRAM("win"))
	volumes, err := s.As("ann").Volumes().List(t.Context())
	require.NoError(t, err)

	at(t, s, "oli")
	refused(t, v1.RoleAdminister, "backup", "create", t.TempDir(), "win")
	for _, v := range volumes { // one of them has the snapshot's state
		refused(t, v1.RoleAdminister, "volume", "download", v.Name, filepath.Join(t.TempDir(), "x"))
	}
	for _, path := range []string{"/v1/settings", "/v1/node", "/v1/vms/win", "/v1/vms/win/text", "/v1/vms/win/snapshots"} {
		var answer json.RawMessage
		require.NoError(t, s.As("oli").Do(t.Context(), http.MethodGet, path, "", nil, &answer))
		require.NotContains(t, string(answer), record[:12], path) // all records begin so
	}
	require.NotContains(t, ok(t, "node", "report", "--log"), record[:12])
}

func TestReplaceDiscardsATPMOnlyOnRequest(t *testing.T) {
	s, dir := at(t, servertest.New(t), "ann"), t.TempDir()
	// The storage seed is where the reference implementation has it.
	state := func(seed, counter string) string {
		return strings.Repeat(counter, 376) + "\x40\x00" + strings.Repeat(seed, 64)
	}
	run := func(name, written string) {
		ok(t, "vm", "start", name)
		nodetest.AskTPM(t, s.Node, name, tpmtest.Write, written)
		ok(t, "vm", "stop", name)
	}
	stored := func() string {
		r, err := nvram.Decode(s.Node.Config.Store().NVRAM("win"))
		require.NoError(t, err)
		return tpmtest.Written(r.TPM)
	}
	ok(t, "vm", "create", "plain", "--memory", "16M", "--disk", "1M")
	for _, name := range []string{"win", "vault"} {
		ok(t, "vm", "create", name, "--memory", "16M", "--disk", "1M", "--tpm")
		run(name, state(name[:1], "1"))
	}
	ok(t, "backup", "create", dir, "win", "vault", "plain")

	run("win", state("w", "2"))
	ok(t, "backup", "restore", dir, "win", "--replace")
	require.Equal(t, state("w", "1"), stored(), "an earlier state of its own TPM")

	run("win", state("c", "1")) // cleared
	for backup, has := range map[string]string{"win": "another", "vault": "another", "plain": "none"} {
		refused(t, "the backup has "+has, "backup", "restore", dir, backup, "win", "--replace")
	}
	require.Equal(t, state("c", "1"), stored())
	refused(t, "it needs replace", "backup", "restore", dir, "vault", "new", "--discard-tpm")
	ok(t, "backup", "restore", dir, "vault", "win", "--replace", "--discard-tpm")
	require.Equal(t, state("v", "1"), stored())
	ok(t, "backup", "restore", dir, "plain", "win", "--replace", "--discard-tpm")
	require.Empty(t, stored())
}
