package repository

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/require"

	"ringo/control/backup/backuptest"
	"ringo/control/backup/target"
	"ringo/control/outbound"
	"ringo/testkit/s3test"
	"ringo/testkit/sshtest"
)

const build = "../../../build"

func storeAt(t testing.TB, server *s3test.Server, url string, lock time.Duration) target.Store {
	store, err := target.Open(target.Config{URL: url, Secret: s3test.Secret, Lock: lock, Outbound: outbound.Config{CA: server.CA}})
	require.NoError(t, err)
	t.Cleanup(store.Close)
	return store
}

// An intruder with the bucket's credentials deletes what is not locked, and overwrites or hides the rest.
func TestLockedBackupsSurviveTheBucketsCredentials(t *testing.T) {
	t.Run("SeaweedFS", func(t *testing.T) { surviveTheCredentials(t, s3test.Start(t, build)) })
	t.Run("MinIO", func(t *testing.T) { surviveTheCredentials(t, s3test.StartMinIO(t, build)) })
}

func surviveTheCredentials(t *testing.T, server *s3test.Server) {
	ctx, url := t.Context(), server.Bucket("locked", true)
	b := &bed{T: t, vm: backuptest.NewVM("web", pageSpan+regionSize), repo: open(t, storeAt(t, server, url, time.Hour))}
	b.vm.Write(pageBlocks, 100, 1)
	first := b.run()
	b.vm.Write(0, 100, 3)
	b.repo = open(t, storeAt(t, server, url, 48*time.Hour))
	second := b.run()
	for _, name := range append(b.needs(second), labelObject) {
		_, until, err := server.Client.GetObjectRetention(ctx, "locked", name, "")
		require.NoError(t, err)
		require.WithinDuration(t, second.LockedUntil, *until, 0, "the lock of a pack that is used again is extended")
	}
	require.Equal(t, []string{first.ID}, b.prune(keepLast(1)).Locked)

	var objects []minio.ObjectInfo
	for o := range server.Client.ListObjectsIter(ctx, "locked", minio.ListObjectsOptions{Recursive: true, WithVersions: true}) {
		require.NoError(t, o.Err)
		objects = append(objects, o)
	}
	for _, hide := range []bool{false, true} {
		for _, o := range objects {
			require.Error(t, server.Client.RemoveObject(ctx, "locked", o.Key, minio.RemoveObjectOptions{VersionID: o.VersionID}), o.Key)
			_, err := server.Client.PutObject(ctx, "locked", o.Key, strings.NewReader("ransom"), 6, minio.PutObjectOptions{})
			require.NoError(t, err)
			if hide {
				require.NoError(t, server.Client.RemoveObject(ctx, "locked", o.Key, minio.RemoveObjectOptions{}))
			}
		}
		var err error
		b.repo, err = Open(ctx, storeAt(t, server, url, 0), testKey) // a restore does not know the lock's duration
		require.NoError(t, err)
		require.Equal(t, []string{first.ID, second.ID}, b.restoreAll())
	}
	b.repo = open(t, storeAt(t, server, url, 96*time.Hour))
	require.NoError(t, b.compare(b.run()))
}

func TestDefaultRetentionOnMinIO(t *testing.T) {
	ctx, server := t.Context(), s3test.StartMinIO(t, build)
	url := server.Bucket("retained", true)
	require.NoError(t, server.Client.SetObjectLockConfig(ctx, "retained", new(minio.Compliance), new(uint(30)), new(minio.Days)))
	b := &bed{T: t, vm: backuptest.NewVM("web", regionSize), repo: open(t, storeAt(t, server, url, 0))}
	for i := range uint64(4) {
		b.vm.Write(0, 9, 3+2*i)
		b.run()
		require.Empty(t, b.notes)
		require.Len(t, b.prune(keepLast(1)).Locked, int(i))
	}
	require.Len(t, b.restoreAll(), 4)
	partials, err := b.repo.Partials(ctx, "web")
	require.NoError(t, err)
	require.Empty(t, partials)
}

// The directory has all objects that the most backups can have.
func TestTheMostBackupsOnOpenSSH(t *testing.T) {
	ctx, server := t.Context(), sshtest.Start(t, build)
	store, err := target.Open(target.Config{URL: server.URL("127.0.0.1", "backups"), Secret: server.Key, HostKey: server.HostKey})
	require.NoError(t, err)
	defer store.Close()
	b := &bed{T: t, vm: backuptest.NewVM("web", regionSize), repo: open(t, store)}
	b.run()
	n, _ := b.repo.namespace("web")
	for i := range maxBackups - 2 {
		for _, suffix := range []string{manifestSuffix, committedSuffix, keptSuffix, damagedSuffix} {
			require.NoError(t, os.WriteFile(filepath.Join(server.Dir, "backups", n.backups, fmt.Sprintf("20000101T000000Z-%08x%s", i, suffix)), nil, 0o644))
		}
	}
	_, err = b.repo.Find(ctx, b.run().ID)
	require.NoError(t, err)
	catalog, err := b.repo.Catalog(ctx)
	require.NoError(t, err)
	require.Equal(t, maxBackups, catalog[0].Backups)
}
