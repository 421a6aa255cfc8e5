package repository

import (
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/stretchr/testify/require"

	"ringo/control/backup/backuptest"
	"ringo/control/backup/target"
	"ringo/control/outbound"
	"ringo/testkit/s3test"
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
	ctx, server := t.Context(), s3test.Start(t, build)
	url := server.Bucket("locked", true)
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
