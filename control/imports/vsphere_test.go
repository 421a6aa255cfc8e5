package imports_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/vmware/govmomi/vim25/types"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/control/imports/vsphere/vspheretest"
	"ringo/storage/diskimage/imagetest"
	"ringo/testkit/tier"
)

// scene is a node, and a running VM with two disks on a server.
type scene struct {
	*site
	server  *vspheretest.Server
	vm      *vspheretest.Live
	request v1.NewImport
}

func newScene(t *testing.T, o vspheretest.Options) *scene {
	t.Parallel()
	s := &scene{site: newSite(t), server: vspheretest.New(t, vspheretest.Small(1))}
	thin := imagetest.Written(make([]byte, 12<<20), imagetest.Write{Data: noise(100, 400<<10)}, imagetest.Write{At: 11 << 20, Data: noise(101, 4096)})
	s.vm = s.server.Live("DC0_H0_VM0", o, noise(102, 1<<20), thin)
	s.request = v1.NewImport{VSphere: new(s.server.Login()), Path: "DC0_H0_VM0", Warm: true, Shutdown: true, Choices: choices()}
	return s
}

// keepWriting has the guest write before each snapshot and its shutdown. It returns the bytes served until that.
func (s *scene) keepWriting() *atomic.Int64 {
	var served atomic.Int64
	var seed atomic.Int32
	s.server.OnCall(func(method string) bool {
		if method == "CreateSnapshot_Task" || method == "ShutdownGuest" {
			s.vm.Write(0, someWrites(byte(seed.Add(1)))...)
			s.vm.Write(1, someWrites(byte(seed.Add(1)))...)
			served.Store(s.server.Served.Load())
		}
		return true
	})
	return &served
}

func (s *scene) requireImported(snapshots ...string) {
	s.t.Helper()
	s.requireVolume("new-disk0", s.vm.Content(0))
	s.requireVolume("new-disk1", s.vm.Content(1))
	_, err := s.c.VMs().Get(s.t.Context(), "new")
	require.NoError(s.t, err)
	s.requireClean(snapshots...)
}

func (s *scene) secrets() []v1.Secret {
	all, err := s.c.Secrets().List(s.t.Context())
	require.NoError(s.t, err)
	return all
}

// requireClean checks that only the user's snapshots are left, and that the password is nowhere.
func (s *scene) requireClean(snapshots ...string) {
	s.t.Helper()
	require.Equal(s.t, snapshots, s.vm.Snapshots())
	require.Empty(s.t, s.secrets())
	for _, path := range []string{"/v1/audit", "/v1/tasks?all=true", "/v1/log", "/v1/node"} {
		answer, err := client.Get[json.RawMessage](s.t.Context(), s.c, path)
		require.NoError(s.t, err)
		require.NotContains(s.t, string(answer), "s3cret", path)
	}
}

func (s *scene) awaitReady(task v1.Task) {
	s.eventually("the task waits for the shutdown", func() bool {
		now, err := s.c.Tasks().Get(s.t.Context(), task.ID)
		return err == nil && strings.HasPrefix(now.Step, "ready")
	})
}

func TestAVMWithSnapshotsIsImportedUnchanged(t *testing.T) {
	s := newScene(t, vspheretest.Options{Delta: imagetest.VMFSSparse})
	for seed := range byte(2) {
		s.vm.TakeSnapshot(fmt.Sprint("user ", seed))
		s.vm.Write(1, someWrites(seed)...)
	}
	s.request.Warm, s.request.Shutdown = false, false
	p, err := s.c.Imports().Plan(t.Context(), s.request)
	require.NoError(t, err)
	require.Contains(t, p.Obstacles[0], "the VM is running")
	_, err = s.c.Imports().Start(t.Context(), s.request)
	require.ErrorContains(t, err, "the VM is running")

	s.server.OnCall(func(method string) bool { return !strings.Contains(method, "Snapshot") })
	s.request.Shutdown = true
	p, err = s.c.Imports().Plan(t.Context(), s.request)
	require.NoError(t, err)
	require.Contains(t, strings.Join(p.Notes, "\n"), `"user 1" is left out`)
	require.Equal(t, []uint64{1 << 20, 12 << 20}, p.Disks)
	require.True(t, s.vm.Runs())
	s.requireNothingMade()
	s.run(s.request)
	s.requireImported("user 0", "user 1")
	_, err = s.c.Imports().Start(t.Context(), s.request)
	require.ErrorContains(t, err, "imported before")
}

func TestWarmImport(t *testing.T) {
	for name, c := range map[string]struct {
		vspheretest.Options
		passes, mostServed int
		snapshots          []string
	}{
		"vmfsSparse":    {vspheretest.Options{Delta: imagetest.VMFSSparse, Tracking: true}, 3, 14 << 20, []string{"user"}},
		"tracking":      {vspheretest.Options{Delta: imagetest.SESparse, Tracking: true}, 3, 5 << 20, nil},
		"locked deltas": {vspheretest.Options{Delta: imagetest.SESparse, Locks: vspheretest.LockDeltas}, 2, 14 << 20, nil},
		"locked disks":  {vspheretest.Options{Delta: imagetest.SESparse, Locks: vspheretest.LockAll}, 2, 2 << 20, nil},
	} {
		t.Run(name, func(t *testing.T) {
			if c.Locks != vspheretest.LockNewest {
				tier.Long(t) // a locked file is tried for 3 s
			}
			s := newScene(t, c.Options)
			for _, name := range c.snapshots {
				s.vm.TakeSnapshot(name)
			}
			whileOn := s.keepWriting()
			require.Contains(t, s.run(s.request), fmt.Sprint(c.passes, " passes"))
			s.requireImported(c.snapshots...)
			require.Less(t, whileOn.Load(), int64(c.mostServed)+1<<19)
			require.Less(t, s.server.Served.Load()-whileOn.Load(), int64(1<<20), "only the last changes are read while the VM is off")
			require.Subset(t, []string{
				"RetrieveServiceContent", "Login", "Logout", "CreateContainerView", "DestroyView", "RetrievePropertiesEx", "GET", "HEAD", "ShutdownGuest",
				"CreateSnapshot_Task", "RemoveSnapshot_Task", "QueryChangedDiskAreas", "ExportSnapshot", "HttpNfcLeaseComplete",
			}, s.server.Called())
		})
	}
}

func TestWarmImportWaitsForTheUser(t *testing.T) {
	s := newScene(t, vspheretest.Options{Delta: imagetest.SESparse})
	s.vm.TakeSnapshot("old")
	s.vm.Write(0, someWrites(50)...)
	s.request.Shutdown, s.request.SyncInterval = false, 1
	s.keepWriting()
	task := s.start(s.request)
	s.awaitReady(task)
	_, err := s.c.Imports().Start(t.Context(), s.request)
	require.ErrorContains(t, err, "being imported already")
	require.Error(t, s.c.Download(t.Context(), "main/new-disk0", io.Discard, nil), "the volume is not complete")
	s.eventually("another pass has replaced the snapshot", func() bool {
		names := s.vm.Snapshots()
		return len(names) == 2 && !strings.HasSuffix(names[1], "-1") && !strings.HasSuffix(names[1], "-2")
	})
	s.server.OnCall(nil)
	s.vm.PowerOff()
	_, err = s.end(task)
	require.NoError(t, err)
	s.requireImported("old")
	require.NotContains(t, s.server.Called(), "ShutdownGuest")
}

func TestOthersChangeTheVMDuringAWarmImport(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(*scene)
		says      string
		snapshots []string
	}{
		"snapshots come and go": {func(s *scene) {
			s.vm.Write(0, someWrites(1)...)
			s.vm.TakeSnapshot("backup")
			s.vm.Write(0, someWrites(2)...)
			s.vm.RemoveSnapshot("old")
		}, "", []string{"backup"}},
		"ours is removed": {func(s *scene) {
			s.vm.Write(0, someWrites(1)...)
			s.vm.RemoveSnapshot(s.vm.Snapshots()[1])
			s.vm.TakeSnapshot("backup") // its deltas get the names that ours had
		}, "someone has removed it", []string{"old", "backup"}},
		"a disk is added": {func(s *scene) {
			s.vm.Change(func() { s.server.AddDisk(s.vm.VM, 5, noise(1, 4096)) })
		}, "a disk was added", []string{"old"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, vspheretest.Options{Delta: imagetest.VMFSSparse})
			s.vm.TakeSnapshot("old")
			s.vm.Write(0, someWrites(9)...)
			s.request.Shutdown = false
			task := s.start(s.request)
			s.awaitReady(task)
			c.change(s)
			s.vm.PowerOff()
			_, err := s.end(task)
			if c.says == "" {
				require.NoError(t, err)
				s.requireImported(c.snapshots...)
			} else {
				require.ErrorContains(t, err, c.says)
				s.requireNothingMade()
				s.requireClean(c.snapshots...)
			}
		})
	}
}

func TestACanceledImportLeavesNothing(t *testing.T) {
	for _, during := range []string{"CreateSnapshot_Task", "RemoveSnapshot_Task", "download"} {
		t.Run(during, func(t *testing.T) {
			s := newScene(t, vspheretest.Options{Delta: imagetest.SESparse})
			started := make(chan v1.Task, 1)
			var canceled atomic.Bool
			cancel := func() {
				if !canceled.Swap(true) {
					_ = s.c.Tasks().Cancel(t.Context(), (<-started).ID)
				}
			}
			s.server.OnCall(func(method string) bool {
				if method == during {
					cancel()
				}
				return true
			})
			s.server.OnDownload(func(w http.ResponseWriter, r *http.Request) http.ResponseWriter {
				if during == "download" && strings.Contains(r.URL.Path, "#1-flat") && !strings.Contains(r.Header.Get("Range"), "=0-") {
					cancel()
				}
				return w
			})
			task := s.start(s.request)
			started <- task
			_, err := s.end(task)
			require.ErrorContains(t, err, "canceled")
			s.requireNothingMade()
			s.requireClean()
			require.True(t, s.vm.Runs())
		})
	}
}

func TestSnapshotsAreRemovedAfterARestart(t *testing.T) {
	s := newScene(t, vspheretest.Options{Delta: imagetest.SESparse})
	s.request.Shutdown = false
	task := s.start(s.request)
	s.awaitReady(task)
	s.server.OnCall(func(string) bool { return false })
	require.NoError(t, s.c.Tasks().Cancel(t.Context(), task.ID))
	result, _ := s.end(task)
	require.Contains(t, result, "are not removed yet")
	require.Len(t, s.vm.Snapshots(), 1)
	about, err := client.Get[json.RawMessage](t.Context(), s.c, "/v1/node")
	require.NoError(t, err)
	require.Contains(t, string(about), "are not removed yet")

	s.server.OnCall(nil)
	s.Close()
	s.Boot(nil)
	s.c = s.As("ann")
	s.eventually("the secret is deleted", func() bool { return len(s.secrets()) == 0 })
	s.requireClean()
}

// A host cannot merge a delta into a file that it is sending.
func TestNoDownloadIsOpenWhenTheSnapshotsAreRemoved(t *testing.T) {
	s := newScene(t, vspheretest.Options{Delta: imagetest.SESparse})
	var open, atRemoval atomic.Int32
	s.server.OnDownload(func(w http.ResponseWriter, r *http.Request) http.ResponseWriter {
		if !strings.Contains(r.URL.Path, "#1-flat") {
			return w
		}
		open.Add(1)
		defer open.Add(-1)
		content := s.vm.Content(1)
		w.Header().Set("Content-Length", fmt.Sprint(len(content)))
		_, _ = w.Write(content[:len(content)-1])
		<-r.Context().Done()
		return nil
	})
	s.server.OnCall(func(method string) bool {
		switch method {
		case "CreateSnapshot_Task": // this fails the import after its first read of the disk
			p, name, _ := s.Node.Pools.Volume("main/new-disk1")
			assert.NoError(t, p.Import(name, 4096, bytes.NewReader(make([]byte, 4096))))
		case "RemoveSnapshot_Task":
			for end := time.Now().Add(10 * time.Second); open.Load() > 0 && time.Now().Before(end); {
				time.Sleep(5 * time.Millisecond)
			}
			atRemoval.Store(open.Load())
		}
		return true
	})
	_, err := s.end(s.start(s.request))
	require.ErrorContains(t, err, "new-disk1")
	require.Zero(t, atRemoval.Load())
	s.requireClean()
}

func TestSnapshotsThatStayAreReported(t *testing.T) {
	for says, change := range map[string]func(*scene){
		"Consolidate":       func(s *scene) { s.vm.Change(func() { s.vm.VM.Runtime.ConsolidationNeeded = true }) },
		"no longer has the": func(s *scene) { s.server.Unregister(s.vm.VM) },
	} {
		t.Run(says, func(t *testing.T) {
			s := newScene(t, vspheretest.Options{Delta: imagetest.SESparse})
			s.request.Shutdown = false
			task := s.start(s.request)
			s.awaitReady(task)
			change(s)
			require.NoError(t, s.c.Tasks().Cancel(t.Context(), task.ID))
			result, _ := s.end(task)
			require.Contains(t, result, says)
			about, err := client.Get[json.RawMessage](t.Context(), s.c, "/v1/node")
			require.NoError(t, err)
			require.Contains(t, string(about), says)
		})
	}
}

func TestAnExportFromAnotherHostIsNotFetched(t *testing.T) {
	tier.Long(t)
	s := newScene(t, vspheretest.Options{Delta: imagetest.SESparse, Locks: vspheretest.LockAll, ExportHost: "esx7.invalid"})
	_, err := s.end(s.start(s.request))
	require.ErrorContains(t, err, `comes from the host "esx7.invalid"; name that`)
	require.True(t, s.vm.Runs())
	s.requireNothingMade()
	s.requireClean()
}

func TestRequestsForVSphere(t *testing.T) {
	s := newScene(t, vspheretest.Options{Delta: imagetest.SESparse})
	search := v1.VSphereSearch{VSphere: s.server.Login(), Pattern: "*"}
	for _, user := range []string{"oli", "vic"} {
		c := s.As(user).Imports()
		_, errSearch := c.Search(t.Context(), search)
		_, errPlan := c.Plan(t.Context(), s.request)
		_, errStart := c.Start(t.Context(), s.request)
		for _, err := range []error{errSearch, errPlan, errStart} {
			require.Equal(t, http.StatusForbidden, err.(*v1.Error).Status)
		}
	}
	search.VSphere.Thumbprint = ""
	found, err := s.c.Imports().Search(t.Context(), search)
	require.NoError(t, err)
	require.Equal(t, s.server.Login().Thumbprint, found.Untrusted.Thumbprint)
	require.Empty(t, s.server.Called())
	search.VSphere.Thumbprint = found.Untrusted.Thumbprint
	found, err = s.c.Imports().Search(t.Context(), search)
	require.NoError(t, err)
	require.Equal(t, []v1.VSphereVM{{Path: "F0/DC0/vm/F0/DC0_H0_VM0", Running: true}}, found.VMs)

	vspheretest.BackingOf(vspheretest.DeviceOf[*types.VirtualDisk](s.vm.VM)).DiskMode = "independent_persistent"
	for says, change := range map[string]func(*v1.NewImport){
		"wrong user name or password": func(n *v1.NewImport) { n.VSphere.Password = "s3cret-not" },
		"HOST or HOST:PORT":           func(n *v1.NewImport) { n.VSphere.Host = "ann:s3cret@" + n.VSphere.Host },
		"password":                    func(n *v1.NewImport) { n.VSphere.Password = strings.Repeat("s3cret", v1.MaxSecret) },
		"either this or vsphere":      func(n *v1.NewImport) { n.Share = "nas" },
		"warm without shutdown":       func(n *v1.NewImport) { n.SyncInterval = 5 },
		`no disk in "ide7:7"`:         func(n *v1.NewImport) { n.Skip = []string{"ide7:7"} },
		"independent of snapshots":    func(*v1.NewImport) {},
		"wan":                         func(n *v1.NewImport) { n.Choices.Networks[""] = "wan" },
		"tank":                        func(n *v1.NewImport) { n.Choices.Pool = "tank" },
	} {
		n := s.request
		n.VSphere, n.Choices = new(s.server.Login()), choices()
		change(&n)
		_, err := s.c.Imports().Start(t.Context(), n)
		require.ErrorContains(t, err, says)
		require.NotContains(t, err.Error(), "s3cret")
	}
	s.requireClean()
}
