package schedule

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/backup/repository"
	"ringo/internal/vmid"
	"ringo/node/health"
)

const day = 24 * time.Hour

// slowSite is newSite whose nodes look at their jobs once an hour.
func slowSite(t *testing.T, placed map[string]string, j bundle.BackupJob) *site {
	s := newSite(t, placed, j)
	s.tick = time.Hour
	return s
}

func (n *testNode) kinds() (all []string) {
	for _, p := range n.Problems() {
		all = append(all, string(p.Kind)+" "+string(p.Severity))
	}
	return all
}

func TestAllDataIsReadWithinAMonthOnAnySchedule(t *testing.T) {
	weekly, weekdays, hourly := nightly("night", "s3"), nightly("night", "s3"), nightly("night", "s3")
	weekly.Days, weekdays.Days = []time.Weekday{time.Sunday}, []time.Weekday{time.Monday, time.Tuesday, time.Friday}
	hourly.At, hourly.Every = nil, 4*time.Hour
	for _, c := range []struct {
		job     bundle.BackupJob
		largest uint64
	}{{nightly("night", "s3"), 8}, {weekly, 51}, {weekdays, 26}, {hourly, 2}} {
		synctest.Test(t, func(t *testing.T) {
			s := slowSite(t, map[string]string{"db": "a"}, c.job)
			a, b := s.start("a"), s.start("b")
			for i := range 7 {
				s.after(10 * day)
				s.with(func() { s.placed["db"] = []string{"b", "a"}[i%2] }) // the pass goes on after a migration
				a.Wake()
				b.Wake()
			}
			s.with(func() {
				for part, times := range s.read {
					require.InDelta(t, 3, len(times), 1, "part %d", part)
					for i := 1; i < len(times); i++ {
						require.LessOrEqual(t, times[i].Sub(times[i-1]), 31*day)
					}
					require.Less(t, time.Since(times[len(times)-1]), 31*day)
				}
				require.LessOrEqual(t, s.largestShare, c.largest)
			})
			vm := v1.VM{Name: "db"}
			a.Describe(&vm)
			require.WithinDuration(t, time.Now(), vm.LastVerified, 7*day)
			require.WithinDuration(t, time.Now(), b.Status()[0].AllVerified, 28*day+time.Hour) // the VM has just left a
		})
	}
}

func TestDamageIsAProblemUntilItsBackupsAreGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := slowSite(t, map[string]string{"db": "a"}, nightly("night", "s3"))
		s.damaged = []string{"db/02:00"}
		a := s.start("a")
		s.after(3 * time.Hour)
		require.Equal(t, []string{"backup-damaged critical"}, a.kinds())
		require.Equal(t, []string{"db damaged"}, a.states())
		vm := v1.VM{Name: "db"}
		a.Describe(&vm)
		require.True(t, vm.BackupDamaged)

		require.NoError(t, a.Request(t.Context(), "night", []vmid.Ref{{Name: "db"}}))
		s.after(time.Hour)
		require.Equal(t, []string{"backup-damaged warning"}, a.kinds())
		s.with(func() { s.failing["prune db"], s.damaged = errors.New("no route"), nil })
		s.after(day)
		require.Equal(t, []string{"backup-damaged warning", "backup warning"}, a.kinds(), "a prune that has not looked clears nothing")
		a.Inspected("s3", "db", nil)
		require.Equal(t, []string{"backup warning"}, a.kinds())
	})
}

func TestAFailedVerificationIsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := slowSite(t, map[string]string{"db": "a"}, nightly("night", "s3"))
		s.failing["verify db"] = errors.New("access denied")
		a := s.start("a")
		s.after(3 * time.Hour)
		require.Equal(t, []string{"db warning"}, a.states())
		require.Contains(t, a.Problems()[0].Text, "cannot verify the backups of the VM db: access denied")
		require.Zero(t, a.Status()[0].Verified)
		s.with(func() { clear(s.failing) })
		s.after(day)
		require.Equal(t, []string{"db ok"}, a.states())
	})
}

func TestBackupsAreBootedOnASchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := nightly("night", "s3")
		j.TestEvery = 7 * day
		s := slowSite(t, map[string]string{"db": "a", "web": "a"}, j)
		s.failing["test web/02:01"] = errors.New("it has crashed")
		a := s.start("a")
		tested := func(d time.Duration) (ids []string) {
			s.after(d)
			s.with(func() { ids, s.tested = s.tested, nil })
			return ids
		}
		require.Empty(t, tested(time.Hour), "there is no backup yet")
		require.Equal(t, []string{"db/02:00", "web/02:01"}, tested(5*time.Hour))
		require.Equal(t, []string{"db ok", "web warning"}, a.states())
		require.Equal(t, health.BackupTest, a.Problems()[0].Kind)
		s.with(func() { clear(s.failing) })
		require.Equal(t, []string{"web/02:01"}, tested(5*day), "a failed test is repeated after a day")
		require.Empty(t, a.Problems())
		require.Equal(t, []string{"db/02:00"}, tested(2*day+12*time.Hour))
	})
}

func TestASkippedNumberNeverComesToMeanAnotherDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := nightly("night", "s3")
		j.SkipDisks, j.SkipNamed = []bundle.SkippedDisk{{VM: "db", Disk: 1}}, []bundle.NamedDisk{{VM: "db", Name: "main/swap"}}
		s := slowSite(t, map[string]string{"db": "a"}, j)
		s.disks = []string{"main/os", "main/scratch", "main/data", "main/swap"}
		a := s.start("a")
		s.after(time.Minute)
		skippedWith := func(disks ...string) (skipped []string) {
			s.with(func() { s.disks = disks })
			require.Len(t, s.after(day), 1)
			s.with(func() { skipped = s.skipped })
			return skipped
		}
		require.Equal(t, []string{"main/scratch", "main/swap"}, skippedWith("main/scratch", "main/data", "main/swap"), "also before the first backup")
		require.Empty(t, a.Problems())
		require.Equal(t, []string{"main/swap"}, skippedWith("main/os", "main/data", "main/swap"))
		require.Contains(t, a.Problems()[0].Text, "db:1 stands for main/scratch, which it no longer has")
		require.Equal(t, []string{"main/scratch"}, skippedWith("main/scratch"))
		require.Contains(t, a.Problems()[0].Text, "it has no disk main/swap")
	})
}

func TestAnUnreadableManifestIsDamageOfEachJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := slowSite(t, map[string]string{"db": "a"}, nightly("night", "s3"))
		a := s.start("a")
		s.after(3 * time.Hour)
		a.Inspected("s3", "db", []repository.Damage{{ID: "db/02:00", Err: errors.New("it fails its authentication")}})
		require.Equal(t, []string{"backup-damaged critical"}, a.kinds())
	})
}
