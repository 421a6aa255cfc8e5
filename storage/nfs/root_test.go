package nfs

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/nfs/memserver"
	"ringo/storage/nfs/proto"
	"ringo/storage/share"
)

func exportsAt(paths ...string) (all []memserver.Export) {
	for _, path := range paths {
		all = append(all, memserver.Export{Path: path})
	}
	return all
}

func mount4(t *testing.T, s *memserver.Server, path string) error {
	m, err := newServer(configOf(s, path)).Mount(t.Context(), Version4)
	if err == nil {
		m.Close()
	}
	return err
}

func TestFilesLandInTheExportThatWasNamed(t *testing.T) {
	for name, c := range map[string]struct {
		root, folder string
		exports      []string
		decoy        string // a file that makes a folder with a misleading name
		only3        bool
	}{
		"below the root":         {root: "/srv/export", folder: "/srv/export/vms/backups", exports: []string{"/srv/export", "/srv/export/vms"}},
		"the root itself":        {root: "/srv/export", folder: "/srv/export/a/b", exports: []string{"/srv/export"}},
		"a root without export":  {root: "/mnt", folder: "/mnt/tank/vms/backups", exports: []string{"/mnt/tank/vms"}},
		"beside a stray folder":  {root: "/srv", folder: "/srv/vms/backups", exports: []string{"/srv", "/srv/vms"}, decoy: "/srv/srv/vms/old/pack"},
		"outside the root":       {root: "/a", folder: "/b/backups", exports: []string{"/a", "/b"}, only3: true},
		"outside, with its twin": {root: "/a", folder: "/b/vms/backups", exports: []string{"/a", "/b/vms"}, decoy: "/a/vms/file", only3: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := serve(t, options{Root4: c.root, Exports: exportsAt(c.exports...)})
				if c.decoy != "" {
					s.Put(c.decoy, nil)
				}
				f := open(t, configOf(s, c.folder))
				require.NoError(t, f.MakeDir(t.Context(), "."))
				require.NoError(t, f.WriteFile(t.Context(), "pack", []byte("data")))
				require.Equal(t, []string{"pack"}, s.Names(c.folder))
				err := mount4(t, s, c.folder)
				if c.only3 {
					require.ErrorContains(t, err, "below the root of NFS 4")
				} else {
					require.NoError(t, err)
				}
			})
		})
	}
}

func TestAFoundExportNeedsNoListAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serve(t, options{Root4: "/srv", Exports: exportsAt("/srv", "/srv/vms")})
		f := open(t, configOf(s, "/srv/vms"))
		require.NoError(t, f.WriteFile(t.Context(), "a", nil))
		s.Stop()
		s.Set(func(o *options) { o.NoMount = true })
		s.Start()
		require.NoError(t, f.WriteFile(t.Context(), "b", nil))
		require.Equal(t, []string{"a", "b"}, s.Names("/srv/vms"))
	})
}

func TestAListedExportIsNeverCreated(t *testing.T) {
	inVersions(t, options{Exports: exportsAt("/srv", "/srv/vms")}, func(t *testing.T, s *memserver.Server) {
		require.NoError(t, open(t, configOf(s, "/srv")).RemoveDir(t.Context(), "vms"))
		require.ErrorIs(t, open(t, configOf(s, "/srv/vms/backups")).MakeDir(t.Context(), "."), share.ErrRefused)
		require.Empty(t, s.Names("/srv"))
	})
}

// FreeBSD answers a client that an export does not list with NFS4ERR_NOFILEHANDLE.
func TestNoFileHandleIsARefusal(t *testing.T) {
	const opLookup, opGetAttr = 15, 9
	refuse := func(operation uint32) uint32 {
		if operation == opLookup || operation == opGetAttr {
			return uint32(proto.ErrNoHandle)
		}
		return 0
	}
	stat := func(ctx context.Context, f share.FS) error {
		_, err := f.Stat(ctx, ".")
		return err
	}
	synctest.Test(t, func(t *testing.T) {
		s := serve(t, options{No3: true})
		working := open(t, configOf(s, "/volume1/data"))
		require.NoError(t, stat(t.Context(), working))
		s.Set(func(o *options) { o.Fail = refuse })
		require.ErrorContains(t, stat(t.Context(), open(t, configOf(s, "/volume1/data"))), "add that address to the export's clients")
		time.AfterFunc(5*time.Second, func() { s.Set(func(o *options) { o.Fail = nil }) })
		require.NoError(t, stat(t.Context(), working), "a short withdrawal is an outage")
	})
}
