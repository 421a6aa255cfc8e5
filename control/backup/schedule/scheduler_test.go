package schedule

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/backup/repository"
	"ringo/control/event"
	"ringo/control/replicated"
	"ringo/control/task"
	"ringo/internal/vmid"
	"ringo/node/health"
	"ringo/node/log"
)

// site is a cluster whose nodes share one copy of the tables. Its clock begins at midnight.
type site struct {
	t      *testing.T
	tables *replicated.Tables
	tick   time.Duration
	room   atomic.Uint64

	mu         sync.Mutex
	jobs       []bundle.BackupJob
	identities map[string]v1.VMIdentity // by name; none below level 0.5
	placed     map[string]string        // the node of each VM
	down       map[string]error         // by target
	failing    map[string]error         // by VM
	takes      time.Duration
	made       []string // "HH:MM node job/vm"
	notes      []string // that users have given to the backups
	dropped    []string

	disks, skipped  []string         // of any VM, and of the last backup
	damaged, tested []string         // IDs
	read            [100][]time.Time // when each part of the data was verified
	largestShare    uint64
}

func (s *site) SetTables([]byte) {}
func (s *site) Flush() error     { return nil }
func (s *site) Capacity() uint64 { return s.room.Load() }

func (s *site) with(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func newSite(t *testing.T, placed map[string]string, jobs ...bundle.BackupJob) *site {
	s := &site{t: t, tick: tick, jobs: jobs, placed: placed, down: map[string]error{}, failing: map[string]error{}, takes: time.Minute}
	s.room.Store(8 << 20)
	s.tables, _ = replicated.Open(replicated.Config{Storage: s, Members: func() []string { return nil }}, nil)
	return s
}

func nightly(name, target string) bundle.BackupJob {
	return bundle.BackupJob{Name: name, Target: target, At: []time.Duration{2 * time.Hour}, Zone: time.UTC, WarnAfter: 12 * time.Hour}
}

// after lets time pass, and returns the backups that were made meanwhile.
func (s *site) after(d time.Duration) (made []string) {
	time.Sleep(d)
	synctest.Wait()
	s.with(func() { made, s.made = s.made, nil })
	slices.Sort(made)
	return made
}

type testNode struct {
	*Scheduler
	site  *site
	name  string
	tasks *task.Manager
	stop  func()
}

func (s *site) start(name string) *testNode {
	l := log.New().Source()
	n := &testNode{site: s, name: name, tasks: task.NewManager(task.Env{Events: event.NewFeed(), Log: l})}
	n.Scheduler = New(Config{Node: name, Jobs: n.Jobs, Tables: s.tables, Tasks: n.tasks, Log: l})
	n.interval = s.tick
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { n.Run(ctx, n) })
	n.stop = func() {
		cancel()
		running.Wait()
	}
	s.t.Cleanup(n.stop)
	return n
}

func (n *testNode) Jobs() (all []bundle.BackupJob) {
	n.site.with(func() { all = n.site.jobs })
	return all
}

func (n *testNode) Share() Share {
	x := Share{Departed: func(string) bool { return false }, Elsewhere: func(string) bool { return false }}
	n.site.with(func() {
		disks := n.site.disks
		x.Disks = func(vmid.Ref) ([]string, bool) { return disks, true }
		for vm, node := range n.site.placed {
			if node == n.name {
				x.VMs = append(x.VMs, VM{Name: vm, Identity: n.site.identities[vm]})
			}
		}
	})
	return x
}

func (n *testNode) Connect(_ context.Context, target string, _ bool) (_ Session, err error) {
	n.site.with(func() { err = n.site.down[target] })
	return n, err
}

func (n *testNode) DropBase(vm vmid.Ref, owner string) {
	n.site.with(func() { n.site.dropped = append(n.site.dropped, vm.Name+" "+owner) })
}

func (n *testNode) Owner() string { return "abcd" }
func (n *testNode) Close()        {}

func (n *testNode) Prune(_ context.Context, _ *bundle.BackupJob, series backup.Series) (done repository.Pruned, err error) {
	vm := series.VM.Name
	n.site.with(func() {
		err = n.site.failing["prune "+vm]
		done.Inspected = err == nil
		done.Damaged = []repository.Damage{{ID: vm + "/x", Origin: "office", Job: "another/job", Err: errors.New("missing")}}
		for _, id := range n.site.damaged {
			done.Damaged = append(done.Damaged, repository.Damage{ID: id, Origin: "office", Job: series.Label(), VMID: series.VM.ID, Err: errors.New("missing")})
		}
	})
	return done, err
}

func (n *testNode) Verify(_ context.Context, series backup.Series, x repository.Share) (done repository.Verified, err error) {
	s, done := n.site, repository.Verified{Next: x.From}
	s.with(func() {
		if err = s.failing["verify "+series.VM.Name]; err != nil {
			return
		}
		end := max(x.From+1, uint64(math.Ceil(100*x.Until)))
		for part := x.From; part < end; part++ {
			s.read[part] = append(s.read[part], time.Now())
		}
		done.Next, done.Done, s.largestShare = end%100, float64(end)/100, max(s.largestShare, end-x.From)
	})
	return done, err
}

func (n *testNode) Test(ctx context.Context, _ *bundle.BackupJob, id string) (err error) {
	n.site.with(func() { n.site.tested, err = append(n.site.tested, id), n.site.failing["test "+id] })
	select {
	case <-ctx.Done():
	case <-time.After(time.Hour):
	}
	return err
}

func (n *testNode) Backup(ctx context.Context, o Order) (_ Made, err error) {
	j, vm := o.Job, o.Series.VM.Name
	s, began, takes := n.site, time.Now().UTC().Format("15:04"), time.Duration(0)
	s.with(func() { takes, s.skipped = s.takes, o.Skip })
	select {
	case <-ctx.Done():
		return Made{}, ctx.Err()
	case <-time.After(takes):
	}
	s.with(func() {
		if err = errors.Join(s.down[j.Target], s.failing[vm]); err == nil {
			s.made = append(s.made, fmt.Sprintf("%s %s %s/%s", began, n.name, j.Name, vm))
			s.notes = append(s.notes, o.Notes)
		}
	})
	return Made{ID: vm + "/" + began, Stored: 1 << 20}, err
}

func (n *testNode) states() (all []string) {
	for _, x := range n.Status() {
		all = append(all, x.VM+" "+x.State)
	}
	return all
}

func (n *testNode) problems() (all []string) {
	for _, p := range n.Problems() {
		all = append(all, p.Object+" "+string(p.Severity))
	}
	return all
}

func TestEachVMIsBackedUpOnceForEachScheduledTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]string{"db": "a", "web": "b"}, nightly("night", "s3"))
		a, b := s.start("a"), s.start("b")
		require.Empty(t, s.after(time.Hour))
		require.Equal(t, []string{"db none", "web none"}, a.states())
		s.with(func() { s.placed["new"] = "a" })
		require.Equal(t, []string{"02:00 a night/db", "02:00 b night/web", "02:01 a night/new"}, s.after(2*time.Hour))
		db := v1.VM{Name: "db"}
		b.Describe(&db)
		require.Equal(t, "02:00", db.LastBackup.Format("15:04"))

		s.with(func() { s.placed["db"] = "b" })
		a.stop()
		require.Empty(t, s.after(22*time.Hour), "a VM that has moved is not due again")
		require.Equal(t, []string{"02:00 b night/db", "02:01 b night/web"}, s.after(4*time.Hour))
		s.start("a")
		require.Equal(t, []string{"05:00 a night/new"}, s.after(time.Hour), "a node catches up after its start")
	})
}

func TestTheNewNodeTakesOverABackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]string{"db": "a"}, nightly("night", "s3"))
		s.takes = time.Hour
		a, _ := s.start("a"), s.start("b")
		s.after(150*time.Minute + time.Second)
		require.Equal(t, []string{"db running"}, a.states())
		s.with(func() { s.placed["db"] = "b" })
		require.Equal(t, []string{"02:30 b night/db"}, s.after(2*time.Hour))
		require.Equal(t, []string{"db ok"}, a.states())
		require.Empty(t, s.dropped)
	})
}

func TestARequestOutlastsAMigration(t *testing.T) {
	for _, endsOn := range []string{"a", "b"} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t, map[string]string{"db": "a"}, nightly("night", "s3"))
			s.takes, s.failing["db"] = 0, ErrMigrating
			a, _ := s.start("a"), s.start("b")
			require.NoError(t, a.Request(t.Context(), "night", []vmid.Ref{{Name: "db"}}))
			s.after(15500 * time.Millisecond)
			require.True(t, a.Status()[0].Requested)
			s.with(func() {
				s.placed["db"] = endsOn
				if endsOn == "a" {
					clear(s.failing)
				}
			})
			made := s.after(3 * time.Second)
			s.with(func() { clear(s.failing) })
			require.Equal(t, []string{"00:00 " + endsOn + " night/db"}, append(made, s.after(time.Minute)...))
			require.Equal(t, []string{"db ok"}, a.states())
		})
	}
}

func TestFailuresBecomeProblemsAndAreRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]string{"db": "a", "web": "a"}, nightly("far", "s3"), nightly("near", "nas"))
		s.down["s3"], s.failing["db"] = errors.New("no route"), errors.New("no space")
		a := s.start("a")
		require.Equal(t, []string{"02:01 a near/web"}, s.after(3*time.Hour), "neither holds up the rest")
		require.Equal(t, []string{"backup-target s3 warning", "vm db job near warning"}, a.problems())
		require.Equal(t, []string{"db failed", "db failed", "web failed", "web ok"}, a.states())
		require.Less(t, len(a.tasks.List()), 10)

		s.after(12 * time.Hour)
		require.Equal(t, []string{"backup-target s3 warning", "vm db job far critical", "vm web job far critical", "vm db job near critical"}, a.problems())
		require.Equal(t, health.Backup, a.Problems()[1].Kind)
		require.Equal(t, "the job far has not made a backup of the VM db yet: target s3: no route", a.Problems()[1].Text)

		s.with(func() {
			clear(s.down)
			clear(s.failing)
		})
		require.Len(t, s.after(65*time.Minute), 3)
		require.Empty(t, a.problems())
	})
}

func TestRequestAndCancel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]string{"db": "b", "web": "b"}, nightly("night", "s3"))
		a, b := s.start("a"), s.start("b")
		err := a.Request(t.Context(), "night", []vmid.Ref{{Name: "web"}})
		require.NoError(t, err)
		require.Equal(t, []string{"00:00 b night/web"}, s.after(time.Hour))
		require.False(t, slices.ContainsFunc(a.Status(), func(x v1.BackupStatus) bool { return x.Requested }))

		s.after(time.Hour + 30*time.Second)
		running, err := b.tasks.Find(b.tasks.List()[0].ID)
		require.NoError(t, err)
		running.Cancel()
		require.Empty(t, s.after(23*time.Hour), "a canceled job waits for its next time")
		require.Equal(t, []string{"vm db job night critical", "vm web job night critical"}, b.problems())
		require.Len(t, s.after(2*time.Hour), 2)
	})
}

func TestRecordsAndBasesGoWithTheirJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]string{"db": "a", "old": "a"}, nightly("one", "s3"), nightly("two", "s3"))
		a := s.start("a")
		s.after(3 * time.Hour)
		s.with(func() {
			s.jobs = s.jobs[:1]
			delete(s.placed, "old")
		})
		s.after(time.Hour)
		require.Len(t, a.records.all(), 1)
		require.Empty(t, s.dropped, "the other job needs the base")
		s.with(func() { s.jobs = nil })
		s.after(time.Hour)
		require.Empty(t, a.records.all())
		require.Equal(t, []string{"db abcd"}, s.dropped)
	})
}

func TestAClockThatWasAheadStopsNoBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]string{"db": "a"}, nightly("night", "s3"))
		future := time.Now().AddDate(10, 0, 0).Unix()
		require.NoError(t, s.tables.Table("backup").SetLater("night/db", fmt.Appendf(nil, `{"n":"a","t":"s3","s":%d,"l":"db/x","m":%[1]d}`, future)))
		s.start("a")
		require.Equal(t, []string{"00:00 a night/db", "02:00 a night/db"}, s.after(20*time.Hour))
	})
}

func TestJobsRunWithoutRoomForRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]string{"db": "a"}, nightly("night", "s3"))
		s.room.Store(0)
		a := s.start("a")
		require.Equal(t, []string{"02:00 a night/db"}, s.after(20*time.Hour))
		require.Equal(t, []string{" warning"}, a.problems())
		s.room.Store(1 << 20)
		s.after(time.Minute)
		require.Empty(t, a.problems(), "the record is stored once there is room")
	})
}
