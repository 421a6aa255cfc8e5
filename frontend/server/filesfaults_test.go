package server_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/control/backup/files"
	"ringo/control/backup/target/targettest"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
	"ringo/internal/fileproto"
)

// beginLarge begins a download that no buffer can hold.
func (s *fileSite) beginLarge(f client.Files) io.ReadCloser {
	s.t.Helper()
	require.NoError(s.t, os.WriteFile(filepath.Join(s.dir, "large"), make([]byte, 8*mib), 0o600))
	content, err := f.Open(s.t.Context(), "/large", "")
	require.NoError(s.t, err)
	s.t.Cleanup(func() { content.Close() })
	return content
}

func (s *fileSite) makeOwner(user string, tag v1.Names) {
	_, err := s.As("ann").Access().ChangeUser(s.t.Context(), user, v1.UserChange{Role: v1.RoleOwn, Tags: tag})
	require.NoError(s.t, err)
}

func TestFilesAreReadBesideAHangingTarget(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		require.NoError(t, s.do(http.MethodPut, "/v1/backup-targets/archive", v1.BackupTarget{URL: spareTarget, Secret: "s3"}, nil))
		s.spare.SetFaults(targettest.Faults{Hanging: true})
		defer s.spare.SetFaults(targettest.Faults{})
		began := time.Now()
		s.list(s.As("ann").Files(v1.FileSource{VM: "demo", Target: "offsite"}), "/etc")
		require.Less(t, time.Since(began), time.Minute)

		_, err := s.ann.List(t.Context(), "/etc", "")
		require.Equal(t, errcode.PeerFailed, v1.CodeOf(err), "the newest backup may be on the other target")
	})
}

func TestADownloadOfFilesEndsAlsoWithinAHole(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		s.helpers.Answer = func(conn io.ReadWriter) {
			w := fileproto.NewWriter(conn)
			_ = w.Entry(fileproto.Entry{Name: "sparse", Kind: fileproto.File, Size: 1 << 50}, 0)
			_ = w.Skip(1 << 50)
		}
		content, err := s.ann.Open(t.Context(), "/sparse", "")
		require.NoError(t, err)
		defer content.Close()
		synctest.Wait()
		require.NoError(t, s.ann.Close(t.Context()))
		_, err = io.CopyN(io.Discard, content, 16*mib)
		require.ErrorIs(t, err, io.ErrUnexpectedEOF)
	})
}

// The server discards the body of such an answer, so no client would slow the reading down, or end it.
func TestAHeadRequestReadsNoFiles(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		sent := make(chan error, 1)
		s.helpers.Answer = func(conn io.ReadWriter) {
			w := fileproto.NewWriter(conn)
			_ = w.Entry(fileproto.Entry{Name: "large", Kind: fileproto.File, Size: mib}, 0)
			_, err := w.Write(make([]byte, mib))
			sent <- err
		}
		a := s.request(http.MethodHead, "/v1/vms/demo/files/content?path=/large")
		require.Equal(t, http.StatusOK, a.StatusCode)
		require.EqualValues(t, mib, a.ContentLength)
		require.Error(t, <-sent)
	})
}

func TestTheAuditLogHasTheFileBehindAPaddedPath(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		padding := strings.Repeat("/.", 500)
		_, err := downloadFile(t.Context(), s.ann, padding+"/etc/fstab"+padding, "")
		require.NoError(t, err)
		require.Contains(t, s.auditText(), "/etc/fstab")

		_, err = downloadFile(t.Context(), s.ann, strings.Repeat("/folder", 100)+"/salaries", "")
		require.Equal(t, errcode.NotFound, v1.CodeOf(err))
		require.Contains(t, s.auditText(), `/folder/salaries\""`)
	})
}

func TestAnOwnerReadsNoFilesOfANamesake(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		ctx, ann := t.Context(), s.As("ann")
		top := s.list(s.ann, "")
		s.list(s.takeSnapshot("monday"), "")
		for _, names := range [][2]string{{"demo", "former"}, {"other", "demo"}} {
			_, err := finish(t, ann)(ann.VMs().Rename(ctx, names[0], client.Any, names[1]))
			require.NoError(t, err)
		}
		setTags(t, ann, "demo", "[lab]")
		s.makeOwner("oli", "lab")
		for _, source := range []v1.FileSource{demoFiles, {VM: "demo", Target: top.Target, Backup: top.Backup}, {VM: "demo", Snapshot: "monday"}} {
			_, err := s.As("oli").Files(source).List(ctx, "/etc", "")
			require.Equal(t, errcode.NotFound, v1.CodeOf(err), source)
		}
		s.list(ann.Files(v1.FileSource{VM: "former", Snapshot: "monday"}), "/etc")
	})
}

func TestAnOwnerWhoLosesTheVMLosesItsDownloadOfFiles(t *testing.T) {
	for name, withdraw := range map[string]func(*testing.T, *fileSite){
		"the user's tag": func(_ *testing.T, s *fileSite) { s.makeOwner("oli", "elsewhere") },
		"the VM's tag":   func(t *testing.T, s *fileSite) { setTags(t, s.As("ann"), "demo", "[elsewhere]") },
	} {
		t.Run(name, func(t *testing.T) {
			onFileSite(t, func(t *testing.T, s *fileSite) {
				setTags(t, s.As("ann"), "demo", "[lab]")
				s.makeOwner("oli", "lab")
				content := s.beginLarge(s.As("oli").Files(demoFiles))
				withdraw(t, s)
				time.Sleep(10 * time.Second)
				_, err := io.Copy(io.Discard, content)
				require.Error(t, err)
			})
		})
	}
}

func TestADownloadOfFilesBlocksItsSnapshotOnlyWhileItLasts(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		ctx, ann := t.Context(), s.As("ann")
		monday := s.takeSnapshot("monday")
		content := s.beginLarge(monday)
		require.Equal(t, errcode.InUse, v1.CodeOf(ann.Snapshots().Delete(ctx, "demo", "monday")))
		s.list(monday, "/etc") // the refusal has left it whole
		_, err := finish(t, ann)(ann.Snapshots().Revert(ctx, "demo", "monday"))
		require.NoError(t, err)
		s.act("demo", "start")
		n, err := io.Copy(io.Discard, content)
		require.NoError(t, err)
		require.EqualValues(t, 8*mib, n)

		s.beginLarge(monday) // its client stops reading
		time.Sleep(5 * time.Minute)
		require.NoError(t, ann.Snapshots().Delete(ctx, "demo", "monday"))
	})
}

func TestABrokenDownloadOfFilesStaysBrokenThroughAnotherMember(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := newFileSite(t, (*servertest.Installation).AddMember)
		door := clustered(t, s.Installation, "door", s.withTargets)
		s.FormCluster(door.Site)
		far := door.As("ann", func(c *client.Config) { c.Via = "files" }).Files(demoFiles)
		text, err := downloadFile(t.Context(), far, "/etc/nginx/nginx.conf", "")
		require.NoError(t, err)
		require.Equal(t, "worker_processes 1;", text)
		_, err = downloadFile(t.Context(), far, "/", v1.FileFormatZip)
		require.ErrorIs(t, err, io.ErrUnexpectedEOF)
		require.Contains(t, s.list(far, "").Failed, "root/secret cannot be read")

		s.beginLarge(far).Close()
		time.Sleep(files.IdleTime + time.Minute)
		require.Zero(t, s.helpers.Running.Load())
	})
}

func TestRequestsForFilesLeaveNothingBehind(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		sources := []client.Files{s.ann}
		for _, name := range []string{"a", "b", "c", "d", "e"} {
			sources = append(sources, s.takeSnapshot(name))
		}
		before := s.Control.Heap.Used()
		s.bucket.SetFaults(targettest.Faults{Delay: 300 * time.Millisecond})
		var clients sync.WaitGroup
		for n := range 60 {
			clients.Go(func() {
				time.Sleep(time.Duration(n) * 700 * time.Millisecond)
				ctx, leave := context.WithTimeout(t.Context(), time.Duration(n%11)*time.Second)
				defer leave()
				f := sources[n%len(sources)]
				if n%7 == 0 {
					_ = f.Close(ctx)
				} else if text, err := downloadFile(ctx, f, "/etc/nginx/nginx.conf", ""); err == nil && text != "worker_processes 1;" {
					t.Errorf("request %d got %q", n, text)
				}
			})
		}
		clients.Wait()
		time.Sleep(files.IdleTime + time.Minute)
		require.Zero(t, s.helpers.Running.Load())
		require.LessOrEqual(t, s.Control.Heap.Used(), before)
		for _, name := range []string{"a", "b", "c", "d", "e"} {
			require.NoError(t, s.As("ann").Snapshots().Delete(t.Context(), "demo", name))
		}
	})
}

func TestAPowerOffWaitsForNoRequestForFiles(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		content := s.beginLarge(s.takeSnapshot("monday"))
		time.AfterFunc(time.Second, func() { s.bucket.SetFaults(targettest.Faults{Hanging: true}) })
		defer s.bucket.SetFaults(targettest.Faults{})
		listed := make(chan error, 1)
		go func() {
			_, err := s.ann.List(t.Context(), "/etc", "")
			listed <- err
		}()
		time.Sleep(5 * time.Second)
		began := time.Now()
		require.NoError(t, s.Node.Close())
		require.Less(t, time.Since(began), 30*time.Second)
		require.Zero(t, s.helpers.Running.Load())
		require.Error(t, <-listed)
		_, err := io.Copy(io.Discard, content)
		require.Error(t, err)
	})
}

// A browser does not tell the page why a download has failed, so the page asks the node.
func TestWhyADownloadOfFilesHasFailedOutlastsItsHelper(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		content := s.beginLarge(s.ann)
		s.helpers.Crash("kernel BUG at fs/ext4")
		synctest.Wait()
		_, err := io.Copy(io.Discard, content)
		require.Error(t, err)
		require.Contains(t, s.list(s.ann, "").Failed, "kernel BUG")

		setTags(t, s.As("ann"), "demo", "[lab]")
		s.makeOwner("oli", "lab")
		require.Empty(t, s.list(s.As("oli").Files(demoFiles), "").Failed)
		require.Empty(t, s.list(s.takeSnapshot("monday"), "").Failed)
	})
}

func TestARefusedDownloadOfFilesCountsAsFailed(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		_, err := s.ann.Open(t.Context(), "/secret", "")
		require.Error(t, err)
		require.Contains(t, s.list(s.ann, "").Failed, "/secret cannot be read")
	})
}

// A read-only disk has no snapshot, so a request opens the disk itself, and keeps its VM off meanwhile.
func TestClosingAHelperFreesItsVM(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := newFileSite(t, func(i *servertest.Installation, name string, change ...func(*server.Config)) *servertest.Site {
			i.More = "  - {name: two, memory: 8M, kernel: talk, disks: [{volume: main/a}, {volume: main/b, read-only: true}]}\n"
			return i.Add(name, change...)
		})
		ctx, ann := t.Context(), s.As("ann")
		disk := make([]byte, mib)
		copy(disk, s.dir)
		for _, volume := range []string{"main/a", "main/b"} {
			require.NoError(t, ann.Upload(ctx, volume, bytes.NewReader(disk), mib, nil))
		}
		_, err := finish(t, ann)(ann.Snapshots().Take(ctx, "two", v1.NewSnapshot{Name: "monday"}))
		require.NoError(t, err)
		monday := ann.Files(v1.FileSource{VM: "two", Snapshot: "monday"})
		s.beginLarge(monday)
		require.Error(t, s.do(http.MethodPost, "/v1/vms/two/start", nil, nil))

		require.NoError(t, monday.Close(ctx))
		s.act("two", "start")
		s.list(monday, "/etc")
	})
}
