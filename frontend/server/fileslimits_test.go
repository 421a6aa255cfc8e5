package server_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/control/backup/files"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/storage/faulty"
)

type addSite = func(*servertest.Installation, string, ...func(*server.Config)) *servertest.Site

// withVMTwo adds the VM two, with the volume main/a and more disks.
func withVMTwo(add addSite, moreDisks string) addSite {
	return func(i *servertest.Installation, name string, change ...func(*server.Config)) *servertest.Site {
		i.More = "  - {name: two, memory: 8M, kernel: talk, autostart: false, disks: [{volume: main/a}, " + moreDisks + "]}\n"
		defer func() { i.More = "" }()
		return add(i, name, change...)
	}
}

// snapshotOfTwo gives that VM its volumes, and takes its snapshot monday.
func (s *fileSite) snapshotOfTwo() client.Files {
	ctx, ann := s.t.Context(), s.As("ann")
	disk := make([]byte, mib)
	copy(disk, s.dir)
	for _, volume := range []string{"main/a", "main/b"} {
		require.NoError(s.t, ann.Upload(ctx, volume, bytes.NewReader(disk), mib, nil))
	}
	task, err := ann.Snapshots().Take(ctx, "two", v1.NewSnapshot{Name: "monday"})
	require.NoError(s.t, err)
	require.NoError(s.t, ann.Wait(ctx, task.ID, nil))
	return ann.Files(v1.FileSource{VM: "two", Snapshot: "monday"})
}

func TestWhatADownloadFromASnapshotPreventsNamesIt(t *testing.T) {
	// With a read-only disk, the download keeps the VM off.
	for _, readOnly := range []bool{false, true} {
		t.Run(fmt.Sprint("read-only: ", readOnly), func(t *testing.T) {
			onFakeClock(t, func(t *testing.T) {
				s := newFileSite(t, withVMTwo((*servertest.Installation).AddMember, fmt.Sprintf("{volume: main/b, read-only: %v}", readOnly)))
				s.FormCluster(clustered(t, s.Installation, "door", s.withTargets).Site)
				ctx, ann, monday := t.Context(), s.As("ann"), s.snapshotOfTwo()
				migrate := func() error {
					_, err := finish(t, ann)(ann.VMs().Migrate(ctx, "two", client.Any, v1.Move{To: "door"}))
					return err
				}
				s.beginLarge(monday)

				_, renamed := finish(t, ann)(ann.VMs().Rename(ctx, "two", client.Any, "three"))
				refusals := map[string]error{"migration": migrate(), "rename": renamed, "deletion": ann.Snapshots().Delete(ctx, "two", "monday")}
				if readOnly {
					refusals["start"] = s.do(http.MethodPost, "/v1/vms/two/start", nil, nil)
				}
				for what, err := range refusals {
					require.ErrorContains(t, err, "VM two: the files in its snapshot monday are being read", what)
					require.ErrorContains(t, err, "ringoctl backup files two@monday --close", what)
				}

				require.NoError(t, monday.Close(ctx))
				require.NoError(t, migrate())
			})
		})
	}
}

func TestAListingNamesTheDisksThatItsSourceLacks(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := newFileSite(t, withVMTwo((*servertest.Installation).Add, "{ram: 1M}, {volume: main/b, snapshot: false}"))
		monday := s.snapshotOfTwo()
		job := v1.BackupJob{Target: "offsite", VMs: []string{"two"}, SkipDisks: []string{"two:2"}, At: []string{"02:00"}}
		require.NoError(t, s.do(http.MethodPut, "/v1/backup-jobs/two", job, nil))
		_, err := s.As("ann").Backups().Run(t.Context(), "two", nil)
		require.NoError(t, err)
		time.Sleep(time.Minute)
		want := []string{"not included: disk 1, which is no volume, LUN or device", "not included: disk 2, main/b"}
		require.Equal(t, want, s.list(monday, "").Warnings)
		require.Equal(t, want, s.list(s.As("ann").Files(v1.FileSource{VM: "two"}), "").Warnings)
	})
}

func TestAHangingPoolHoldsNoRequestForFilesPastItsLimit(t *testing.T) {
	const limit = 100 * time.Second
	for name, want := range map[string]string{"reading": "the helper VM that reads the files has not answered", "opening": "the snapshot's pool"} {
		t.Run(name, func(t *testing.T) {
			onFakeClock(t, func(t *testing.T) {
				pool := new(faulty.Injector)
				s := newFileSite(t, func(i *servertest.Installation, name string, change ...func(*server.Config)) *servertest.Site {
					i.Customize = func(h *node.Host) { pool.Disk, h.Disks[0].Disk = h.Disks[0].Disk, pool }
					return i.Add(name, change...)
				})
				ctx, monday := t.Context(), s.takeSnapshot("monday")
				before := s.Control.Heap.Used()
				s.list(monday, "/etc")
				pool.Hold(faulty.All)
				defer pool.Release()
				if name == "opening" { // the first request closes the volumes, and the next one waits for that
					_, _ = monday.List(ctx, "/etc", "")
				}

				began := time.Now()
				_, err := monday.List(ctx, "/etc", "")
				require.Equal(t, errcode.Timeout, v1.CodeOf(err), err)
				require.ErrorContains(t, err, want)
				require.Less(t, time.Since(began), limit+time.Second)

				began = time.Now()
				require.Equal(t, errcode.Timeout, v1.CodeOf(monday.Close(ctx)))
				require.Less(t, time.Since(began), limit+time.Second)

				pool.Release()
				time.Sleep(time.Second)
				require.NoError(t, s.As("ann").Snapshots().Delete(ctx, "demo", "monday"))
				time.Sleep(files.IdleTime)
				require.Zero(t, s.helpers.Running.Load())
				require.LessOrEqual(t, s.Control.Heap.Used(), before)
			})
		})
	}
}

// beginFour has all helpers that a node runs at once serve a download. A client that does not read is cut off after 30 s.
func (s *fileSite) beginFour() (sources []client.Files) {
	s.helpers.Boot = 0
	for i := range 4 {
		sources = append(sources, s.takeSnapshot(fmt.Sprint("s", i)))
		s.beginLarge(sources[i])
	}
	return sources
}

// stopSlowly begins to close the helper of a source, which takes some time.
func (s *fileSite) stopSlowly(source client.Files, takes time.Duration) {
	s.helpers.Stop = takes
	go func() { _ = source.Close(s.t.Context()) }()
	synctest.Wait()
	s.helpers.Stop = 0
}

func TestAHelperCountsUntilItHasStopped(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		s.stopSlowly(s.beginFour()[0], 10*time.Second)
		began := time.Now()
		s.list(s.ann, "")
		require.GreaterOrEqual(t, time.Since(began), 10*time.Second)
		require.EqualValues(t, 4, s.helpers.Running.Load())
	})
}

func TestARequestWaitsOnlySoLongForAStoppingHelper(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		s.stopSlowly(s.beginFour()[0], 40*time.Second)
		_, err := s.ann.List(t.Context(), "", "")
		require.Equal(t, errcode.TooMany, v1.CodeOf(err))
		require.ErrorContains(t, err, "must stop first")
		time.Sleep(time.Minute)
	})
}

func TestAHelperThatCannotBeStoppedKeepsCounting(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		first := s.beginFour()[0]
		s.helpers.StopError = errors.New("a vCPU does not stop")
		require.NoError(t, first.Close(t.Context()))
		s.helpers.StopError = nil
		_, err := s.ann.List(t.Context(), "", "")
		require.ErrorContains(t, err, "1 of them cannot be stopped")
	})
}

func TestAnIdleHelperGivesItsMemoryToAnother(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		s.helpers.Memory, s.helpers.Boot = s.Node.Memory.Usage().Free*2/3, 0
		snapshot := s.takeSnapshot("monday")
		s.list(s.ann, "")
		s.beginLarge(snapshot)
		require.EqualValues(t, 2, s.helpers.Started.Load())

		_, err := s.ann.List(t.Context(), "", "")
		require.Equal(t, errcode.NoMemory, v1.CodeOf(err), "a helper that is in use stays")
	})
}

func TestAHelperGivesItsMemoryToAVM(t *testing.T) {
	onFileSite(t, func(t *testing.T, s *fileSite) {
		ctx, ann := t.Context(), s.As("ann")
		snapshot := s.takeSnapshot("monday")
		free := s.Node.Memory.Usage().Free
		s.helpers.Memory, s.helpers.Boot = free/3, 0
		download := s.beginLarge(snapshot)
		s.list(s.ann, "")
		n, err := ann.Node().Get(ctx)
		require.NoError(t, err)
		require.Greater(t, n.Memory.Free, free*2/3, "the cluster places VMs by it")

		start := func(name string, memory uint64) {
			text := fmt.Sprintf("{name: %s, memory: %dM, kernel: talk, autostart: false}", name, memory>>21<<1)
			_, err := ann.VMs().Define(ctx, v1.NewDefinition{Text: text})
			require.NoError(t, err)
			require.NoError(t, s.Node.VMs.Fits(s.FindVM(name).Latest()))
			_, err = ann.VMs().Act(ctx, name, client.Any, v1.ActionStart)
			require.NoError(t, err)
		}
		start("first", free/2)
		require.EqualValues(t, 1, s.helpers.Running.Load(), "one is enough")
		_, err = io.CopyN(io.Discard, download, 4*mib)
		require.NoError(t, err, "the idle one has gone")

		start("second", free/3)
		require.Zero(t, s.helpers.Running.Load())
		_, err = io.Copy(io.Discard, download)
		require.Error(t, err)
	})
}
