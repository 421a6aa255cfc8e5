package server_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/storage/nfs/memserver"
	"ringo/storage/share"
	"ringo/storage/share/sharetest"
)

var sharedISO = v1.DefinedCDROM{Share: "nas/template/iso/Debian 13.iso"}

// withNAS gives each node that is added its own view of the same files. The first node gets the first view.
func withNAS(t *testing.T) (*servertest.Installation, *[2]*sharetest.Server) {
	i, first := install(t), sharetest.NewServer(t)
	views, added := &[2]*sharetest.Server{first, {Root: first.Root}}, 0
	first.Put(t, "vol/template/iso/Debian 13.iso", sharetest.ISO("Debian", 200))
	i.Customize = func(h *node.Host) { h.OpenShare, added = views[added].Open, added+1 }
	return i, views
}

func (s *site) addShare() {
	s.t.Helper()
	done, err := s.As("ann").Shares().Put(s.t.Context(), "nas", v1.Share{URL: "nfs://nas/vol"})
	require.NoError(s.t, err)
	require.Empty(s.t, done.Warnings)
}

func siteWithShare(t *testing.T) (*site, *sharetest.Server) {
	i, views := withNAS(t)
	s := &site{i.Add("a"), t}
	s.addShare()
	return s, views[0]
}

func (s *site) problemTexts() (all string) {
	for _, p := range s.Node.Problems() {
		all += p.Text + "\n"
	}
	return all
}

func TestShareDefinitions(t *testing.T) { onFakeClock(t, testShareDefinitions) }

func testShareDefinitions(t *testing.T) {
	i, views := withNAS(t)
	s, nas, ctx := &site{i.Add("a"), t}, views[0], t.Context()
	shares := s.As("ann").Shares()
	put := func(name string, x v1.Share) error {
		_, err := shares.Put(ctx, name, x)
		return err
	}
	nas.Password = "hush"
	require.Contains(t, refused(t, http.StatusConflict, put("win", v1.Share{URL: "smb://ann@nas/vol", Secret: "wrong"})).Found, "the password is wrong")
	refused(t, http.StatusNotFound, put("win", v1.Share{URL: "nfs://nas/absent"}))
	require.Contains(t, refused(t, http.StatusUnprocessableEntity, put("win", v1.Share{URL: `\\nas\vol`})).Found, "url: ")
	require.Empty(t, s.Node.Config.Bundle().Shares)

	require.NoError(t, put("win", v1.Share{URL: "smb://ann@nas/vol", Secret: "hush"}))
	s.addShare() // beside a hidden secret
	all, err := s.As("vic").Shares().List(ctx)
	require.NoError(t, err)
	require.Equal(t, v1.ShareStatus{
		Name: "win", URL: "smb://ann@nas/vol", Secret: bundle.HiddenSecret, Library: new(true), State: v1.ShareUp, Size: 1 << 40, Free: 1 << 39,
	}, all[0])
	moved := all[0].Share
	moved.URL += "/template"
	require.NoError(t, put("win", moved))
	require.Equal(t, "hush", s.Node.Config.Bundle().Share("win").Secret)
	for _, path := range []string{"/v1/settings", "/v1/audit"} {
		require.NotContains(t, fmt.Sprint(fetch[any](t, s.As("ann"), path)), "hush")
	}

	for n := range 1001 {
		nas.Put(t, fmt.Sprint("vol/many/", n), nil)
	}
	folder, err := shares.Folder(ctx, "nas", "/template/iso/")
	require.NoError(t, err)
	require.Equal(t, []any{"Debian 13.iso", v1.EntryISO, uint64(200 * 2048), false}, []any{folder.Entries[0].Name, folder.Entries[0].Kind, folder.Entries[0].Size, folder.Partial})
	folder, err = shares.Folder(ctx, "nas", "many")
	require.NoError(t, err)
	require.True(t, folder.Partial)
	for name, status := range map[string]int{"../x": http.StatusUnprocessableEntity, "absent": http.StatusNotFound} {
		_, err = shares.Folder(ctx, "nas", name)
		refused(t, status, err)
	}
	for _, path := range []string{"/v1/shares/nas/files", "/v1/library"} {
		_, err := client.Get[any](ctx, s.As("oli"), path)
		refused(t, http.StatusForbidden, err)
	}

	nas.Hang()
	start := time.Now()
	all, err = shares.List(ctx)
	require.NoError(t, err)
	require.Less(t, time.Since(start), 2*time.Second)
	require.Equal(t, v1.ShareDown, all[1].State)
	require.ErrorContains(t, put("new", v1.Share{URL: "nfs://nas/vol"}), "does not answer")
	require.NoError(t, put("nas", v1.Share{URL: "nfs://nas/vol", Library: new(false)}), "that needs no connection")
	require.Empty(t, s.problemTexts(), "nothing uses it")
	nas.Resume()

	s.addWithDrives("desk", sharedISO)
	_, err = shares.Delete(ctx, "nas")
	require.Contains(t, refused(t, http.StatusConflict, err).Found, "the VM desk uses it")
	require.NoError(t, s.do(http.MethodDelete, "/v1/vms/desk/cdroms/0", nil, nil))
	_, err = shares.Delete(ctx, "nas")
	require.NoError(t, err)
	_, err = shares.Delete(ctx, "nas")
	refused(t, http.StatusNotFound, err)
}

func TestOnlyISOsOfSharesAreMedia(t *testing.T) { onFakeClock(t, testOnlyISOsOfSharesAreMedia) }

func testOnlyISOsOfSharesAreMedia(t *testing.T) {
	s, nas := siteWithShare(t)
	nas.Put(t, "vol/vm.raw", sharetest.ISO("A guest has written this", 20))
	nas.Put(t, "vol/renamed.iso", make([]byte, mib))
	nas.Put(t, "vol/#recycle/old.iso", sharetest.ISO("Old", 20))
	nas.Put(t, "outside.iso", sharetest.ISO("Outside", 20))
	s.addWithDrives("desk", noMedium)
	s.act("desk", "start")
	for _, name := range []string{"nas/vm.raw", "nas/renamed.iso", "nas/../outside.iso", "nas"} {
		refused(t, http.StatusUnprocessableEntity, s.insert("desk", 0, v1.DefinedCDROM{Share: name}))
	}
	for _, name := range []string{"nas/absent.iso", "absent/a.iso"} {
		refused(t, http.StatusNotFound, s.insert("desk", 0, v1.DefinedCDROM{Share: name}))
	}
	s.addWithDrives("typo", v1.DefinedCDROM{Share: "nas/renamed.iso"})
	require.ErrorContains(t, s.do(http.MethodPost, "/v1/vms/typo/start", nil, nil), "no ISO image")

	setTags(t, s.As("ann"), "desk", "[lab]")
	_, err := s.As("ann").Access().ChangeUser(t.Context(), "oli", v1.UserChange{Role: v1.RoleOwn, Tags: "lab"})
	require.NoError(t, err)
	owner := s.As("oli").VMs()
	media, err := owner.Media(t.Context(), "desk")
	require.NoError(t, err)
	require.Equal(t, []string{"share:nas/renamed.iso", "share:" + sharedISO.Share}, media)
	insert := func(c v1.DefinedCDROM) error {
		_, err := owner.Insert(t.Context(), "desk", client.Any, 0, c)
		return err
	}
	require.NoError(t, insert(sharedISO))
	require.Equal(t, "Debian", s.Drive("desk", 0).Label())
	refused(t, http.StatusForbidden, insert(v1.DefinedCDROM{Share: "nas/#recycle/old.iso"}))
	_, err = s.As("ann").Shares().Put(t.Context(), "nas", v1.Share{URL: "nfs://nas/vol", Library: new(false)})
	require.NoError(t, err)
	refused(t, http.StatusForbidden, insert(sharedISO))
}

func TestCDOnAHungShare(t *testing.T) { onFakeClock(t, testCDOnAHungShare) }

func testCDOnAHungShare(t *testing.T) {
	s, nas := siteWithShare(t)
	s.addWithDrives("desk", sharedISO)
	s.act("desk", "start")
	drive := s.Drive("desk", 0)
	require.Equal(t, "Debian", drive.Label())
	within := func(limit time.Duration, f func()) {
		t.Helper()
		start := time.Now()
		f()
		require.Less(t, time.Since(start), limit)
	}

	// The read waits through a hang, a restart, a pause and a snapshot.
	nas.Hang()
	drive.BeginRead(150)
	eventually(t, "it is a problem", func() bool { return strings.Contains(s.problemTexts(), "the share nas, in use by VM desk") })
	within(3*time.Second, func() {
		s.act("desk", "pause")
		s.act("desk", "resume")
		s.runTask("/v1/vms/desk/snapshots", v1.NewSnapshot{Name: "hung"})
	})
	time.Sleep(2 * share.DefaultTimeout)
	nas.Resume()
	nas.Fail(share.ErrRefused)
	time.Sleep(time.Minute)
	require.False(t, drive.Ended())
	nas.Resume()
	require.Equal(t, "Debian", drive.EndRead())
	eventually(t, "the problem is over", func() bool { return s.problemTexts() == "" })

	nas.Hang()
	s.runTask("/v1/vms/desk/snapshots/hung/revert", nil)
	nas.Resume()
	require.Equal(t, "Debian", s.Drive("desk", 0).EndRead())

	// It stops and starts, and gets its medium later.
	nas.Hang()
	drive = s.Drive("desk", 0)
	drive.BeginRead(1)
	time.Sleep(time.Minute)
	within(time.Second, func() { s.act("desk", "stop") })
	within(6*time.Second, func() { s.act("desk", "start") })
	within(time.Second, func() {
		s.act("desk", "stop")
		s.act("desk", "start")
	})
	drive = s.Drive("desk", 0)
	require.Empty(t, drive.Label())
	require.Contains(t, s.problemTexts(), "has no medium in CD drive 0 yet")
	nas.Resume()
	eventually(t, "it has the medium", func() bool { return drive.Label() == "Debian" })

	// A file that is replaced during an outage is not mixed with the old one.
	nas.Fail(share.ErrUnreachable)
	drive.BeginRead(150)
	time.Sleep(time.Second)
	require.NoError(t, os.Remove(filepath.Join(nas.Root, "vol/template/iso/Debian 13.iso")))
	nas.Put(t, "vol/template/iso/Debian 13.iso", sharetest.ISO("Newer", 200))
	nas.Resume()
	require.Empty(t, drive.EndRead())
	require.NoError(t, s.insert("desk", 0, sharedISO))
	require.Equal(t, "Newer", drive.Label())

	nas.Hang()
	drive.BeginRead(150)
	within(time.Second, func() { require.NoError(t, s.do(http.MethodDelete, "/v1/vms/desk/cdroms/0", nil, nil)) })
	require.Empty(t, s.Node.Shares.Users("nas"))
}

func TestLibraryByNFS(t *testing.T) { onFakeClock(t, testLibraryByNFS) }

func testLibraryByNFS(t *testing.T) {
	i, nas := install(t), memserver.New(memserver.Options{
		Exports: []memserver.Export{{Path: "/vol"}, {Path: "/others", Others: true}}, Grace: time.Minute, VolatileHandle: true,
	})
	t.Cleanup(nas.Close)
	iso := sharetest.ISO("Debian", 2048)
	nas.Put("/vol/template/iso/Debian 13.iso", iso)
	var budget atomic.Int64 // bytes of answers before the server stops
	i.Customize = func(h *node.Host) { h.DialSAN = nas.Dial }
	s := &site{i.Add("a"), t}
	_, err := s.As("ann").Shares().Put(t.Context(), "nas", v1.Share{URL: "nfs://nas/others"})
	t.Log(refused(t, http.StatusConflict, err))
	s.addShare()
	require.Equal(t, sharedISO.Share, fetch[v1.Library](t, s.As("ann"), "/v1/library").Entries[0].Name)
	s.addWithDrives("desk", sharedISO)
	s.act("desk", "start")
	drive := s.Drive("desk", 0)
	require.Equal(t, "Debian", drive.Label())

	nas.Stop()
	drive.BeginRead(150)
	time.Sleep(5 * time.Minute)
	require.False(t, drive.Ended())
	nas.Start()
	eventually(t, "the read ends", drive.Ended)
	require.Equal(t, "Debian", drive.EndRead())

	budget.Store(2 * mib)
	nas.Set(func(o *memserver.Options) {
		o.Tamper = func(reply []byte) []byte {
			if left := budget.Add(-int64(len(reply))); left < 0 && left+int64(len(reply)) >= 0 {
				go nas.Stop()
			}
			return reply
		}
	})
	q := v1.Fetch{Volume: "main/copy", URL: "share:" + sharedISO.Share}
	require.ErrorContains(t, s.fetchVolume(q), "the same request continues")
	nas.Start()
	require.NoError(t, s.fetchVolume(q))
	s.requireVolume(q.Volume, iso)
}

func TestSharesInACluster(t *testing.T) { onFakeClock(t, testSharesInACluster) }

func testSharesInACluster(t *testing.T) {
	i, nas := withNAS(t)
	a, b := twoMembers(t, i)
	nas[1].Fail(fmt.Errorf("%w: b is not in the export list", share.ErrRefused))
	done, err := a.As("ann").Shares().Put(t.Context(), "nas", v1.Share{URL: "smb://ann@nas/vol", Secret: "hush"})
	require.NoError(t, err)
	require.Regexp(t, "node b cannot read the share: .*export list", done.Warnings)
	require.Equal(t, "hush", b.Node.Config.Bundle().Share("nas").Secret)
	require.NotContains(t, fetch[v1.Settings](t, b.As("ann"), "/v1/cluster/settings").Text, "hush")
	status := fetch[[]v1.ShareStatus](t, a.As("vic"), "/v1/shares")[0]
	require.Equal(t, []string{v1.ShareDegraded, "b"}, []string{status.State, status.Problems[0].Node})

	a.addWithDrives("desk", sharedISO)
	a.act("desk", "start")
	require.Equal(t, "Debian", a.Drive("desk", 0).Label())
	require.ErrorContains(t, a.migrate("desk", "b"), "export list")
	_, err = b.As("ann").Shares().Delete(t.Context(), "nas")
	require.ErrorContains(t, err, "the VM desk uses it")

	// A read that hangs moves with its VM.
	nas[1].Resume()
	nas[0].Hang()
	nas[1].Hang()
	a.Drive("desk", 0).BeginRead(150)
	time.Sleep(time.Minute)
	require.NoError(t, a.migrate("desk", "b"))
	require.Empty(t, a.Node.Shares.Users("nas"))
	nas[1].Resume()
	require.Equal(t, "Debian", b.Drive("desk", 0).EndRead())

	b.act("desk", "stop")
	require.NoError(t, b.do(http.MethodPost, "/v1/vms/desk/protect", v1.Protect{}, nil))
	_, err = a.As("ann").Shares().Delete(t.Context(), "nas")
	require.ErrorContains(t, err, "the VM desk uses it")
}
