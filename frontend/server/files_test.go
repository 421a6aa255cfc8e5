package server_test

import (
	"archive/zip"
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/control/backup/files"
	"ringo/control/backup/target"
	"ringo/control/backup/target/targettest"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
	"ringo/internal/fileproto"
	"ringo/testkit/tier"
)

// fileSite is a node whose VM demo has a backup with some files.
type fileSite struct {
	*site
	helpers *servertest.FileHelpers
	bucket  *targettest.Memory
	spare   *targettest.Memory
	dir     string // the guest's root
	ann     client.Files
}

var demoFiles = v1.FileSource{VM: "demo"}

// spareTarget is the URL of fileSite.spare. Any other leads to fileSite.bucket.
const spareTarget = "s3://s3.example.com/spare"

func onFileSite(t *testing.T, test func(*testing.T, *fileSite)) {
	onFakeClock(t, func(t *testing.T) { test(t, newFileSite(t, (*servertest.Installation).Add)) })
}

func newFileSite(t *testing.T, add func(*servertest.Installation, string, ...func(*server.Config)) *servertest.Site) *fileSite {
	i := install(t)
	i.Memory = 512 * mib
	s := &fileSite{helpers: &servertest.FileHelpers{Boot: 3 * time.Second}, bucket: targettest.NewMemory(), spare: targettest.NewMemory()}
	s.site = &site{add(i, "files", s.withTargets, s.helpers.Option), t}
	var disk []byte
	s.dir, disk = servertest.DiskWithFiles(t, map[string]string{
		"etc/fstab": "/dev/mapper/vault /secret ext4 defaults\n", "etc/nginx/nginx.conf": "worker_processes 1;", "secret/.keep": "",
		"odd/latin1-\xe4": "odd", "odd/<script>.html": "<script>alert(1)</script>",
	})
	require.NoError(t, s.As("ann").Upload(t.Context(), "main/data", bytes.NewReader(disk), int64(len(disk)), nil))
	s.backUp("demo")
	s.ann = s.As("ann").Files(demoFiles)
	return s
}

func (s *fileSite) withTargets(c *server.Config) {
	c.OpenTarget = func(t target.Config) (target.Store, error) {
		if t.URL == spareTarget {
			return s.spare, nil
		}
		return s.bucket, nil
	}
}

func downloadFile(ctx context.Context, f client.Files, path, format string) (string, error) {
	content, err := f.Open(ctx, path, format)
	if err != nil {
		return "", err
	}
	defer content.Close()
	data, err := io.ReadAll(content)
	return string(data), err
}

func (s *fileSite) list(f client.Files, path string) v1.FileListing {
	s.t.Helper()
	l, err := f.List(s.t.Context(), path, "")
	require.NoError(s.t, err)
	return l
}

func (s *fileSite) takeSnapshot(name string) client.Files {
	ann := s.As("ann")
	task, err := ann.Snapshots().Take(s.t.Context(), "demo", v1.NewSnapshot{Name: name})
	require.NoError(s.t, err)
	require.NoError(s.t, ann.Wait(s.t.Context(), task.ID, nil))
	return ann.Files(v1.FileSource{VM: "demo", Snapshot: name})
}

// get sends a GET as ann's browser would.
func (s *fileSite) get(path string) *http.Response { return s.request(http.MethodGet, path) }

func (s *fileSite) request(method, path string) *http.Response {
	r, err := http.NewRequestWithContext(s.t.Context(), method, "https://"+s.Address+path, nil)
	require.NoError(s.t, err)
	r.Header.Set("Authorization", "Bearer "+s.token("ann", v1.NewToken{}).Token)
	a, err := s.browser().Do(r)
	require.NoError(s.t, err)
	s.t.Cleanup(func() { a.Body.Close() })
	return a
}

func unzip(t *testing.T, archive []byte) map[string]string {
	z, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	require.NoError(t, err)
	all := map[string]string{}
	for _, f := range z.File {
		r, err := f.Open()
		require.NoError(t, err)
		data, err := io.ReadAll(r)
		require.NoError(t, err)
		all[f.Name] = string(data)
	}
	return all
}

func TestFilesOfABackupAreListedAndDownloaded(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		ctx, began := t.Context(), time.Now()
		top := s.list(s.ann, "")
		require.Equal(t, []v1.FileSystem{{Name: "disk0", Type: "ext4", Size: mib, MountPoint: "/"}}, top.FileSystems)
		require.Equal(t, "nginx.conf", s.list(s.ann, "/etc/nginx").Entries[0].Name)

		onTarget := s.As("ann").Files(v1.FileSource{Target: "offsite", Backup: "demo"})
		text, err := downloadFile(ctx, onTarget, "disk0:/odd/latin1-%E4", "")
		require.NoError(t, err)
		require.Equal(t, "odd", text)
		archive, err := downloadFile(ctx, s.ann, "/odd", "")
		require.NoError(t, err)
		require.Equal(t, map[string]string{"odd/": "", "odd/latin1-%E4": "odd", "odd/<script>.html": "<script>alert(1)</script>"}, unzip(t, []byte(archive)))
		require.EqualValues(t, 1, s.helpers.Started.Load(), "all ways to one backup share a helper")

		_, err = downloadFile(ctx, s.ann, "/nothing", "")
		require.Equal(t, errcode.NotFound, v1.CodeOf(err))
		log, err := s.As("ann").Access().Audit(ctx, v1.AuditQuery{Since: began, Limit: 3})
		require.NoError(t, err)
		var downloads []string
		for _, e := range slices.Backward(log.Entries) {
			downloads = append(downloads, strings.Join([]string{e.User, e.Action, e.Object, e.Detail, e.Result}, " "))
		}
		require.Equal(t, []string{
			"ann download-backup-files offsite backup=" + top.Backup + ` path="disk0:/odd/latin1-%E4" started`,
			"ann download-vm-files demo backup=" + top.Backup + ` path="/odd" started`,
			`ann download-vm-files demo backup= path="/nothing" failed`,
		}, downloads)

		a := s.get("/v1/vms/demo/files/content?path=/odd/%3Cscript%3E.html")
		require.Equal(t, "application/octet-stream", a.Header.Get("Content-Type"))
		require.Equal(t, "nosniff", a.Header.Get("X-Content-Type-Options"))
		require.Equal(t, `attachment; filename="<script>.html"`, a.Header.Get("Content-Disposition"))

		gets := s.bucket.Counts().Operations
		s.list(s.ann.Of(top), "/etc")
		require.Equal(t, gets, s.bucket.Counts().Operations, "a request for a known backup does not search the target")
	})
}

func TestAFileThatCannotBeReadFailsAZipFile(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		_, err := downloadFile(t.Context(), s.ann, "/", v1.FileFormatZip)
		require.ErrorIs(t, err, io.ErrUnexpectedEOF)
		const why = "root/secret cannot be read: the guest mounts /dev/mapper/vault here"
		require.Contains(t, s.list(s.ann, "").Failed, why)

		archive, err := io.ReadAll(s.get("/v1/vms/demo/files/content?path=/&skip-unreadable=true").Body)
		require.NoError(t, err)
		got := unzip(t, archive)
		require.Contains(t, got["NOT-INCLUDED.txt"], why)
		require.Contains(t, got, "root/etc/nginx/nginx.conf")
		require.NotContains(t, got, "root/secret/")
		require.Empty(t, s.list(s.ann, "").Failed)
	})
}

func TestAnOwnerReadsOnlyTheFilesOfOwnVMs(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		ctx, ann := t.Context(), s.As("ann")
		top := s.list(s.ann, "") // its helper runs from now on
		refusal := func(user string, source v1.FileSource) errcode.Code {
			f := s.As(user).Files(source)
			_, listed := f.List(ctx, "/etc", "")
			_, downloaded := downloadFile(ctx, f, "/etc/fstab", "")
			require.Equal(t, v1.CodeOf(listed), v1.CodeOf(downloaded))
			if listed != nil {
				require.Equal(t, v1.CodeOf(listed), v1.CodeOf(f.Close(ctx)))
			}
			return v1.CodeOf(listed)
		}
		require.Equal(t, errcode.Forbidden, refusal("oli", demoFiles), "the role operate")

		setTags(t, ann, "other", "[lab]")
		_, err := ann.Access().ChangeUser(ctx, "oli", v1.UserChange{Role: v1.RoleOwn, Tags: "lab"})
		require.NoError(t, err)
		require.Equal(t, errcode.Forbidden, refusal("oli", demoFiles))
		require.Equal(t, errcode.Forbidden, refusal("oli", v1.FileSource{Target: top.Target, Backup: top.Backup}))
		require.Equal(t, errcode.NotFound, refusal("oli", v1.FileSource{VM: "other", Target: top.Target, Backup: top.Backup}))

		setTags(t, ann, "demo", "[lab]")
		require.Empty(t, refusal("oli", demoFiles))
		require.EqualValues(t, 1, s.helpers.Started.Load())
	})
}

func TestAHelperEndsWhenItIsIdle(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		require.NoError(t, os.WriteFile(filepath.Join(s.dir, "large"), make([]byte, 8*mib), 0o600))
		before := s.Control.Heap.Used()
		s.list(s.ann, "/")
		time.Sleep(files.IdleTime - time.Second)
		content, err := s.ann.Open(t.Context(), "/large", "")
		require.NoError(t, err)
		for range 40 { // a slow client
			_, err := io.CopyN(io.Discard, content, 100<<10)
			require.NoError(t, err)
			time.Sleep(20 * time.Second)
		}
		content.Close()
		time.Sleep(files.IdleTime - time.Minute)
		require.EqualValues(t, 1, s.helpers.Running.Load())

		time.Sleep(2 * time.Minute)
		require.Zero(t, s.helpers.Running.Load())
		require.EqualValues(t, 1, s.helpers.Started.Load())
		require.LessOrEqual(t, s.Control.Heap.Used(), before)
	})
}

func TestBrowsingHoldsABackupButNotAgainstItsAdministrator(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		ctx, ann := t.Context(), s.As("ann")
		require.NoError(t, os.WriteFile(filepath.Join(s.dir, "large"), make([]byte, 8*mib), 0o600))
		top := s.list(s.ann, "")
		remove := func() error {
			_, err := finish(t, ann)(ann.Backups().Delete(ctx, top.Target, top.Backup))
			return err
		}
		content, err := s.ann.Open(ctx, "/large", "")
		require.NoError(t, err)
		require.Error(t, remove())
		_, err = io.Copy(io.Discard, content)
		require.NoError(t, err)
		synctest.Wait()
		require.NoError(t, remove())
		require.Zero(t, s.helpers.Running.Load())
	})
}

func TestABrowsedSnapshotCanBeDeleted(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		ctx, ann := t.Context(), s.As("ann")
		monday := s.takeSnapshot("monday")
		require.Len(t, s.list(monday, "/etc").Entries, 2)
		require.Len(t, s.list(monday, "/odd").Entries, 2)
		require.EqualValues(t, 1, s.helpers.Started.Load())

		require.NoError(t, ann.Snapshots().Delete(ctx, "demo", "monday"))
		_, err := monday.List(ctx, "/etc", "")
		require.Equal(t, errcode.NotFound, v1.CodeOf(err))

		time.Sleep(time.Second)
		s.list(s.takeSnapshot("monday"), "/etc")
		require.EqualValues(t, 2, s.helpers.Started.Load(), "another snapshot of that name is not read by the old helper")
	})
}

func TestHelpersAreLimited(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		require.NoError(t, os.WriteFile(filepath.Join(s.dir, "large"), make([]byte, 8*mib), 0o600))
		var downloads []io.ReadCloser
		for i := range 4 {
			content, err := s.takeSnapshot(fmt.Sprint("s", i)).Open(t.Context(), "/large", "")
			require.NoError(t, err)
			defer content.Close()
			downloads = append(downloads, content)
		}
		_, err := s.ann.List(t.Context(), "", "")
		require.Equal(t, errcode.TooMany, v1.CodeOf(err))

		downloads[1].Close()
		synctest.Wait()
		s.list(s.ann, "")
		require.EqualValues(t, 4, s.helpers.Running.Load(), "the idle one has made room")
		_, err = io.Copy(io.Discard, downloads[0])
		require.NoError(t, err)
	})
}

func TestAFailedHelperIsReportedAndReplaced(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		time.AfterFunc(time.Second, func() { s.helpers.Crash("kernel BUG at fs/ext4") })
		_, err := s.ann.List(t.Context(), "", "")
		require.ErrorContains(t, err, "kernel BUG at fs/ext4")

		s.list(s.ann, "")
		s.helpers.Crash("out of memory")
		synctest.Wait()
		require.Zero(t, s.helpers.Running.Load())

		s.helpers.Boot = 150 * time.Second
		_, err = s.ann.List(t.Context(), "", "")
		require.Equal(t, errcode.Timeout, v1.CodeOf(err))
		s.list(s.ann, "")
		require.EqualValues(t, 3, s.helpers.Started.Load(), "the slow one has gone on")
	})
}

func TestAHelperThatHasMissedTheTargetIsNotKept(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		time.AfterFunc(time.Second, func() { s.bucket.SetFaults(targettest.Faults{Vanished: true}) })
		top := s.list(s.ann, "")
		require.Len(t, top.Warnings, 1)
		require.Contains(t, top.Warnings[0], targettest.ErrVanished.Error())

		s.bucket.SetFaults(targettest.Faults{})
		top = s.list(s.ann, "")
		require.Empty(t, top.Warnings)
		require.Empty(t, top.FileSystems[0].Problem)
	})
}

func TestDamageIsNamedAsTheCauseOfAFailedRead(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		for _, name := range s.bucket.Names("packs") {
			s.bucket.Damage(name, func(data []byte) []byte { return make([]byte, len(data)) })
		}
		s.list(s.ann, "")
		_, err := downloadFile(t.Context(), s.ann, "/etc/fstab", "")
		require.ErrorContains(t, err, "damaged")
		require.EqualValues(t, 1, s.helpers.Started.Load())
	})
}

func TestAHostileHelperCompletesNoDownload(t *testing.T) {
	folder := func(w *fileproto.Writer) { _ = w.Entry(fileproto.Entry{Name: "etc", Kind: fileproto.Folder}, 0) }
	answers := map[string]func(*fileproto.Writer){
		"a path for a name": func(w *fileproto.Writer) {
			_ = w.Entry(fileproto.Entry{Name: "../../.ssh", Kind: fileproto.File}, 1)
			_ = w.End()
		},
		"a short file": func(w *fileproto.Writer) {
			_ = w.Entry(fileproto.Entry{Name: "a", Kind: fileproto.File, Size: 10}, 1)
			_ = w.End()
		},
		"silence": func(*fileproto.Writer) { time.Sleep(11 * time.Minute) },
	}
	onFileSite(t, func(t *testing.T, s *fileSite) {
		for name, answer := range answers {
			s.helpers.Answer = func(conn io.ReadWriter) {
				w := fileproto.NewWriter(conn)
				folder(w)
				answer(w)
			}
			for _, format := range []string{v1.FileFormatZip, v1.FileFormatStream} {
				began := time.Now()
				got, err := downloadFile(t.Context(), s.ann, "/etc", format)
				require.ErrorIs(t, err, io.ErrUnexpectedEOF, name)
				require.NotContains(t, strings.ReplaceAll(got, `"../../.ssh\" is not`, ""), `"../../.ssh`, name)
				require.Less(t, time.Since(began), 11*time.Minute, name)
			}
		}
		time.Sleep(time.Minute)
	})
}

func TestANodeWithoutAPackSaysWhatItNeeds(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := backedUpSite(t)
		_, err := s.As("ann").Files(v1.FileSource{VM: "other"}).List(t.Context(), "", "")
		require.ErrorContains(t, err, "files are read by the Linux of the driver pack, but the node has none")
		require.ErrorContains(t, err, "make run FILES=1")
	})
}

// heapWatcher notes the most live heap while a download passes through it.
type heapWatcher struct {
	bytes, next uint64
	most        uint64
}

func liveHeap() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

func (w *heapWatcher) Write(p []byte) (int, error) {
	w.bytes += uint64(len(p))
	if w.bytes >= w.next {
		w.most, w.next = max(w.most, liveHeap()), w.bytes+w.bytes/8
	}
	return len(p), nil
}

// It runs alone, since it measures the whole process.
func TestLargeDownloadsTakeBoundedMemory(t *testing.T) {
	tier.Long(t)
	helpers := &servertest.FileHelpers{}
	i := servertest.Install(t)
	i.Memory = 512 * mib
	s := &fileSite{site: &site{i.Add("files", helpers.Option), t}}
	dir, disk := servertest.DiskWithFiles(t, map[string]string{"large": ""})
	require.NoError(t, os.Truncate(filepath.Join(dir, "large"), 5<<30))
	require.NoError(t, os.Mkdir(filepath.Join(dir, "many"), fs.ModePerm))
	for n := range 100_000 {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "many", fmt.Sprintf("report-of-the-year-%06d.txt", n)), nil, 0o600))
	}
	require.NoError(t, s.As("ann").Upload(t.Context(), "main/data", bytes.NewReader(disk), int64(len(disk)), nil))
	snapshot := s.takeSnapshot("monday")
	s.list(snapshot, "")

	// The helper's own list of the names is in this heap too.
	for _, c := range []struct {
		path, format string
		least, heap  uint64
	}{
		{"/large", v1.FileFormatRaw, 5 << 30, 4 * mib},
		{"/large", v1.FileFormatZip, 5 << 30, 4 * mib},
		{"/many", v1.FileFormatStream, 5 * mib, 12 * mib},
		{"/many", v1.FileFormatZip, 10 * mib, 45 * mib},
	} {
		before, w := liveHeap(), &heapWatcher{}
		content, err := snapshot.Open(t.Context(), c.path, c.format)
		require.NoError(t, err)
		_, err = io.Copy(w, content)
		require.NoError(t, err)
		content.Close()
		grown := w.most - min(w.most, before)
		t.Logf("%s as %s: %d MiB sent, with %.1f MiB of heap", c.path, c.format, w.bytes>>20, float64(grown)/mib)
		require.GreaterOrEqual(t, w.bytes, c.least)
		require.Less(t, grown, c.heap, c)
	}

	// The manual states what fits a zip file.
	zipOf := func(files int) error {
		helpers.Answer = func(conn io.ReadWriter) { sendEmptyFiles(conn, files) }
		before, w := liveHeap(), &heapWatcher{}
		content, err := snapshot.Open(t.Context(), "/many", v1.FileFormatZip)
		require.NoError(t, err)
		defer content.Close()
		_, err = io.Copy(w, content)
		t.Logf("%d files with paths of 120 bytes as zip: %.1f MiB of heap; %v", files, float64(w.most-before)/mib, err)
		require.Less(t, w.most, before+128*mib)
		return err
	}
	require.NoError(t, zipOf(300_000))
	require.Error(t, zipOf(310_000))
}

// sendEmptyFiles answers with a folder of files, whose paths have 120 bytes.
func sendEmptyFiles(conn io.Writer, files int) {
	out := bufio.NewWriter(conn)
	w := fileproto.NewWriter(out)
	_ = w.Entry(fileproto.Entry{Name: "many", Kind: fileproto.Folder}, 0)
	for n := range files {
		_ = w.Entry(fileproto.Entry{Name: fmt.Sprintf("%0115d", n), Kind: fileproto.File}, 1)
	}
	_ = w.End()
	_ = out.Flush()
}
