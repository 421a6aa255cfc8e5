package schedule

import (
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/alert"
	"ringo/internal/vmid"
	"ringo/testkit/tier"
)

// coordinator asks for summaries as the alerts do, and keeps the marks as their ledger does.
type coordinator struct {
	*Summaries
	ofCluster bool
	marks     map[string]int64
	last      alert.Notice
}

func coordinatorOn(n *testNode, shared bool) *coordinator {
	return &coordinator{Summaries: &Summaries{Scheduler: n.Scheduler, IsShared: func(string) bool { return shared }}, ofCluster: shared}
}

// after lets time pass, and returns the summaries of that time as "HH:MM severity: text".
func (c *coordinator) after(d time.Duration) (all []string) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(summaryInterval)
		synctest.Wait()
		var notices []alert.Notice
		notices, c.marks = c.Report(c.ofCluster, c.marks)
		for _, n := range notices {
			all = append(all, fmt.Sprintf("%s %s: %s", time.Now().UTC().Format("15:04"), n.Severity, n.Text))
			c.last = n
		}
	}
	return all
}

func summedUp(when bundle.BackupSummary) bundle.BackupJob {
	j := nightly("night", "s3")
	j.Summary = when
	return j
}

func TestOneSummaryForAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]string{"db": "a", "mail": "b", "web": "b"}, summedUp(bundle.SummaryAlways), nightly("silent", "nas"))
		s.takes = 20 * time.Minute // longer than stallTime
		a, b := s.start("a"), s.start("b")
		c := coordinatorOn(a, true)
		require.Equal(t, []string{"02:40 info: 3 of 3 backups made on s3 in 40m0s, 3.0 MiB added"}, c.after(4*time.Hour))
		require.Equal(t, v1.BackupResult{VM: "web", Node: "b", State: "ok", Backup: "web/02:20", Seconds: 1200, Stored: 1 << 20}, c.last.Run.VMs[2])

		s.with(func() { s.failing["db"], s.placed["new"] = errors.New("disk on fire"), "a" })
		require.Empty(t, c.after(22*time.Hour+10*time.Minute))
		successor := coordinatorOn(b, true)
		successor.marks = c.marks
		require.Equal(t, []string{"02:40 warning: 3 of 4 backups made on s3 in 40m0s, 3.0 MiB added; 1 failed: db. db: disk on fire"},
			successor.after(6*time.Hour), "the retries send no further one")
	})
}

func TestSummaryDoesNotWaitForALostNode(t *testing.T) {
	for lostAt, want := range map[time.Duration]string{
		time.Hour:                    "02:16 warning: 1 of 2 backups made on s3 in 1m0s, 1.0 MiB added; 1 not finished: web. web: its node has not begun it",
		2*time.Hour + 30*time.Second: "14:00 warning: 1 of 2 backups made on s3 in 1m0s, 1.0 MiB added; 1 not finished: web. web: it is still running",
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t, map[string]string{"db": "a", "web": "b"}, summedUp(bundle.SummaryOnFailure))
			c, b := coordinatorOn(s.start("a"), true), s.start("b")
			require.Empty(t, c.after(lostAt))
			web, _ := b.records.get(subject{"night", "web"})
			b.stop()
			b.records.update(subject{"night", "web"}, func(r *record) { *r = web }) // a power cut leaves no last word
			require.Equal(t, []string{want}, c.after(20*time.Hour))
			s.start("b")
			require.Empty(t, c.after(30*time.Hour), "good runs are not reported")
		})
	}
}

func TestSummaryOfAnUnreachableTargetAndOfDamage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]string{"db": "a", "other": "b"}, summedUp(bundle.SummaryOnFailure))
		s.down["s3"] = errors.New("no route")
		s.start("b")
		c := coordinatorOn(s.start("a"), false) // a job of a's own
		require.Equal(t, []string{"02:00 warning: 0 of 1 backup made on s3 in 0s, 0.0 MiB added; 1 failed: db. db: target s3: no route"}, c.after(3*time.Hour))
		s.with(func() {
			clear(s.down)
			s.failing["prune db"] = errors.New("denied")
		})
		got := c.after(24 * time.Hour)
		require.Len(t, got, 1)
		require.Contains(t, got[0], "1 of 1 backup made on s3 in 1m0s, 1.0 MiB added; 1 with a warning: db. db: the job night cannot delete old backups")
	})
}

func TestRequestedRunHasItsNotesAndItsOwnSummary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]string{"db": "a", "mail": "b", "web": "b"}, summedUp(bundle.SummaryAlways))
		a, _ := s.start("a"), s.start("b")
		c := coordinatorOn(a, true)
		c.after(10 * time.Minute)
		require.NoError(t, a.RequestWithNotes(t.Context(), "night", []vmid.Ref{{Name: "db"}, {Name: "web"}}, "before the upgrade"))
		got := c.after(time.Hour)
		require.Len(t, got, 1)
		require.Contains(t, got[0], "00:11 info: 2 of 2 backups made")
		require.True(t, c.last.Run.Requested)
		require.Empty(t, a.requestedRuns.All())
		require.Len(t, c.marks, 1)

		require.Len(t, c.after(2*time.Hour), 1)
		s.with(func() { require.Equal(t, []string{"before the upgrade", "before the upgrade", "", "", ""}, s.notes) })
	})
}

func TestSummaryCountsTheVMsOfANodeThatHasMissedAChangeOfTheTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]string{"db": "a", "web": "b"}, summedUp(bundle.SummaryOnFailure))
		c, b := coordinatorOn(s.start("a"), true), s.start("b")
		require.Empty(t, c.after(4*time.Hour))
		b.stop()
		moved := summedUp(bundle.SummaryOnFailure)
		moved.Target = "nas"
		s.with(func() { s.jobs = []bundle.BackupJob{moved} })
		require.Equal(t, []string{"02:16 warning: 1 of 2 backups made on nas in 1m0s, 1.0 MiB added; 1 not finished: web. web: its node has not begun it"},
			c.after(24*time.Hour))
	})
}

func TestSummaryCountsARequestedVMWhoseNodeHasNeverSeenTheJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]string{"db": "a", "web": "b"}, summedUp(bundle.SummaryAlways))
		a := s.start("a")
		c := coordinatorOn(a, true)
		c.after(10 * time.Minute)
		require.NoError(t, a.Request(t.Context(), "night", []vmid.Ref{{Name: "db"}, {Name: "web"}}))
		require.Equal(t, []string{"00:26 warning: 1 of 2 backups made on s3 in 1m0s, 1.0 MiB added; 1 not finished: web. web: its node has not begun it"},
			c.after(time.Hour))
	})
}

func TestOnlyTheLastMissedRunIsSummedUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, map[string]string{"db": "a"}, summedUp(bundle.SummaryAlways))
		a := s.start("a")
		c := coordinatorOn(a, true)
		c.after(time.Hour)
		a.stop()
		time.Sleep(3*24*time.Hour + 16*time.Hour)
		restarted := coordinatorOn(s.start("a"), true)
		restarted.marks = c.marks
		require.Equal(t, []string{"17:01 info: 1 of 1 backup made on s3 in 15h1m0s, 1.0 MiB added"}, restarted.after(time.Hour))
	})
}

func TestSummaryOfManyVMsIsShortAndBeginsWithTheFailures(t *testing.T) {
	j := summedUp(bundle.SummaryAlways)
	result := runResult{job: &j}
	for i := range 2000 {
		r, state := record{Node: "a", Last: "vm/20260301T020000Z-1a2b3c4d", Stored: 1 << 30}, succeeded
		if i%400 == 399 {
			r.Error, state = "full", failed
		}
		result.add(subject{"night", fmt.Sprintf("vm%04d", i)}, r, state)
	}
	n := result.notice()
	require.Equal(t, "1995 of 2000 backups made on s3 in 0s, 1.9 TiB added; 5 failed: vm0399, vm0799, vm1199, and 2 more. vm0399: full", n.Text)
	require.Equal(t, []string{"vm1999", "vm0000"}, []string{n.Run.VMs[4].VM, n.Run.VMs[5].VM})
	text, err := json.Marshal(n.Run)
	require.NoError(t, err)
	require.Less(t, len(text), 8<<10)
}

func TestARunOf2000VMsHasOneSummary(t *testing.T) {
	tier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		placed, all := map[string]string{}, []vmid.Ref{}
		for i := range 2000 {
			name := fmt.Sprint("vm", i)
			placed[name], all = []string{"a", "b"}[i%2], append(all, vmid.Ref{Name: name})
		}
		s := newSite(t, placed, summedUp(bundle.SummaryAlways))
		s.takes, s.tick = 3*time.Second, time.Minute
		s.failing["vm7"] = errors.New("two\nlines \x1b[2J\xff")
		a, _ := s.start("a"), s.start("b")
		c := coordinatorOn(a, true)
		c.after(10 * time.Minute)
		require.NoError(t, a.RequestWithNotes(t.Context(), "night", all, "by hand"))
		got := c.after(3 * time.Hour)
		require.Len(t, got, 2, "the requested run, and the scheduled one")
		for _, text := range got {
			require.Regexp(t, "1999 of 2000 backups made on s3 in 5[01]m", text)
			require.NotContains(t, text, "\x1b")
		}
	})
}
