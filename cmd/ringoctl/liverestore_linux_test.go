package main

import (
	"context"
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/control/backup/target/targettest"
	"ringo/frontend/server/servertest"
	"ringo/internal/release"
	"ringo/node/storage"
	"ringo/storage/block"
	"ringo/storage/pool"
)

func isPackRead(o targettest.Operation) bool {
	return o.Kind == targettest.Get && strings.HasPrefix(o.Name, "packs/")
}

// withholdData makes a target hold back all data of disks, until deliver is called.
func withholdData(bucket *targettest.Memory) (deliver func()) {
	open := make(chan struct{})
	bucket.SetFaults(targettest.Faults{Before: func(ctx context.Context, o targettest.Operation) error {
		if !isPackRead(o) {
			return nil
		}
		select {
		case <-open:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}})
	return func() { close(open) }
}

// awaitOutput repeats a command until its output matches.
func awaitOutput(t *testing.T, pattern string, args ...string) {
	t.Helper()
	wanted := regexp.MustCompile(pattern)
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(5 * time.Millisecond) {
		_, out, _ := call(args...)
		if wanted.MatchString(out) {
			return
		}
		require.True(t, time.Now().Before(end), "%q does not match %s", pattern, out)
	}
}

func newestBackupOfDemo(t *testing.T) string {
	return regexp.MustCompile(`demo/\S+`).FindString(ok(t, "backup", "list", "--target", "offsite", "demo"))
}

func TestAVMRunsWhileItIsRestored(t *testing.T) {
	s, bucket, _ := backedUpDemo(t)
	id, deliver := newestBackupOfDemo(t), withholdData(bucket)
	require.Contains(t, ok(t, "backup", "restore", "--target", "offsite", "demo", "copy", "--live"), "copy: started")
	require.Regexp(t, `copy +running .* 0 % restored`, ok(t, "vm", "list"))
	require.Regexp(t, `main/copy-data .*being restored`, ok(t, "volume", "list"))

	// A write of a whole segment needs nothing from the target.
	written, disk := strings.Repeat("new!", 1<<16), s.FindVM("copy").Backends().Disk(0)
	require.NoError(t, errors.Join(block.WriteAt(disk, []byte(written), 1<<20), block.Sync(disk)))
	require.Regexp(t, `copy +running .* 11 % restored`, ok(t, "vm", "list"))

	refusedWith(t, exitConflict, "It is held for the live restore of VM copy on the node "+servertest.Name, "backup", "delete", id)
	refusedWith(t, exitConflict, "the VM copy is being restored from the backup", "backup", "delete", id, "--break-holds")
	for _, state := range []string{"running", "stopped"} {
		for _, args := range [][]string{
			{"snapshot", "create", "copy", "early"},
			{"vm", "clone", "copy", "twin"},
			{"vm", "rename", "copy", "later"},
			{"backup", "create", t.TempDir(), "copy"},
			{"vm", "move-disk", "copy", "0", "--to", "main/moved"},
			{"volume", "clone", "main/copy-data", "main/cloned"},
			{"volume", "resize", "main/copy-data", "8M"},
			{"volume", "nbd", "main/copy-data", "--", "true"},
			{"vm", "nbd", "copy", "--", "true"},
			{"volume", "download", "main/copy-data", filepath.Join(t.TempDir(), "disk")},
		} {
			code, _, errOut := call(args...)
			require.Contains(t, errOut, "main/copy-data is still being restored", "%v of a %s VM", args, state)
			require.NotZero(t, code)
		}
		if state == "running" {
			ok(t, "vm", "stop", "copy")
		}
	}
	ok(t, "vm", "create", "-f", write(t, "{name: reader, memory: 8M, kernel: talk, disks: [{volume: main/copy-data, read-only: true}]}"))
	refused(t, "it can only be a writable raw disk", "vm", "start", "reader")
	ok(t, "vm", "delete", "reader")
	stored := regexp.MustCompile(`main/restore-map\S+`).FindString(ok(t, "volume", "list"))
	refusedWith(t, exitConflict, "reserved for the map", "volume", "delete", stored)

	ok(t, "vm", "start", "copy")
	got, read := make([]byte, 4096), make(chan error)
	go func() { read <- block.ReadAt(s.FindVM("copy").Backends().Disk(0), got, 0) }()
	deliver()
	require.NoError(t, <-read)
	require.Equal(t, someDisk[:4096], string(got))

	awaitOutput(t, `fetch the rest of VM copy +ann +done`, "task", "list")
	require.NotContains(t, ok(t, "vm", "list")+ok(t, "volume", "list"), "restore")
	ok(t, "snapshot", "create", "copy", "whole")
	ok(t, "backup", "delete", id)
	ok(t, "vm", "stop", "copy")
	requireContent(t, someDisk[:1<<20]+written+someDisk[1<<20+len(written):], "main/copy-data")
}

func TestALiveRestoreFillsAReadOnlyDiskFirst(t *testing.T) {
	backedUpDemo(t)
	ok(t, "volume", "upload", write(t, someDisk), "main/tools")
	ok(t, "vm", "create", "-f", write(t, "{name: reader, memory: 8M, kernel: talk, disks: [{volume: main/tools, read-only: true}]}"))
	id := strings.TrimSpace(ok(t, "backup", "run", "nightly", "reader"))
	ok(t, "backup", "restore", "--target", "offsite", id, "copy", "--live")
	require.Regexp(t, `copy +running`, ok(t, "vm", "list"))
	require.NotContains(t, ok(t, "task", "list"), "fetch the rest")
}

func TestDeletingAVMDuringItsRestore(t *testing.T) {
	_, bucket, _ := backedUpDemo(t)
	deliver := withholdData(bucket)
	for _, name := range []string{"gone", "kept"} {
		ok(t, "backup", "restore", "--target", "offsite", "demo", name, "--live")
		awaitOutput(t, "fetch the rest of VM "+name, "task", "list")
		ok(t, "vm", "stop", name)
	}
	require.Contains(t, ok(t, "vm", "delete", "gone", "--with-disks"), "main/gone-data: deleted for good")
	require.NotContains(t, ok(t, "volume", "list")+ok(t, "volume", "trash"), "gone")
	awaitOutput(t, `fetch the rest of VM gone +ann +done`, "task", "list")

	// A volume that outlives its VM still becomes whole.
	ok(t, "vm", "delete", "kept")
	deliver()
	awaitOutput(t, `fetch the rest of VM kept +ann +done`, "task", "list")
	requireContent(t, someDisk, "main/kept-data")
	require.False(t, isHeld(bucket))
}

func isHeld(bucket *targettest.Memory) bool {
	return slices.ContainsFunc(bucket.Names("backups"), func(name string) bool { return strings.HasSuffix(name, ".held") })
}

// damageData flips a bit in the data that the backup of demo has for its first bytes, and leaves its index whole.
func damageData(bucket *targettest.Memory) {
	for _, pack := range bucket.Names("packs") {
		if strings.HasSuffix(pack, "/000") {
			bucket.Damage(pack, func(data []byte) []byte {
				data[0] ^= 1
				return data
			})
		}
	}
}

func TestDamageDuringALiveRestoreIsAnErrorAndAnAlert(t *testing.T) {
	s, bucket, _ := backedUpDemo(t)
	damageData(bucket)
	ok(t, "backup", "restore", "--target", "offsite", "demo", "--replace", "--live")
	disk, got := s.FindVM("demo").Backends().Disk(0), make([]byte, 4096)
	require.ErrorIs(t, block.ReadAt(disk, got, 0), block.ErrMedium)
	require.NoError(t, block.ReadAt(disk, got, uint64(len(someDisk)-len(got))))
	require.Equal(t, someDisk[len(someDisk)-len(got):], string(got))
	awaitOutput(t, "the live restore of the volume main/data-2 lacks data", "node", "show")
	awaitOutput(t, "256 KiB cannot be restored, the first at byte 0", "task", "list")
	refusedWith(t, exitConflict, "still being restored", "snapshot", "create", "demo", "early")
}

func TestWhatALiveRestoreRefuses(t *testing.T) {
	_, bucket, _ := backedUpDemo(t)
	refusedWith(t, exitUsage, "--live needs --target", "backup", "restore", t.TempDir(), "demo", "--live")
	refused(t, "single disks make no VM", "backup", "restore", "--target", "offsite", "demo", "--disk", "0", "--live")

	ok(t, "backup", "keep", newestBackupOfDemo(t))
	ok(t, "backup", "run", "nightly", "demo")
	bucket.SetFaults(targettest.Faults{Capacity: 1})
	all := regexp.MustCompile(`demo/\S+`).FindAllString(ok(t, "backup", "list", "--target", "offsite", "demo"), -1)
	refusedWith(t, exitConflict, "cannot be held against pruning", "backup", "restore", "--target", "offsite", all[1], "copy", "--live")
	require.NotContains(t, ok(t, "volume", "list"), "copy")
	ok(t, "backup", "restore", "--target", "offsite", all[0], "copy", "--live") // a kept backup needs no hold
	ok(t, "backup", "test", all[1], "--within", "1s")                           // it restores the whole copy instead
}

// An ordinary restore of such a backup fails, and leaves the VM as it was.
func TestALiveRestoreRefusesABackupThatIsKnownToLackData(t *testing.T) {
	for want, spoil := range map[string]func(bucket *targettest.Memory, pack string){
		"is missing": func(bucket *targettest.Memory, pack string) { require.NoError(t, bucket.Delete(t.Context(), pack)) },
		"archive":    func(bucket *targettest.Memory, pack string) { bucket.Archive(pack, true) },
		"verification": func(bucket *targettest.Memory, _ string) {
			damageData(bucket)
			fails(t, "backup", "verify", "--target", "offsite", "demo")
		},
	} {
		_, bucket, _ := backedUpDemo(t)
		id := newestBackupOfDemo(t)
		spoil(bucket, bucket.Names("packs")[0])
		refused(t, want, "backup", "restore", "--target", "offsite", id, "--replace", "--live")
		requireContent(t, someDisk, "main/data")
		require.False(t, isHeld(bucket))
	}
}

func TestTheTargetOfALiveRestoreStays(t *testing.T) {
	_, bucket, _ := backedUpDemo(t)
	ok(t, "backup", "job", "delete", "nightly")
	deliver := withholdData(bucket)
	ok(t, "backup", "restore", "--target", "offsite", "demo", "copy", "--live")
	refusedWith(t, exitConflict, "the VM copy is being restored", "backup", "target", "delete", "offsite")
	ok(t, "backup", "target", "set", "offsite", "--region", "elsewhere")
	ok(t, "backup", "target", "set", "offsite", "s3://s3.example.com/moved")
	for _, name := range bucket.Names("backups") { // all URLs lead to this bucket
		if strings.HasSuffix(name, ".manifest") {
			require.NoError(t, bucket.Delete(t.Context(), name))
		}
	}
	refusedWith(t, exitConflict, "which the new URL lacks", "backup", "target", "set", "offsite", "s3://s3.example.com/empty")
	deliver()
	awaitOutput(t, `fetch the rest of VM copy +ann +done`, "task", "list")
	ok(t, "backup", "target", "delete", "offsite")
}

// A restore asks no question, since it can be undone from the trash. That does not take a half-filled volume.
func TestARestoreDoesNotReplaceAHalfFilledVolume(t *testing.T) {
	_, bucket, _ := backedUpDemo(t)
	withholdData(bucket)
	ok(t, "backup", "restore", "--target", "offsite", "demo", "--replace", "--live")
	ok(t, "vm", "stop", "demo")
	refusedWith(t, exitConflict, "main/data-2 is still being restored", "backup", "restore", "--target", "offsite", "demo", "--replace", "--live")
	require.Contains(t, ok(t, "volume", "list"), "main/data-2")
}

// fillPool leaves half of its reserve free in the pool main.
func fillPool(t *testing.T, s *servertest.Site) {
	fillPoolTo(t, s, func(reserve uint64) uint64 { return reserve / 2 })
}

// fillPoolTo has the volume main/filler take all of the pool main but the bytes that left returns.
func fillPoolTo(t *testing.T, s *servertest.Site, left func(reserve uint64) uint64) {
	ok(t, "volume", "create", "main/filler", "1G")
	p, name, err := s.Node.Pools.Volume("main/filler")
	require.NoError(t, err)
	filler, err := p.Volume(name)
	require.NoError(t, err)
	all, free := p.Space()
	require.NoError(t, block.WriteAt(filler, slices.Repeat([]byte{1}, int(free-left(pool.ImportReserve(all)))&^511), 0))
	require.NoError(t, filler.Close())
}

func TestALiveRestoreLeavesTheLastSpaceToOtherVMs(t *testing.T) {
	s, bucket, _ := backedUpDemo(t)
	deliver := withholdData(bucket)
	ok(t, "backup", "restore", "--target", "offsite", "demo", "copy", "--live")
	fillPool(t, s)
	deliver()
	awaitOutput(t, "reserved for the writes of running VMs", "task", "list")
	require.Regexp(t, `copy +running .* % restored`, ok(t, "vm", "list"))
}

// The pool would make room by emptying its trash, which is all that can undo the restore.
func TestALiveRestoreReplacesNothingUnlessItsDataFits(t *testing.T) {
	s, bucket, _ := backedUpDemo(t)
	fillPoolTo(t, s, func(reserve uint64) uint64 { return reserve + 128<<10 })
	refused(t, "the pool main has room for", "backup", "restore", "--target", "offsite", "demo", "--replace", "--live")
	requireContent(t, someDisk, "main/data")
	require.False(t, isHeld(bucket))
	refused(t, "the pool main has room for", "backup", "test", "demo", "--within", "1s", "--keep")
	ok(t, "backup", "test", "demo", "--within", "1s")

	ok(t, "volume", "delete", "main/filler")
	fillPoolTo(t, s, func(reserve uint64) uint64 { return reserve + 1<<20 }) // less than the disk's size
	ok(t, "backup", "restore", "--target", "offsite", "demo", "--replace", "--live")
	awaitOutput(t, `fetch the rest of VM demo +ann +done`, "task", "list")
}

func TestNoTestBootBeginsInAFullPool(t *testing.T) {
	s, _, _ := backedUpDemo(t)
	fillPool(t, s)
	_, _, errOut := call("backup", "test", "demo", "--within", "1s")
	require.Contains(t, errOut, "reserved for the writes of running VMs")
	require.NotContains(t, errOut, "has ended early")
}

func TestALiveRestoreTakesOverNoVolume(t *testing.T) {
	s, _, _ := backedUpDemo(t)
	require.ErrorIs(t, s.Node.Pools.Restores.Create("main/data", 1<<20, storage.RestoreOrigin{Restore: "late"}), pool.ErrExists)
	requireContent(t, someDisk, "main/data")
}

func TestATestBootLeavesTheLastSpaceToOtherVMs(t *testing.T) {
	s, _, _ := backedUpDemo(t)
	result := make(chan string)
	go func() {
		_, _, errOut := call("backup", "test", "demo", "--within", "10s")
		result <- errOut
	}()
	awaitOutput(t, `demo-test-\w+ +running`, "vm", "list")
	fillPool(t, s)
	require.Contains(t, <-result, "reserved for the writes of running VMs")
}

func TestALiveRestoreNeedsAFinalUpgrade(t *testing.T) {
	i := servertest.InstallForBackups(t)
	i.Level = release.Level04
	at(t, i.Add(servertest.Name, servertest.WithTarget(targettest.NewMemory())), "ann")
	ok(t, "volume", "upload", write(t, someDisk), "main/data")
	addTarget(t, filepath.Join(t.TempDir(), "recovery.key"))
	ok(t, "backup", "job", "add", "nightly", "--target", "offsite", "--at", "02:00")
	ok(t, "backup", "run", "nightly", "demo")
	refusedWith(t, exitConflict, "a live restore is new in release 0.5", "backup", "restore", "--target", "offsite", "demo", "copy", "--live")
	ok(t, "backup", "test", "demo", "--within", "1s")
}

func TestATestBootFetchesOnlyWhatItsGuestReads(t *testing.T) {
	s, bucket, _ := backedUpDemo(t)
	damageData(bucket) // a whole restore would fail
	var fetched atomic.Bool
	bucket.SetFaults(targettest.Faults{Before: func(_ context.Context, o targettest.Operation) error {
		fetched.CompareAndSwap(false, isPackRead(o) && strings.HasSuffix(o.Name, "/000"))
		return nil
	}})
	ok(t, "backup", "test", "demo", "--within", "1s")
	require.False(t, fetched.Load())

	result := make(chan string)
	go func() {
		_, _, errOut := call("backup", "test", "demo", "--within", "1h")
		result <- errOut
	}()
	awaitOutput(t, `demo-test-\w+ +running`, "vm", "list")
	copied := s.FindVM(regexp.MustCompile(`demo-test-\w+`).FindString(ok(t, "vm", "list")))
	require.ErrorIs(t, block.ReadAt(copied.Backends().Disk(0), make([]byte, 512), 0), block.ErrMedium)
	require.Contains(t, <-result, "fails its authentication")
	require.NotContains(t, ok(t, "volume", "list")+ok(t, "vm", "list"), "test")
	ok(t, "backup", "delete", newestBackupOfDemo(t))
}

func TestALiveRestoreIntoALocalPool(t *testing.T) {
	bucket, i := targettest.NewMemory(), servertest.InstallForBackups(t)
	r := i.NewRack()
	r.Serve = servertest.WithTarget(bucket)
	at(t, r.AddCluster(i, servertest.Name)[0], "ann")
	ok(t, "pool", "create", "tank", "data")
	ok(t, "volume", "upload", write(t, someDisk), "main/data")
	addTarget(t, filepath.Join(t.TempDir(), "recovery.key"))
	ok(t, "backup", "job", "add", "nightly", "--target", "offsite", "--at", "02:00")
	ok(t, "backup", "run", "nightly", "demo")

	deliver := withholdData(bucket)
	ok(t, "backup", "restore", "--target", "offsite", "demo", "copy", "--pool", "tank", "--live")
	ok(t, "vm", "stop", "copy")
	refusedWith(t, exitConflict, "still being restored", "volume", "clone", "tank/copy-data", "tank/cloned")
	ok(t, "vm", "start", "copy")
	deliver()
	awaitOutput(t, `fetch the rest of VM copy +ann +done`, "task", "list")
	ok(t, "vm", "stop", "copy")
	requireContent(t, someDisk, "tank/copy-data")
}
