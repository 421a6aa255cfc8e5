package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/machine/nvram"
	"ringo/storage/block"
	"ringo/testkit/tier"
)

// someDisk has data around a hole, and ends within a chunk.
var someDisk = strings.Repeat("data", 1<<15) + strings.Repeat("\x00", 2<<20) + strings.Repeat("end.", 1<<10)

func requireContent(t *testing.T, want, volume string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "volume")
	ok(t, "volume", "download", volume, file)
	requireFile(t, want, file)
}

func TestBackupAndRestore(t *testing.T) {
	s, dir := at(t, servertest.New(t), "ann"), filepath.Join(t.TempDir(), "backup")
	ok(t, "volume", "upload", write(t, someDisk), "main/data")
	ok(t, "volume", "upload", write(t, someDisk[:4096]), "main/shared")
	ok(t, "vm", "create", "-f", write(t, "{name: efi, memory: 64M, firmware: uefi, disks: [{volume: main/shared, read-only: true}]}"))
	efi := s.FindVM("efi")
	variables, err := (&nvram.Record{ClockOffset: time.Hour, ClockSet: true}).Encode()
	require.NoError(t, err)
	require.NoError(t, efi.NVRAM().Set(variables))
	ok(t, "vm", "start", "demo")
	require.Regexp(t, `_settings/\w+: the settings of web\ndemo/\w+: full; .*\nefi/.*\nother/`, ok(t, "backup", "create", dir))
	require.Regexp(t, `demo/\S+: incremental; disks of 2.13M, 0B received`, ok(t, "backup", "create", dir, "demo"))
	require.Regexp(t, `demo/.* full .*bundle: talk\ndemo/.* incremental `, ok(t, "backup", "list", dir, "demo"))
	require.Equal(t, 5, strings.Count(ok(t, "backup", "verify", dir), ": good\n"))

	macOf := func(s *servertest.Site, vm string) string {
		mac, _, _ := s.FindVM(vm).Backends().NICStats(0)
		return mac.String()
	}
	refusedWith(t, exitConflict, "another NAME", "backup", "restore", dir, "demo")
	refusedWith(t, exitFailed, "--network lan=NETWORK", "backup", "restore", dir, "demo", "copy", "--network", "wan")
	ok(t, "backup", "restore", dir, "demo", "copy")
	requireContent(t, someDisk, "main/copy-data")
	require.NotEqual(t, macOf(s, "demo"), macOf(s, "copy"))
	require.Contains(t, ok(t, "backup", "restore", dir, "_settings", "--into", dir+"-settings"), "ringoctl --node web apply -f")
	ok(t, "apply", "--dry-run", "-f", filepath.Join(dir+"-settings", "node-web.yaml"))

	elsewhere := servertest.New(t)
	at(t, elsewhere, "ann")
	ok(t, "vm", "delete", "demo")
	ok(t, "backup", "restore", dir, "demo", "moved", "--keep-identity")
	require.Equal(t, macOf(s, "demo"), macOf(elsewhere, "moved"))
	ok(t, "vm", "start", "moved")
	ok(t, "backup", "restore", dir, "efi")
	requireContent(t, someDisk[:4096], "main/shared")
	restored := elsewhere.FindVM("efi")
	require.Equal(t, efi.Definition().UUID, restored.Definition().UUID)
	kept, err := restored.NVRAM().Get()
	require.NoError(t, err)
	require.Equal(t, variables, kept)

	refusedWith(t, exitUsage, "--keep-last", "backup", "prune", dir)
	require.Regexp(t, `^demo/\w+: removed\n\S+ freed\n$`, ok(t, "backup", "prune", dir, "--keep-last", "1"))
	ok(t, "backup", "verify", dir)
}

func TestFailedRestoreLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	at(t, servertest.New(t), "ann")
	ok(t, "volume", "upload", write(t, someDisk), "main/data")
	ok(t, "volume", "create", "main/empty", "1M")
	ok(t, "vm", "create", "-f", write(t, "{name: db, memory: 8M, kernel: talk, disks: [{volume: main/empty}, {volume: main/data}]}"))
	ok(t, "backup", "create", dir, "db", "--no-base")
	manifest, _ := filepath.Glob(filepath.Join(dir, "backups/db/*.json"))
	text := read(t, manifest[0])
	chunks, _ := filepath.Glob(filepath.Join(dir, "chunks/*/*"))
	for _, name := range chunks {
		if !bytes.Contains(text, []byte(filepath.Base(name))) { // not a page of the index
			require.NoError(t, os.WriteFile(name, []byte("noise"), 0o600))
		}
	}
	refusedWith(t, exitFailed, "has another checksum", "backup", "restore", dir, "db", "copy")
	require.NotContains(t, ok(t, "volume", "list")+ok(t, "vm", "list"), "copy")
	refusedWith(t, exitFailed, "disk 1: damaged", "backup", "verify", dir)
	ok(t, "backup", "create", dir, "db")
	ok(t, "backup", "verify", dir)
}

func TestBackupInACluster(t *testing.T) {
	tier.Long(t)
	r, dir := onRack(t, servertest.Install(t), "a", "b"), t.TempDir()
	ok(t, "pool", "create", "tank", "east/1")
	ok(t, "volume", "upload", write(t, someDisk), "tank/db")
	ok(t, "vm", "create", "-f", write(t, "{name: db, memory: 8M, kernel: talk, disks: [{volume: tank/db}], snapshot-every: 24h, snapshot-keep: 1}"))
	ok(t, "vm", "protect", "db", "--priority", "7")
	require.Contains(t, ok(t, "backup", "create", dir, "db"), "full")
	require.Contains(t, ok(t, "backup", "create", dir, "db"), "incremental")
	reading, err := r.Nodes[0].As("ann").Exports().Open(t.Context(), "db", v1.NewExport{})
	require.NoError(t, err)
	require.Contains(t, ok(t, "vm", "start", "db"), "is waiting") // it starts once the export has ended
	require.NoError(t, r.Nodes[0].As("ann").On("a").Exports().Close(t.Context(), "db", reading.ID))
	owner := func() (from, to *servertest.Site) {
		require.Eventually(t, func() bool {
			for i, s := range r.Nodes {
				if v, err := s.Node.VMs.Find("db"); err == nil && v.Backends().Disk(0) != nil {
					from, to = s, r.Nodes[1-i]
				}
			}
			return from != nil
		}, time.Minute, 10*time.Millisecond)
		return from, to
	}
	from, to := owner()
	v := from.FindVM("db")
	changed := strings.Repeat("x", 4096)
	require.NoError(t, block.WriteAt(v.Backends().Disk(0), []byte(changed), 0))

	c := from.As("ann")
	x, err := c.Exports().Open(t.Context(), "db", v1.NewExport{})
	require.NoError(t, err)
	ok(t, "--on", from.Name, "vm", "migrate", "db", "--to", to.Name)
	require.Error(t, c.Exports().Download(t.Context(), "db", x.ID, x.Disks[0], 0, false, func(_, _ uint64, _ []byte) error { return nil }))
	_ = c.Exports().Close(t.Context(), "db", x.ID) // its volume has left
	require.Regexp(t, `incremental; .* 64K received`, ok(t, "backup", "create", dir, "db"))

	ok(t, "backup", "restore", dir, "db", "copy")
	requireContent(t, changed+someDisk[4096:], "tank/copy")
	ok(t, "backup", "create", dir, "--settings-only")
	require.Regexp(t, `(?s)node-a.yaml.*node-b.yaml.*pool create tank east/1 --copies 1.*vm protect copy --priority 7`, ok(t, "backup", "restore", dir, "_settings", "--into", dir+"/out"))
	refusedWith(t, exitFailed, "choose one with --on", "backup", "create", dir, "demo")

	ok(t, "vm", "create", "-f", write(t, "{name: lun, memory: 8M, kernel: talk, disks: [{san: west/1}]}"))
	require.NoError(t, r.Targets["west"].Unit.View(func(data []byte) error {
		copy(data, "on the LUN")
		return nil
	}))
	ok(t, "vm", "start", "lun")
	refusedWith(t, exitConflict, "--skip-disk lun:0", "backup", "create", dir, "lun")
	ok(t, "backup", "create", dir, "lun", "--skip-disk", "0")
	require.Contains(t, ok(t, "backup", "list", dir, "lun"), "west/1: it was skipped")
	ok(t, "vm", "stop", "lun")
	x, err = r.Nodes[0].As("ann").Exports().Open(t.Context(), "lun", v1.NewExport{})
	require.NoError(t, err)
	_, err = r.Nodes[0].As("ann").VMs().Act(t.Context(), "lun", client.Any, v1.ActionStart)
	require.Error(t, err, "it is held off")
	require.NoError(t, r.Nodes[0].As("ann").Exports().Close(t.Context(), "lun", x.ID))
	ok(t, "backup", "create", dir, "lun")
	ok(t, "backup", "restore", dir, "lun", "thin", "--pool", "main")
	requireContent(t, "on the LUN"+strings.Repeat("\x00", 96<<20-10), "main/thin-disk0")

	ok(t, "vm", "delete", "lun")
	ok(t, "vm", "create", "-f", write(t, "{name: shared, memory: 8M, kernel: talk, disks: [{san: west/1, multi-writer: true}]}"))
	refusedWith(t, exitConflict, "is multi-writer", "backup", "create", dir, "shared")
}

func TestBackupOfImagesAndReadOnlyDisks(t *testing.T) {
	dir, image := t.TempDir(), filepath.Join(t.TempDir(), "data.qcow2")
	at(t, servertest.New(t), "ann")
	ok(t, "volume", "upload", write(t, someDisk), "main/data")
	ok(t, "vm", "export", "demo", image)
	ok(t, "volume", "upload", image, "main/db", "--format", "raw")
	ok(t, "vm", "delete", "demo")
	ok(t, "vm", "create", "-f", write(t, "{name: db, memory: 8M, kernel: talk, disks: [{volume: main/db, format: qcow2}, {volume: main/data, read-only: true}]}"))
	ok(t, "vm", "start", "db")
	ok(t, "backup", "create", dir, "db")
	ok(t, "backup", "restore", dir, "db", "copy")
	requireContent(t, someDisk, "main/copy")
	requireContent(t, someDisk, "main/copy-data")

	ok(t, "vm", "stop", "db")
	ok(t, "apply", "-f", write(t, strings.Replace(ok(t, "export"), "format: qcow2", "format: raw", 1)))
	require.Contains(t, ok(t, "backup", "create", dir, "db"), ": full;")
}

func TestKeptSnapshotLetsDisksAndVMsMove(t *testing.T) {
	tier.Long(t)
	dir := t.TempDir()
	onRack(t, servertest.Install(t), "a", "b")
	ok(t, "volume", "upload", write(t, someDisk), "main/db")
	ok(t, "vm", "create", "-f", write(t, "{name: db, memory: 8M, kernel: talk, disks: [{volume: main/db}]}"))
	ok(t, "vm", "start", "db")
	ok(t, "backup", "create", dir, "db")
	ok(t, "vm", "move-disk", "db", "0", "--to", "main/moved", "--delete-source")
	require.Contains(t, ok(t, "backup", "create", dir, "db"), ": full;")
	require.Equal(t, 2, strings.Count(ok(t, "volume", "list"), "@backup+"), "one checkpoint and one disk")
	ok(t, "vm", "migrate", "db", "--to", "b")
	require.Contains(t, ok(t, "backup", "create", dir, "db"), ": full;")
	ok(t, "backup", "restore", dir, "db", "copy")
	requireContent(t, someDisk, "main/copy-moved")
}

func TestExport(t *testing.T) {
	dir := t.TempDir()
	at(t, servertest.New(t), "ann")
	raw := write(t, someDisk)
	ok(t, "volume", "upload", raw, "main/data")
	ok(t, "vm", "start", "demo")
	qcow2, ova := filepath.Join(dir, "demo.qcow2"), filepath.Join(dir, "demo.ova")
	ok(t, "vm", "export", "demo", qcow2)
	ok(t, "vm", "export", "demo", ova)
	refusedWith(t, exitFailed, "already", "vm", "export", "demo", ova)
	refusedWith(t, exitUsage, ".qcow2", "vm", "export", "demo", "demo.vhd")
	require.NotContains(t, ok(t, "volume", "list"), "@")
	left, _ := os.ReadDir(dir)
	require.Len(t, left, 2)

	ok(t, "volume", "upload", qcow2, "main/again")
	requireContent(t, someDisk, "main/again")
	require.Regexp(t, `(?s)memory: 8M.*network: lan`, ok(t, "vm", "import", ova, "back", "--dry-run"))
	ok(t, "vm", "import", ova, "back")
	requireContent(t, someDisk, "main/back-disk0")

	if _, err := exec.LookPath("qemu-img"); err != nil {
		tier.Missing(t, err)
	}
	for _, line := range [][]string{
		{"qemu-img", "check", qcow2}, {"qemu-img", "compare", qcow2, raw},
		{"tar", "-C", dir, "-xf", ova}, {"qemu-img", "compare", filepath.Join(dir, "demo-disk0.vmdk"), raw},
	} {
		out, err := exec.Command(line[0], line[1:]...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.False(t, regexp.MustCompile(`(?i)warning|leak`).Match(out), "%s", out)
	}
}

func TestSnapshotIsRefusedBeforeItsTask(t *testing.T) {
	s := at(t, servertest.New(t), "ann")
	refusedWith(t, exitFailed, `"vor Änderung" cannot name a snapshot`, "snapshot", "create", "other", "vor Änderung")
	require.NotContains(t, ok(t, "task", "list"), "snapshot")
	require.NoError(t, s.Node.Editor.Define("raw", []byte("{name: raw, memory: 8M, kernel: talk, disks: [{device: sdb}]}"), ""))
	support, err := s.As("vic").Snapshots().Support(t.Context(), "raw")
	require.NoError(t, err)
	require.Equal(t, v1.SnapshotSupport{Why: "sdb is a disk of the machine, of which there are no snapshots; take a volume, or set disks[0].snapshot to false", MaxName: 55}, support)
}

func TestDownloadOfADiskInUseFailsAtOnce(t *testing.T) {
	at(t, servertest.New(t), "ann")
	ok(t, "volume", "create", "main/data", "1M")
	ok(t, "vm", "start", "demo")
	errOut := errorOf(t, exitConflict, "volume", "download", "main/data", filepath.Join(t.TempDir(), "x"))
	require.NotContains(t, errOut, "tries")
}
